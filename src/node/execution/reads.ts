// The read path: a request becomes a `Read`, passes a barrier, and is answered from this node's state.
import { Call, isQuery } from "../../machine/run/call.ts";
import {
  type GetRequest,
  IN_PROCESS,
  isLiveCheck,
  isUnchecked,
  type LeasesRequest,
  type ListRequest,
  type SeenAnswer,
} from "../../protocol/requests.ts";
import type { ClientResult, RefusedResult, ValueResult } from "../../protocol/responses.ts";
import { ALL_VALUES, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { MAX_LIST_BYTES, PAGE_BYTES, take, type Taken } from "../../store/rows/listing.ts";
import { attributesOf } from "../../store/rows/row.ts";
import type { KeyLease } from "../../store/steps.ts";
import type { Requester } from "../replication/pending_updates.ts";
import { refuseUntilReceived } from "./availability.ts";
import type { ServingNode } from "./serving_node.ts";
import { respondToBatch, respondToQuery } from "./query_replies.ts";
import type { ReadBarrier } from "./read_barrier.ts";
import type { Watchers } from "./watchers.ts";
import { NO_BATCHES, OVER_BUDGET, refusal, refuseIfClosed, respond, respondValue } from "./replies.ts";
import { overlapping } from "../../store/closed_ranges.ts";

/** What a client wants to read. `isBatch` selects the form of the response. */
type Read =
  | { readonly kind: "key"; readonly key: string }
  | { readonly kind: "all values" }
  | { readonly kind: "list"; readonly page: ListRequest }
  | { readonly kind: "leases"; readonly page: LeasesRequest }
  | { readonly kind: "queries"; readonly calls: readonly Call[]; readonly isBatch: boolean }
  | { readonly kind: "live query"; readonly call: Call; readonly seen: SeenAnswer };

type ReadRequest = GetRequest | ListRequest | LeasesRequest;
type Consistency = ValueResult["read"];

/** The parts of `Execution` at which a read can wait. */
interface Parts {
  readonly node: ServingNode;
  readonly reads: ReadBarrier;
  readonly watchers: Watchers;
}

/** Answers a request once this node's state is as recent as the request demands. */
export function serveRead(parts: Parts, { address, requestId }: Requester, request: ReadRequest): void {
  const { node } = parts;
  const requester = { address, requestId, isInProcess: IN_PROCESS in request };
  const { local = false, atLeast = Infinity }: Partial<Pick<GetRequest, "local" | "atLeast" | "timeoutMs">> = request;
  if (local && refuseUntilReceived(node, requester)) return;
  const read = parseRead(node, request);
  if ("result" in read) return respond(node, requester, read);
  const deadlineMs = node.env.now() + request.timeoutMs;
  if (local || node.instanceNumber > atLeast) return answer(parts, requester, read, "local", deadlineMs);
  const proceed = () => answer(parts, requester, read, "linearizable", deadlineMs);
  parts.reads.wait({ requester, deadlineMs, isRoutine: isLiveCheck(request), proceed });
}

/** The documented `get` selects all values or a query by its key. Nothing after this function does. */
function parseRead(
  { name, execution: { runtime } }: ServingNode,
  request: ReadRequest,
): Read | RefusedResult {
  if (request.operation === "list") return { kind: "list", page: request };
  if (request.operation === "leases") return { kind: "leases", page: request };
  const { key = "", batch, token, local, after } = request;
  const call = runtime !== null && isQuery(key) ? new Call("query", key, token) : null;
  if (local && after !== undefined) {
    if (call !== null) return { kind: "live query", call, seen: after };
    return refusal("busy", `node ${name} cannot watch this key as a query: read it instead`);
  }
  if (batch !== undefined) {
    if (runtime === null) return refusal("unsupported", NO_BATCHES);
    if (!batch.every(isQuery)) return refusal("refused", "a batch can hold only queries", "invalid");
    return { kind: "queries", calls: batch.map((text) => new Call("query", text, token)), isBatch: true };
  }
  if (call !== null) return { kind: "queries", calls: [call], isBatch: false };
  return key === ALL_VALUES ? { kind: "all values" } : { kind: "key", key };
}

function answer(
  { node, watchers }: Parts,
  requester: Requester,
  read: Read,
  consistency: Consistency,
  deadlineMs: number,
): void {
  const { store } = node.state;
  const nodeInstanceNumber = node.instanceNumber;
  switch (read.kind) {
    case "key": {
      if (refuseIfClosed(node, requester, read)) return;
      const row = store.rows.get(read.key);
      if (attributesOf(row).binary) return respond(node, requester, binaryValue(read.key));
      return respondValue(node, requester, consistency, row?.[1] ?? null, row?.[2] ?? null);
    }
    case "all values":
      if (refuseIfClosed(node, requester, { key: "", prefix: true })) return;
      if (store.bytes > MAX_UPDATE_BYTES) return respond(node, requester, tooManyValues(store.bytes));
      if (store.bytes > node.execution.budget.allowance) return respond(node, requester, OVER_BUDGET);
      return respondValue(node, requester, consistency, store.readAll(), null);
    case "list":
      if (refuseIfClosed(node, requester, read.page)) return;
      return respondPage(node, requester, read.page, (maxBytes) => {
        const page = store.list(read.page, maxBytes);
        const { items: rows, revision, next } = page;
        const listed = {
          result: "listed",
          rows,
          revision,
          nodeInstanceNumber,
          read: consistency,
          more: !!next,
        } as const;
        const closed = read.page.prefix && isUnchecked(requester) &&
          overlapping(store.contents.closedRanges, read.page.key);
        return [page, closed && closed.length > 0 ? { ...listed, closed } : listed];
      });
    case "leases":
      return respondPage(node, requester, read.page, (maxBytes) => {
        const page = take(selectLeases(node, read.page), read.page.limit ?? Infinity, maxBytes);
        if (read.page.limit === undefined) page.items.sort((a, b) => a.createRevision - b.createRevision);
        return [page, { result: "leases", leases: page.items, revision: store.leasesRevision, more: !!page.next }];
      });
    case "queries":
      // The answers of a batch are likely to be large together, so it would run in vain.
      if (read.isBatch && !requester.isInProcess && node.execution.budget.allowance < Infinity) {
        return respond(node, requester, OVER_BUDGET);
      }
      return node.execution.runtime!.queries.ask(requester, read, deadlineMs, (runs) => {
        if (read.isBatch) respondToBatch(node, requester, consistency, runs, nodeInstanceNumber);
        else respondToQuery(node, requester, consistency, runs[0]!);
      });
    case "live query":
      return watchers.addQuery(requester, read.call, read.seen, deadlineMs);
  }
}

/** `readPage` stops at the size that may be sent, so that a refusal costs no more than an answer. */
function respondPage(
  node: ServingNode,
  requester: Requester,
  { limit }: ListRequest | LeasesRequest,
  readPage: (maxBytes: number) => readonly [Taken<unknown>, ClientResult],
): void {
  if (refuseUntilReceived(node, requester)) return;
  const maxBytes = limit === undefined ? MAX_LIST_BYTES : PAGE_BYTES;
  const { allowance } = node.execution.budget;
  const [{ items, bytes, next }, result] = readPage(Math.min(maxBytes, allowance));
  const isCutBySize = next !== undefined && items.length !== limit;
  if (isCutBySize && allowance < maxBytes) return respond(node, requester, OVER_BUDGET);
  respond(node, requester, isCutBySize && limit === undefined ? LIST_TOO_LARGE : result, bytes);
}

function* selectLeases(node: ServingNode, { lease, limit, after = "", maxKeys }: LeasesRequest): Generator<KeyLease> {
  const { leases, keysByLease } = node.state.store.contents;
  const candidates = lease !== undefined
    ? [leases.get(lease)]
    : limit === undefined && after === ""
    ? leases.withPrefix("")
    : leases.from(after);
  for (const found of candidates) {
    if (found === undefined || found.delayedKeys || found.id <= after) continue;
    if (maxKeys === undefined) {
      yield found;
      continue;
    }
    // All keys of a lease fit in one answer, because their names count twice towards `MAX_CHANGE_BYTES`.
    const keys = keysByLease.get(found.id) ?? new Set<string>();
    const remainingMs = node.execution.leaseExpiry.remainingMsOf(found);
    const details = { keyCount: keys.size, keys: keys.values().take(maxKeys).toArray() };
    yield { ...found, ...(remainingMs !== undefined && { remainingMs }), ...details };
  }
}

const LIST_TOO_LARGE = refusal(
  "too_large",
  `the list takes more than ${MAX_LIST_BYTES} bytes, which is the limit of one answer: ` +
    "use a longer prefix, or give a limit to read in pages",
);

function tooManyValues(bytes: number): RefusedResult {
  const problem = `all values together take ${bytes} bytes, and one answer holds ${MAX_UPDATE_BYTES}`;
  return refusal("too_large", `${problem}: list them in pages, with paxos kv list`);
}

function binaryValue(key: string): RefusedResult {
  const reason = `the state machine cannot read ${JSON.stringify(key)}: the value is binary: read it with paxos kv get`;
  return refusal("refused", reason, "binary_value");
}
