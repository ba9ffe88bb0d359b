import type { CallType } from "../../protocol/activity.ts";
import type { RuntimeNode } from "../runtime_node.ts";
import { Call } from "../../state/calls.ts";

/**
 * Returns the refusal code that a client gets. With `previous`, an unknown name may belong to the next version, and the
 * code then becomes `awaits_upgrade`. Only the response changes, because the replicated result must not depend on this
 * node's file.
 */
export function codeDuringUpgrade(node: RuntimeNode, code: string, kind: CallType, text: string): string {
  if (code !== "unknown_name") return code;
  const { peers, state: { runner } } = node;
  const isOutdated = peers.some((peer) => {
    const { build, machine } = node.heartbeats.of(peer) ?? {};
    // A peer with `migrations` is skipped: its file claims every version, and `CallRouting` handles its names.
    return build === undefined && (machine?.newest ?? 0) > runner.identity.newest;
  });
  const { names } = new Call(kind === "queries" ? "query" : "command", text);
  const isDeclared = names.every((name) => runner.declares(kind, name));
  return isOutdated || isDeclared ? "awaits_upgrade" : code;
}
