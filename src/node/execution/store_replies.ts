// Answers reads of keys and leases.
import type { Asker } from "../replication/pending_updates.ts";
import type { LeasesRequest, LeasesResult, ListedResult, ListRequest } from "../../protocol/requests.ts";
import { MAX_LIST_BYTES, PAGE_BYTES, take, type Taken } from "../../store/rows/listing.ts";
import type { KeyLease, KeyLeaseDetails } from "../../store/steps.ts";
import type { Store, StoredLease } from "../../store/store.ts";
import type { ServingNode } from "./serving_node.ts";
import { refuse, refuseOverBudget, respond } from "./replies.ts";

/** Sends the client to another node if this one has only an empty store. Returns whether it did. */
export function refuseUntilReceived(node: ServingNode, asker: Asker): boolean {
  const { name, state, replication: { transfer } } = node;
  if (state.clusterId !== undefined) return false;
  const what = transfer.stage === null ? "has not joined its cluster yet" : "is receiving the store";
  refuse(node, asker, "busy", `node ${name} ${what}: try again later, or ask another node`);
  return true;
}

/** Answers a read of keys or leases from the local state. */
export function respondList(
  node: ServingNode,
  asker: Asker,
  request: ListRequest | LeasesRequest,
  read: ListedResult["read"],
): void {
  const { store } = node.state;
  if (refuseUntilReceived(node, asker)) return;
  const budget = node.execution.budget.current();
  const isPaged = request.limit !== undefined;
  // Reading stops at this size, so a refusal costs no more than an answer.
  const maxBytes = isPaged ? PAGE_BYTES : MAX_LIST_BYTES;
  const readBytes = Math.min(maxBytes, budget.allowance);
  const answer = ({ items, bytes, next }: Taken<unknown>, result: ListedResult | LeasesResult) => {
    const more = next !== undefined;
    const isCutByBudget = more && readBytes < maxBytes && items.length !== request.limit;
    if (isCutByBudget || !budget.spend(bytes)) return refuseOverBudget(node, asker);
    if (more && !isPaged) return refuse(node, asker, "too_large", TOO_LARGE);
    respond(node, asker, { ...result, more });
  };
  if (request.operation === "leases") {
    const page = take(selectLeases(node, store, request), request.limit ?? Infinity, readBytes);
    const leases = isPaged ? page.items : page.items.sort((a, b) => a.createRevision - b.createRevision);
    return answer(page, { result: "leases", leases, revision: store.leasesRevision });
  }
  const page = store.list(request, readBytes);
  const { items: rows, revision } = page;
  answer(page, { result: "listed", rows, revision, nodeInstanceNumber: node.instanceNumber, read });
}

const TOO_LARGE = `the list takes more than ${MAX_LIST_BYTES} bytes, which is the limit of one answer: ` +
  "use a longer prefix, or give a limit to read in pages";

function* selectLeases(node: ServingNode, store: Store, request: LeasesRequest): Generator<KeyLease, void> {
  const { leases } = store;
  const { lease, limit, after = "", maxKeys } = request;
  const candidates = lease !== undefined
    ? [leases.get(lease)]
    : limit === undefined && after === ""
    ? leases.withPrefix("")
    : leases.from(after);
  for (const found of candidates) {
    if (found === undefined || found.delayedKeys || found.id <= after) continue;
    yield maxKeys === undefined ? found : { ...found, ...detailsOf(node, store, found, maxKeys) };
  }
}

/**
 * All keys of a lease fit in one answer, because their names count twice towards `MAX_CHANGE_BYTES`. The client sorts
 * them.
 */
function detailsOf(node: ServingNode, { contents }: Store, lease: StoredLease, maxKeys: number): KeyLeaseDetails {
  const keys = contents.keysByLease.get(lease.id) ?? new Set<string>();
  const remainingMs = node.execution.leaseExpiry.remainingMsOf(lease);
  return {
    ...(remainingMs !== undefined && { remainingMs }),
    keyCount: keys.size,
    keys: keys.values().take(maxKeys).toArray(),
  };
}
