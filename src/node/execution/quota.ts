import type { ServingNode } from "./serving_node.ts";

/** Returns what to do about an update that has found the store full. */
export function adviceForFullStore(node: ServingNode, code?: string): string {
  if (code === "answers_full") return "raise the quota or wait until some expire, and lower idempotencyTtlMs";
  if (code === "leases_full") return "revoke unused leases, which `paxos lease list` shows, or let keys share one";
  const free = node.state.hasMachine ? "delete keys, run commands that delete items" : "delete keys";
  if (code === "too_many_keys") return `${free}, or combine small values`;
  return `${free}, or raise the quota with \`paxos quota SIZE\``;
}
