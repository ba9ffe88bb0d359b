// Answers that need the built-in store and protocol version 3.
import type { Asker } from "../node/pending_updates.ts";
import type { LeasesRequest, ListedResult, ListRequest } from "../node/requests.ts";
import type { Row } from "../state/steps.ts";
import { storeOf } from "../state/values.ts";
import { budgetOf } from "./answer_budget.ts";
import type { ChainView } from "./chain_view.ts";
import { OVER_BUDGET, refuse, refuseUnreadable, respond } from "./replies.ts";

/** Refuses a request that needs `state.store`, and says why there is none. */
export function refuseWithoutStore(node: ChainView, asker: Asker): void {
  if (refuseUntilReceived(node, asker)) return;
  const subject = "transactions, leases and lists of keys need";
  if (storeOf(node.state.machine) === null) {
    return refuse(
      node,
      asker,
      "unsupported",
      `${subject} the built-in store, and this cluster runs a custom state machine`,
    );
  }
  const { version, next } = node.upgrade.report;
  // With a subclass of `Values`, only the version after that has a store.
  const needed = Math.max(node.state.hasCustomValues ? 4 : 3, next ?? 0);
  const lacking = next === null ? [node.name] : node.upgrade.lacking(needed);
  const reason = `${subject} protocol version ${needed}, and the cluster is at version ${version}`;
  if (lacking.length === 0) return refuse(node, asker, "busy", `${reason}: it is about to upgrade, so try again`);
  refuse(node, asker, "unsupported", `${reason}: start or upgrade ${lacking.join(", ")}, and see paxos status`);
}

/** Sends the client to another node if this one still has the rules and limits of an empty disk. Returns whether it did. */
export function refuseUntilReceived(node: ChainView, asker: Asker): boolean {
  if (node.transfer.stage === null || node.state.quota !== undefined) return false;
  refuse(node, asker, "busy", `node ${node.name} is receiving the store: try again later, or ask another node`);
  return true;
}

/** Answers a read of keys or leases from the local state. */
export function respondList(
  node: ChainView,
  asker: Asker,
  request: ListRequest | LeasesRequest,
  read: ListedResult["read"],
): void {
  const { store } = node.state;
  if (store === null) return refuseWithoutStore(node, asker);
  const budget = budgetOf(node);
  if (request.operation === "leases") {
    const all = request.lease === undefined ? store.leases.list : [store.leases.get(request.lease)];
    const leases = all.flatMap((lease) => lease === undefined || lease.delayedKeys ? [] : [lease]);
    if (!budget.spend(leases.length > 1 ? store.leases.bytes : 0)) return refuse(node, asker, "busy", OVER_BUDGET);
    return respond(node, asker, { result: "leases", leases, revision: store.leasesRevision });
  }
  let found: Row[];
  let revision: number;
  try {
    ({ rows: found, revision } = node.state.list(request.key, request.prefix, node.instanceNumber));
  } catch (error) {
    return refuseUnreadable(node, asker, request.key, error);
  }
  const rows = request.keysOnly ? found.map((row) => row.with(1, "") as unknown as Row) : found;
  const units = rows.reduce(
    (sum, [key, value]) => sum + key.length + value.length + '["","",1000,1,2048000],'.length,
    0,
  );
  if (!budget.spend(units)) return refuse(node, asker, "busy", OVER_BUDGET);
  rows.sort(([a], [b]) => compareCodePoints(a, b));
  respond(node, asker, { result: "listed", rows, revision, nodeInstanceNumber: node.instanceNumber, read });
}

/** Orders texts like their UTF-8 bytes. The `<` operator would put emoji before U+E000 to U+FFFF. */
function compareCodePoints(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}
