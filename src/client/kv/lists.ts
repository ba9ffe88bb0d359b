// Reads keys, in pages if there are many.
import { CALL_TIMEOUT, type CallOptions, DEFAULT_TIMEOUT_MS, refuseRevision, withTimeLeft } from "../api/options.ts";
import type { ClientResponse, LeasesResult, ListedResult } from "../../protocol/requests.ts";
import { MAX_KEY_UNITS } from "../../store/limits.ts";
import type { KeyChange } from "../../store/rows/changes.ts";
import { compareKeys } from "../../common/key_order.ts";
import { folderOf, isWithin, MAX_LIST_BYTES, type Selection } from "../../store/rows/listing.ts";
import { withValue } from "../../store/rows/row.ts";
import { revisionAt, revisionOf, type Row } from "../../store/steps.ts";
import { refusedRead, type Verdict } from "../transport/answers.ts";
import type { Question } from "../transport/exchange.ts";
import type { ReadFailure } from "../api/outcomes.ts";
import { pause } from "../transport/call_timers.ts";
import { ChangeCursor, type ChangeSource, type Stall, type Stop } from "./change_cursor.ts";
import { entryOf } from "./encoding.ts";
import { Mirror } from "./mirror.ts";
import type * as Kv from "./types.ts";

/** The key of an internal option that replaces the conversion of rows to entries. */
export const DECODE: unique symbol = Symbol("decode");
export type Decoding = { readonly [DECODE]?: (rows: readonly Row[]) => Kv.KvEntry[] | Promise<Kv.KvEntry[]> };

type Options = Kv.KvReadOptions & Decoding & { readonly signal?: AbortSignal };
export type Answer<Result> = Result & Pick<ClientResponse, "node" | "clusterId"> & { readonly outcome: "value" };
type Page = Kv.KvReadOutcome<Kv.KvPage>;

/** Asks the nodes. `request` receives the time that remains for the node. */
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

const CHANGES_MISSED: ReadFailure = {
  outcome: "refused",
  cause: "busy",
  reason: "the changes between two pages are not available: list again, or use a longer prefix",
};
const MAX_ATTEMPTS = 3;
/** The changes between two pages are read in one part for this many instances, up to `MAX_PARTS`. */
const PART_INSTANCES = 4;
const MAX_PARTS = 8;

export class Lists {
  constructor(private readonly ask: Ask, private readonly source: ChangeSource) {}

  /** Reads a key or a prefix with one request. Without a limit, that is refused as `too_large` above 2 MB. */
  async read(selection: Selection, options: Options): Promise<Page> {
    return pageOf(await this.rows(selection, options), options);
  }

  async *pages(prefix: string, options: Kv.KvListOptions): AsyncGenerator<Page, void, void> {
    const selection = selectionOf("kv.pages", prefix, options);
    let left = selection.limit ?? MAX_LIMIT;
    let last: Answer<ListedResult> | undefined;
    do {
      const cursor = last && { after: last.rows.at(-1)![0] };
      const page = await this.rows({ ...selection, ...cursor, limit: left }, options);
      if (page.outcome !== "value") return yield page;
      if (isReplaced(last, page)) return yield REPLACED;
      yield pageOf(page, options);
      last = page;
      left -= page.rows.length;
    } while (last.more && left > 0);
  }

  async list(prefix: string, options: Kv.KvListOptions & Options): Promise<Page> {
    const timed = options.timesEachRequest ? options : withDeadline(options);
    const selection = selectionOf("kv.list", prefix, options);
    if (options.atomic) return await this.read(selection, timed);
    const { limit: _limit, ...unlimited } = selection;
    const isLimited = Number.isFinite(options.limit);
    // One request needs no changes, and can skip the keys within folders. With a limit it returns only a page, which
    // the snapshot would read again.
    if (!isLimited || selection.separator !== undefined) {
      const whole = await this.read(isLimited ? selection : unlimited, timed);
      const isCut = whole.outcome === "value"
        ? whole.more && whole.entries.length !== selection.limit
        : isTooLarge(whole);
      if (!isCut) return whole;
    }
    for (let attempt = 1;; attempt++) {
      const found = await this.#snapshot(selection, timed);
      if (found !== CHANGES_MISSED || attempt === MAX_ATTEMPTS) return found;
    }
  }

  /**
   * After each page, reads the changes up to its instance, and applies them to the earlier pages. The result is the
   * selection at the instance of the last page, however many writes there were meanwhile.
   */
  async #snapshot(selection: Selection, options: Options): Promise<Page> {
    // The pages have all keys of each folder, because its first one may be deleted meanwhile.
    const { separator: _separator, ...range } = selection;
    const { key, after, within, limit = MAX_LIMIT } = selection;
    let wanted = limit;
    let answer = await this.rows({ ...range, limit }, options);
    if (answer.outcome !== "value") return answer;
    // The local copy of another node may be older.
    const node = options.local ? answer.node : options.node;
    const read: Kv.KvEntry[] = [];
    const latest = new Map<string, Row | null>();
    let revision = 0;
    const call = () => {
      const { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = options;
      return { timeoutMs, ...(node !== undefined && { node }), ...(signal && { signal }) };
    };
    const explained = (failure: ReadFailure): ReadFailure =>
      failure.outcome === "unknown" && options.timeoutMs === 0
        ? { ...failure, reason: `the time ran out after ${read.length} keys: raise timeoutMs, or use kv.pages` }
        : failure;
    while (true) {
      const page = await pageOf(answer, options);
      if (page.outcome !== "value") return page;
      for (const entry of page.entries) read.push(entry);
      revision = Math.max(revision, page.revision);
      if (!page.more || read.length >= wanted) {
        const entries = firstOfFolders(withChanges(read, latest, options), selection);
        const more = page.more || entries.length > limit;
        if (!page.more || entries.length >= limit) return { ...page, entries: entries.slice(0, limit), revision, more };
        // Each check takes time for all keys so far, so checking after every page would be quadratic.
        wanted = 2 * read.length;
      }
      const last: Answer<ListedResult> = answer;
      const end = last.rows.at(-1)![0];
      answer = await this.rows({ ...range, limit: wanted, after: end }, { ...options, ...call() });
      if (answer.outcome !== "value") return explained(answer);
      if (isReplaced(last, answer)) return REPLACED;
      if (answer.nodeInstanceNumber < last.nodeInstanceNumber) return CHANGES_MISSED;
      const found = await this.#changes(key, last.nodeInstanceNumber, answer.nodeInstanceNumber, call());
      if ("kind" in found) {
        if (found.kind === "refused") return { outcome: "refused", cause: "refused", reason: found.reason };
        return found.kind === "stalled" ? explained(found.failure) : CHANGES_MISSED;
      }
      for (const change of found) {
        const [name, value] = change;
        revision = Math.max(revision, revisionOf(change));
        const isRead = compareKeys(name, end) <= 0 && (after === undefined || compareKeys(name, after) > 0);
        if (isRead && isWithin(name, within)) latest.set(name, value === null ? null : change as Row);
      }
    }
  }

  /**
   * Returns the changes of a prefix in the instances from `from` to before `to`. It reads several parts at once,
   * because one request at a time would fall behind many writers, until the changes have left the history.
   */
  async #changes(
    key: string,
    from: number,
    to: number,
    call: CallOptions & { readonly timeoutMs: number },
  ): Promise<KeyChange[] | Stop | Stall> {
    const count = Math.min(Math.ceil((to - from) / PART_INSTANCES), MAX_PARTS);
    const endOf = (parts: number): number => revisionAt(from + Math.floor((to - from) * parts / count)) - 1;
    const parts = Array.from({ length: count }, (): KeyChange[] => []);
    const stops = await Promise.all(
      parts.map((part, at) =>
        new ChangeCursor(this.source, { key, prefix: true }, endOf(at))
          .advanceTo(endOf(at + 1), { ...call, retryMs: call.timeoutMs }, (change) => part.push(change))
      ),
    );
    return stops.find((stop) => stop !== null) ?? parts.flat();
  }

  rows(selection: Selection, options: Options): Promise<Answer<ListedResult> | ReadFailure> {
    const { local = false, keysOnly = false } = options;
    const request = (timeoutMs: number): Question => ({ ...selection, operation: "list", keysOnly, local, timeoutMs });
    return this.page<ListedResult>("listed", request, options);
  }

  /** Sends one request for keys or leases, and repeats it while the nodes are busy. */
  async page<Result extends ListedResult | LeasesResult>(
    result: Result["result"],
    request: Parameters<Ask>[0],
    options: Options,
  ): Promise<Answer<Result> | ReadFailure> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    const judge = (response: ClientResponse): Verdict<Answer<Result> | ReadFailure> => {
      if (response.result === result) {
        return { kind: "final", value: { ...response, outcome: "value" } as unknown as Answer<Result> };
      }
      const refusal = refusedRead(response);
      return isTooLarge(refusal.value) ? { kind: "final", value: TOO_LARGE } : refusal;
    };
    for (let restMs = timeoutMs;; restMs = untilMs - performance.now()) {
      const leftMs = Math.max(Math.ceil(restMs), 1);
      const found = await this.ask(
        request,
        leftMs === timeoutMs ? options : withTimeLeft(options, timeoutMs, leftMs),
        judge,
      );
      const isBusy = found.outcome === "refused" && found.cause === "busy" && found.code !== "unavailable";
      if (!isBusy || untilMs - performance.now() <= 4 * BUSY_MS) return found;
      await pause(BUSY_MS);
    }
  }
}

/** In `latest`, `null` stands for a deletion. */
function withChanges(
  entries: readonly Kv.KvEntry[],
  latest: ReadonlyMap<string, Row | null>,
  { keysOnly }: Options,
): readonly Kv.KvEntry[] {
  const mirror = new Mirror(entries);
  const rows = [...latest.values()].filter((row) => row !== null);
  const written = rows.map((row) => entryOf(keysOnly ? withValue(row, "") : row));
  mirror.apply({ written, deleted: [...latest.keys()].filter((key) => latest.get(key) === null) });
  return mirror.view()();
}

/** Applies `separator` as a node does. */
function firstOfFolders(entries: readonly Kv.KvEntry[], { key, after = "", separator }: Selection): Kv.KvEntry[] {
  return entries.filter((entry, at) => {
    const folder = folderOf(entry.key, key, separator);
    return folder === null || folder !== folderOf(entries[at - 1]?.key ?? after, key, separator);
  });
}

/** Throws a `RangeError` unless the option is absent, infinite, or a whole number from `min`. */
export function checkCount(name: string, count: number | undefined, min: number): void {
  if (count === undefined || (count >= min && (Number.isInteger(count) || count === Infinity))) return;
  throw new RangeError(`${name} is ${count}: use a whole number from ${min}, or omit it`);
}

function selectionOf(method: string, key: string, options: Kv.KvListOptions): Selection {
  const { limit, after, separator, within } = options;
  refuseRevision(method, options);
  checkCount("limit", limit, 1);
  if (after !== undefined && typeof after !== "string") {
    throw new TypeError("after must be a key: the last one that was listed");
  }
  if (after && !after.startsWith(key)) {
    throw new TypeError(`after must start with the prefix: give a whole key, as in ${method}("a/", { after: "a/b" })`);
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

export function entriesOf(rows: readonly Row[], { [DECODE]: decode }: Options): Kv.KvEntry[] | Promise<Kv.KvEntry[]> {
  return decode ? decode(rows) : rows.map(entryOf);
}

async function pageOf(found: Answer<ListedResult> | ReadFailure, options: Options): Promise<Page> {
  if (found.outcome !== "value") return found;
  const { outcome, rows, revision, nodeInstanceNumber, node, more = false, closed } = found;
  const resumeRevision = revisionAt(nodeInstanceNumber) - 1;
  const entries = await entriesOf(rows, options);
  return { outcome, entries, revision, resumeRevision, nodeInstanceNumber, node, more, ...(closed && { closed }) };
}
