// Explains to an operator why the cluster cannot have a quota, or why its store is full.
import { type Diagnostic, diagnostic } from "../protocol/diagnostic.ts";
import { holdsQuota } from "../replica/peers/heartbeats.ts";
import { isCustomized } from "../state/values.ts";
import type { ChainView } from "./chain_view.ts";
import { runtimeOf } from "./service_parts.ts";

const HOW_TO_HOLD = "with paxos serve or runNode, and without a state machine that overrides save or restore";

/** Explains why the quota cannot be set to this size; `null` if it can. */
export function quotaRefusal(node: ChainView, bytes: number): string | null {
  const { quota } = node.state;
  if (quota === undefined) return firstQuotaObstacle(node);
  // A member that is down could hold the quota when it was chosen.
  return bytes <= quota ? null : whyMembersCannotHold(node);
}

/** Explains why the store has no quota, and what to do; `null` if it has one. */
export function whyNoQuota(node: ChainView): string | null {
  const { quota, machine } = node.state;
  if (quota !== undefined) return null;
  return firstQuotaObstacle(node) ??
    (isCustomized(machine)
      ? "a quota sorts the keys, and the cluster's subclass of Values may rely on their order or scan them all: " +
        "if it does neither, set one with `paxos quota 256MB`"
      : "all members can hold one, and the next write sets it: or choose its size with `paxos quota SIZE`");
}

function firstQuotaObstacle(node: ChainView): string | null {
  const { rules, version } = node.state;
  const obstacle = runtimeOf(node).reports.quotaObstacle();
  if (obstacle !== null) return obstacle;
  if (rules.defaultQuota === 0) {
    const lacking = node.upgrade.lacking(4);
    const advice = lacking.length === 0 ? "wait for the upgrade" : `start or upgrade ${lacking.join(", ")}`;
    return `a quota needs protocol version 4, and the cluster is at version ${version}: ${advice}, and see paxos status`;
  }
  const { lacking } = node.firstQuota;
  const silent = `the first quota needs every member, and node ${node.name} does not hear ${lacking.join(", ")}: ` +
    "start or remove the missing members";
  return lacking.length === 0 ? null : whyMembersCannotHold(node) ?? silent;
}

/** Names the members that have said that they cannot hold a quota. */
function whyMembersCannotHold({ name: self, firstQuota, heartbeats }: ChainView): string | null {
  const names = firstQuota.lacking.filter((name) => name === self || heartbeats.of(name) !== null);
  if (names.length === 0) return null;
  const [who, them] = names.length === 1 ? ["node", "it"] : ["nodes", "them"];
  return `${who} ${names.join(", ")} cannot hold a large store: run ${them} ${HOW_TO_HOLD}`;
}

/** Reports that this node saves all keys at every commit, although the quota allows far more than that can bear. */
export function quotaTroubles(node: ChainView): Diagnostic[] {
  const { name, state: { quota } } = node;
  if (quota === undefined || holdsQuota(node)) return [];
  const text = `node ${name} saves all keys at every commit, so it cannot hold the quota of ${quota} bytes`;
  return [diagnostic("cannot_hold_quota", name, text, `run it ${HOW_TO_HOLD}`)];
}

/** Returns what to do about an update that has found the store full; `null` for a machine without a store. */
export function adviceForFullStore(node: ChainView, code?: string): string | null {
  const { store, quota, rules } = node.state;
  if (store === null) return null;
  if (code === "answers_full") return "raise the quota or wait until some expire, and lower idempotencyTtlMs";
  if (code === "leases_full") return "revoke unused leases, which `paxos lease list` shows, or let keys share one";
  const failures = store.contents.failedTimers.count > 0 && !rules.reclaimsFailedTimers
    ? "cancel the failed timers, "
    : "";
  const free = runtimeOf(node).isKeyed ? `${failures}delete keys, run commands that delete items` : "delete keys";
  if (code === "too_many_keys") return `${free}, or combine small values`;
  const advice = quota === undefined ? "see why the limit is low" : "raise the quota";
  return `${free}, or ${advice} with \`paxos quota${quota === undefined ? "" : " SIZE"}\``;
}
