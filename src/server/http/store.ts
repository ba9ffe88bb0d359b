// What the routes of the key-value store share: reads that can wait for a change, and the status of each outcome.
import type {
  KvListing,
  KvListOptions,
  KvPage,
  PaxosClient,
  ProposeOutcome,
  RefusalCause,
} from "../../client/client.ts";
import type { CallOptions } from "../../client/api/options.ts";
import type { ReadFailure } from "../../client/api/outcomes.ts";
import { DECODE } from "../../client/kv/lists.ts";
import { excerptOf } from "../../store/limits.ts";
import { instanceOf, revisionAt } from "../../store/steps.ts";
import { outcomeToJson } from "./json.ts";
import { type LongPolls, mayBeForeign } from "./long_polls.ts";
import type { NodeView } from "./node_view.ts";
import type { QuorumMonitor } from "./quorum_monitor.ts";
import { type HttpResponse, json, TRY_AGAIN } from "./responses.ts";
import type { Requester } from "./requests.ts";
import { MAX_LONG_POLLS, type Shares } from "./shares.ts";
import type { Arrivals } from "./list_pacer.ts";
import { IN_SLICES } from "./slices.ts";
import { storeOutcomeToJson } from "./store_json.ts";

/** How long a read or a write may take, in milliseconds. */
export const TIMEOUT_MS = 5000;
/** How long `?after=` waits for a change, in milliseconds. Proxies give up after 50 seconds (haproxy) or 60 (nginx). */
export const LONG_POLL_MS = 45_000;

export interface StoreOptions {
  readonly client: PaxosClient;
  /** The local node. */
  readonly name: string;
  readonly node: NodeView;
  readonly polls: LongPolls;
  readonly shares: Shares;
  readonly quorum: QuorumMonitor;
  readonly stopping: AbortSignal;
  readonly arrivals?: Arrivals;
}

export type { ReadFailure };

export const TOO_MANY_POLLS = `this node has ${MAX_LONG_POLLS} long polls, which is the limit`;

export const CUT_OFF: ReadFailure = {
  outcome: "unknown",
  reason: "this node reaches no quorum, so it cannot tell what has changed: try again, or ask another node",
};

export interface KeyQuery<View> {
  readonly key: string;
  readonly prefix: boolean;
  readonly keysOnly?: boolean;
  readonly local?: boolean;
  readonly page?: Pick<KvListOptions, "limit" | "after" | "separator" | "within">;
  /**
   * Identifies `render`. Concurrent requests with the same ID share one read and one body, which bounds their memory.
   */
  readonly viewId: string;
  readonly render: (
    listing: Omit<KvPage, "more" | "resumeRevision"> & { readonly more?: boolean },
  ) => View | Promise<View>;
  /**
   * The view to return for a list that is too large for one read; the caller then sends it in pages. If absent, such a
   * read is refused.
   */
  readonly whenTooLarge?: View;
}

interface Rendered<View> {
  readonly outcome: "value";
  readonly revision: number;
  readonly nodeInstanceNumber: number;
  readonly view: View;
}

export interface Wait extends Requester {
  /** The revision that the client has. */
  readonly after: number;
  readonly timeoutMs: number;
}

/** Reads a key or a prefix. With `wait`, it first waits for a higher revision. */
export function readKeys<View>(options: StoreOptions, query: KeyQuery<View>): Promise<Rendered<View> | ReadFailure>;
export function readKeys<View>(
  options: StoreOptions,
  query: KeyQuery<View>,
  wait: Wait | null,
): Promise<Rendered<View> | ReadFailure | "timeout" | "busy">;
export function readKeys<View>(
  options: StoreOptions,
  query: KeyQuery<View>,
  wait: Wait | null = null,
): Promise<Rendered<View> | ReadFailure | "timeout" | "busy"> {
  const { polls } = options;
  const { key, prefix, keysOnly = false, local = false, page, viewId } = query;
  const isScanned = wait !== null && query.whenTooLarge !== undefined;
  const readId = prefix
    ? JSON.stringify([key, keysOnly, local, page, isScanned, viewId])
    : `key ${keysOnly} ${local} ${viewId}\n${key}`;
  const read = prefix
    ? () => readPrefix(options, query, isScanned)
    : () =>
      readEntry(options, key, local, keysOnly).then<Rendered<View> | ReadFailure>((found) =>
        found.outcome === "value" ? rendered(query, found) : found
      );
  if (wait === null) return polls.read(readId, read);
  const isNew = (found: Rendered<View> | ReadFailure) =>
    found.outcome !== "value" || found.revision > wait.after ||
    (found.revision !== wait.after && mayBeForeign(instanceOf(wait.after), found.nodeInstanceNumber, local));
  return polls.until({ key, prefix, local, readId, read, isNew, ...wait })
    .then((found) => found === "cut_off" ? CUT_OFF : found);
}

/** Returns the options of a read through the client. A `local` one goes only to this node. */
export function readOptions({ name }: StoreOptions, local: boolean): CallOptions & { local?: true } {
  return local ? { timeoutMs: TIMEOUT_MS, local, node: name } : { timeoutMs: TIMEOUT_MS };
}

export function readEntry(
  options: StoreOptions,
  key: string,
  local: boolean,
  keysOnly = false,
  decoding: typeof IN_SLICES = IN_SLICES,
): ReturnType<PaxosClient["kv"]["get"]> {
  const usual = { timeoutMs: TIMEOUT_MS, keysOnly, [DECODE]: decoding[DECODE] };
  return options.client.kv.get(key, local ? { ...usual, ...readOptions(options, local) } : usual);
}

function rendered<View>(
  { render }: KeyQuery<View>,
  found: KvListing & { outcome: "value"; revision: number },
): Rendered<View> | Promise<Rendered<View>> {
  const { outcome, revision, nodeInstanceNumber } = found;
  const withView = (view: View): Rendered<View> => ({ outcome, revision, nodeInstanceNumber, view });
  const view = render(found);
  return view instanceof Promise ? view.then(withView) : withView(view);
}

/**
 * Reads a prefix. If the list is too large for one read, the view is `query.whenTooLarge`. With `isScanned`, the keys
 * are then read page by page to find the list's revision, which a long poll needs to detect a change.
 */
async function readPrefix<View>(
  store: StoreOptions,
  query: KeyQuery<View>,
  isScanned: boolean,
): Promise<Rendered<View> | ReadFailure> {
  const { client } = store;
  const { key, keysOnly = false, local = false, page, whenTooLarge } = query;
  const options = { ...page, ...IN_SLICES, keysOnly, ...readOptions(store, local) };
  const found = await client.kv.list(key, { ...options, atomic: true });
  if (found.outcome === "value") return rendered(query, found);
  if (whenTooLarge === undefined || found.outcome !== "refused" || found.cause !== "too_large") return found;
  let span: Span | undefined;
  for await (const page of isScanned ? client.kv.pages(key, { ...options, keysOnly: true }) : []) {
    if (page.outcome !== "value") return page;
    span = spanOf(span, page);
  }
  return { outcome: "value", revision: 0, nodeInstanceNumber: 0, ...span, view: whenTooLarge };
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

type Span = { readonly revision: number; readonly nodeInstanceNumber: number };

/** `advice` says how to ask for less. */
export function readFailureResponse(failure: ReadFailure, advice?: string): HttpResponse {
  if (failure.outcome === "unknown") return json(504, failure);
  const { code: _internal, ...body } = failure;
  if (failure.cause !== "too_large") return json(503, body, TRY_AGAIN);
  return json(413, advice ? { ...body, reason: `${failure.reason}, ${advice}` } : body);
}

/** HTTP status codes for writes that were not chosen. */
const REFUSED: Readonly<Record<RefusalCause, number>> = {
  condition: 412,
  too_large: 413,
  no_room: 507,
  refused: 409,
  busy: 503,
};

/** `value` is the text that was written, if any. */
export function writeResponse(
  { name, stopping }: StoreOptions,
  outcome: ProposeOutcome,
  value: string | null = null,
  headers: Readonly<Record<string, string>> = {},
): HttpResponse {
  // A value that does not fit is usually long, and would bury the reason.
  const isBulky = value !== null && value.length > 200 && "cause" in outcome && outcome.cause === "no_room";
  const body = { ...outcomeToJson(isBulky ? excerptOf(value) : value, outcome), ...storeOutcomeToJson(outcome) };
  if (outcome.outcome === "chosen") return json(200, body, headers);
  if (outcome.outcome === "unknown") {
    const reason = "this node was stopped; the value may still be chosen";
    return json(504, { ...body, node: outcome.node ?? name, ...(stopping.aborted && { reason }) });
  }
  // To a client that sends idempotency keys, 409 means that its first request is still running.
  if (outcome.code === "key_reused" || outcome.code === "key_answered") return json(422, body);
  const status = REFUSED[outcome.cause ?? "refused"];
  return status === 503 ? json(status, { ...body, cause: outcome.cause }, TRY_AGAIN) : json(status, body);
}
