// Reads keys, in pages if there are many.
import { CALL_TIMEOUT, withTimeLeft } from "../api/on_behalf.ts";
import type { ClientResponse, LeasesResult, ListedResult } from "../../node/protocol/requests.ts";
import { MAX_KEY_UNITS } from "../../node/state/limits.ts";
import { MAX_LIST_BYTES, type Selection } from "../../node/state/store/listing.ts";
import { revisionAt, type Row } from "../../node/state/store/steps.ts";
import { nodeTimeoutMs, refusedRead } from "../transport/answers.ts";
import type { Question } from "../transport/exchange.ts";
import type { Verdict } from "../transport/failover.ts";
import { type CallOptions, DEFAULT_TIMEOUT_MS } from "../api/options.ts";
import type { ReadFailure } from "../api/outcomes.ts";
import { pause } from "../transport/call_timers.ts";
import { entryOf } from "./encoding.ts";
import type * as Kv from "./types.ts";

/** The key of an internal option that replaces the conversion of rows to entries. */
export const DECODE: unique symbol = Symbol("decode");
export type Decoding = { readonly [DECODE]?: (rows: readonly Row[]) => Promise<Kv.KvEntry[]> };

type Options = Kv.KvReadOptions & Decoding & { readonly signal?: AbortSignal };
export type Answer<Result> = Result & Pick<ClientResponse, "node" | "clusterId"> & { readonly outcome: "value" };
type Page = Kv.KvReadOutcome<Kv.KvPage>;

/** Asks the nodes. `request` receives the time that remains. */
export type Ask = <T>(
  request: (timeoutMs: number) => Question,
  options: Options,
  judge: (response: ClientResponse) => Verdict<T>,
) => Promise<T | ReadFailure>;

/** More than any store has. As the limit of a request, it leaves the size of the page to the node. */
export const MAX_LIMIT = 1_000_000_000;
/** The pause before busy nodes are asked again. They limit their large answers in windows of 50 ms. */
const BUSY_MS = 25;

/** Replaces the node's own reason with advice for callers of `kv`. */
const TOO_LARGE: ReadFailure = {
  outcome: "refused",
  cause: "too_large",
  reason: `the list takes more than ${MAX_LIST_BYTES} bytes, which is the limit of one answer: read it in pages`,
};

export const REPLACED: ReadFailure = {
  outcome: "refused",
  cause: "busy",
  reason: "the cluster was recovered or re-created between two pages: list again",
};

export class Lists {
  constructor(private readonly ask: Ask) {}

  /** Reads a key or a prefix with one request. Without a limit, that is refused as `too_large` above 2 MB. */
  async read(selection: Selection, options: Options): Promise<Page> {
    return pageOf(await this.#rows(selection, options), options);
  }

  async *pages(prefix: string, options: Kv.KvListOptions): AsyncGenerator<Page, void, void> {
    const selection = selectionOf(prefix, options);
    let left = selection.limit ?? MAX_LIMIT;
    let last: Answer<ListedResult> | undefined;
    do {
      const cursor = last && { after: last.rows.at(-1)![0] };
      const page = await this.#rows({ ...selection, ...cursor, limit: left }, options);
      if (page.outcome !== "value") return yield page;
      if (isReplaced(last, page)) return yield REPLACED;
      yield pageOf(page, options);
      last = page;
      left -= page.rows.length;
    } while (last.more && left > 0);
  }

  async list(prefix: string, options: Kv.KvListOptions): Promise<Page> {
    const timed = withDeadline(options);
    const selection = selectionOf(prefix, options);
    if (selection.limit === undefined || options.atomic) {
      const whole = await this.read(selection, timed);
      if (!isTooLarge(whole) || options.atomic) return whole;
    }
    const entries: Kv.KvEntry[] = [];
    let all: Extract<Page, { outcome: "value" }> | undefined;
    for await (const page of this.pages(prefix, timed)) {
      if (page.outcome === "unknown" && all !== undefined && timed.timeoutMs === 0) {
        return { ...page, reason: `the time ran out after ${entries.length} keys: raise timeoutMs, or use kv.pages` };
      }
      if (page.outcome !== "value") return page;
      for (const entry of page.entries) entries.push(entry);
      all = { ...page, ...spanOf(all, page), resumeRevision: (all ?? page).resumeRevision, entries };
    }
    return all!;
  }

  #rows(selection: Selection, options: Options): Promise<Answer<ListedResult> | ReadFailure> {
    const { local = false, keysOnly = false } = options;
    return this.page<ListedResult>("listed", { operation: "list", ...selection, keysOnly, local }, options);
  }

  /** Sends one request for keys or leases, and repeats it while the nodes are busy. */
  async page<Result extends ListedResult | LeasesResult>(
    result: Result["result"],
    request: object,
    options: Options,
  ): Promise<Answer<Result> | ReadFailure> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    const question = (timeoutMs: number) => ({ ...request, timeoutMs: nodeTimeoutMs(timeoutMs) }) as Question;
    const judge = (response: ClientResponse): Verdict<Answer<Result> | ReadFailure> => {
      if (response.result === result) {
        return { kind: "final", value: { ...response, outcome: "value" } as unknown as Answer<Result> };
      }
      const refusal = refusedRead(response);
      return isTooLarge(refusal.value) ? { kind: "final", value: TOO_LARGE } : refusal;
    };
    while (true) {
      const leftMs = Math.max(Math.ceil(untilMs - performance.now()), 1);
      const found = await this.ask(question, withTimeLeft(options, timeoutMs, leftMs), judge);
      const isBusy = found.outcome === "refused" && found.cause === "busy" && found.code !== "unavailable";
      if (!isBusy || untilMs - performance.now() <= 4 * BUSY_MS) return found;
      await pause(BUSY_MS);
    }
  }
}

/**
 * Returns the position of a listing that continues with another page. A key may have changed after its page was read,
 * so the revision stays below every change since the first page. Waiting for a higher one then misses nothing.
 */
export function spanOf(earlier: Span | undefined, page: Span): Span {
  if (earlier === undefined) return { revision: page.revision, nodeInstanceNumber: page.nodeInstanceNumber };
  const nodeInstanceNumber = Math.min(earlier.nodeInstanceNumber, page.nodeInstanceNumber);
  const revision = Math.min(Math.max(earlier.revision, page.revision), revisionAt(nodeInstanceNumber) - 1);
  return { revision, nodeInstanceNumber };
}

export type Span = Pick<ListedResult, "revision" | "nodeInstanceNumber">;

/** Throws a `RangeError` unless the option is absent, infinite, or a whole number from `min`. */
export function checkCount(name: string, count: number | undefined, min: number): void {
  if (count === undefined || (count >= min && (Number.isInteger(count) || count === Infinity))) return;
  throw new RangeError(`${name} is ${count}: use a whole number from ${min}, or omit it`);
}

function selectionOf(key: string, { limit, after, separator, within }: Kv.KvListOptions): Selection {
  checkCount("limit", limit, 1);
  if (after !== undefined && typeof after !== "string") {
    throw new TypeError("after must be a key: the last one that was listed");
  }
  const page = {
    ...(limit && { limit: Math.min(limit, MAX_LIMIT) }),
    ...(after !== undefined && { after }),
    ...(within && { within }),
    // A separator that is longer than any key cannot match, so it is left out.
    ...(separator && separator.length <= MAX_KEY_UNITS && { separator }),
  };
  return { key, prefix: true, ...page };
}

/**
 * Makes an explicit `timeoutMs` cover all requests of a call together. The default timeout applies to each request
 * separately.
 */
export function withDeadline<Given extends CallOptions>(options: Given): Given {
  if (options.timeoutMs === undefined) return options;
  const untilMs = performance.now() + options.timeoutMs;
  return {
    [CALL_TIMEOUT]: options.timeoutMs,
    ...options,
    get timeoutMs() {
      return Math.max(untilMs - performance.now(), 0);
    },
  };
}

export function isTooLarge(found: { readonly outcome: string; readonly cause?: string }): boolean {
  return found.cause === "too_large";
}

export function isReplaced(
  last: Pick<ClientResponse, "clusterId"> | undefined,
  page: Pick<ClientResponse, "clusterId">,
): boolean {
  return last?.clusterId !== undefined && last.clusterId !== page.clusterId;
}

function pageOf(found: Answer<ListedResult> | ReadFailure, { [DECODE]: decode }: Options): Page | Promise<Page> {
  if (found.outcome !== "value") return found;
  const { outcome, rows, revision, nodeInstanceNumber, node, more = false } = found;
  const resumeRevision = revisionAt(nodeInstanceNumber) - 1;
  const pageWith = (entries: Kv.KvEntry[]): Page => ({
    outcome,
    entries,
    revision,
    resumeRevision,
    nodeInstanceNumber,
    node,
    more,
  });
  return decode ? decode(rows).then(pageWith) : pageWith(rows.map(entryOf));
}
