// Answers that need the built-in store and protocol version 3.
import { holdsQuota } from "../replica/peers/heartbeats.ts";
import type { Asker } from "../replica/pending_updates.ts";
import type { LeasesRequest, LeasesResult, ListedResult, ListRequest } from "../protocol/requests.ts";
import { type Listing, MAX_LIST_BYTES, PAGE_BYTES, take, type Taken } from "../state/store/listing.ts";
import type { KeyLease, KeyLeaseDetails } from "../state/store/steps.ts";
import type { Store, StoredLease } from "../state/store/store.ts";
import { storeOf } from "../state/values.ts";
import type { ChainView } from "./chain_view.ts";
import type { LeaseExpiry } from "./lease_expiry.ts";
import { refuse, refuseOverBudget, refuseUnreadable, respond } from "./replies.ts";
import { partsOf } from "./service_parts.ts";

/** A composition without `leaseExpiry` cannot tell the remaining time of leases. */
type TimingNode = ChainView & { readonly leaseExpiry?: LeaseExpiry };

/** Refuses a request that needs `state.store`, and says why there is none. */
export function refuseWithoutStore(node: ChainView, asker: Asker): void {
  if (refuseUntilReceived(node, asker)) return;
  const subject = "transactions, leases and lists of keys need";
  if (storeOf(node.state.machine) === null) {
    const reason = `${subject} the built-in store, and this cluster runs a custom state machine`;
    return refuse(node, asker, "unsupported", reason);
  }
  const { version, next } = node.upgrade.report;
  // With a subclass of `Values`, only the version after that has a store.
  const needed = Math.max(node.state.hasCustomValues ? 4 : 3, next ?? 0);
  const lacking = next === null ? [node.name] : node.upgrade.lacking(needed);
  const reason = `${subject} protocol version ${needed}, and the cluster is at version ${version}`;
  if (lacking.length === 0) return refuse(node, asker, "busy", `${reason}: it is about to upgrade, so try again`);
  refuse(node, asker, "unsupported", `${reason}: start or upgrade ${lacking.join(", ")}, and see paxos status`);
}

/**
 * Sends the client to another node if this one still has the rules and limits of an empty disk. Returns whether it did.
 */
export function refuseUntilReceived(node: ChainView, asker: Asker): boolean {
  const { name, transfer, state } = node;
  // Until a peer has answered, an empty node cannot know that a transfer is coming.
  const isEmpty = transfer.stage !== null || (state.members.isFounding && holdsQuota(node));
  if (!isEmpty || state.quota !== undefined) return false;
  const what = transfer.stage === null ? "has not joined its cluster yet" : "is receiving the store";
  refuse(node, asker, "busy", `node ${name} ${what}: try again later, or ask another node`);
  return true;
}

/** Answers a read of keys or leases from the local state. */
export function respondList(
  node: TimingNode,
  asker: Asker,
  request: ListRequest | LeasesRequest,
  read: ListedResult["read"],
): void {
  const { store } = node.state;
  if (store === null) return refuseWithoutStore(node, asker);
  const budget = partsOf(node).budget.current();
  const isPaged = request.limit !== undefined;
  // Reading stops at this size, so a refusal costs no more than an answer.
  const maxBytes = isPaged ? PAGE_BYTES : MAX_LIST_BYTES;
  const readBytes = Math.min(maxBytes, budget.allowance);
  const answer = ({ items, bytes, next }: Taken<unknown>, result: ListedResult | LeasesResult) => {
    const more = next !== undefined;
    const isCutByBudget = more && readBytes < maxBytes && items.length !== request.limit;
    if (isCutByBudget || !budget.spend(bytes)) return refuseOverBudget(node, asker);
    if (more && !isPaged) return refuse(node, asker, "too_large", TOO_LARGE);
    respond(node, asker, isPaged || node.state.quota !== undefined ? { ...result, more } : result);
  };
  if (request.operation === "leases") {
    const page = take(selectLeases(node, store, request), request.limit ?? Infinity, readBytes);
    const leases = isPaged || !store.contents.isSorted
      ? page.items
      : page.items.sort((a, b) => a.createRevision - b.createRevision);
    return answer(page, { result: "leases", leases, revision: store.leasesRevision });
  }
  let page: Listing;
  try {
    page = node.state.list(request, readBytes, node.instanceNumber);
  } catch (error) {
    return refuseUnreadable(node, asker, request.key, error);
  }
  const { items: rows, revision } = page;
  answer(page, { result: "listed", rows, revision, nodeInstanceNumber: node.instanceNumber, read });
}

const TOO_LARGE = `the list takes more than ${MAX_LIST_BYTES} bytes, which is the limit of one answer: ` +
  "use a longer prefix, or upgrade this client to a release that reads in pages";

function* selectLeases(node: TimingNode, store: Store, request: LeasesRequest): Generator<KeyLease, void> {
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
function detailsOf(node: TimingNode, { contents }: Store, lease: StoredLease, maxKeys: number): KeyLeaseDetails {
  const keys = contents.keysByLease.get(lease.id) ?? new Set<string>();
  const remainingMs = node.leaseExpiry?.remainingMsOf(lease);
  return {
    ...(remainingMs !== undefined && { remainingMs }),
    keyCount: keys.size,
    keys: keys.values().take(maxKeys).toArray(),
  };
}
