import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import type { Rollout } from "../deploys/rollout.ts";

/** A status should fit in a datagram. Further failures appear only in the log. */
const MAX_FAILURES = 3;

/**
 * Reports the indexes that this node cannot read. `awaited` are the peers whose files are not known yet. The key and
 * the error of an item are in parentheses, which `publicStatus` removes.
 */
export function indexTroubles(
  { name, state }: MachineNode,
  rollout: Rollout,
  awaited: readonly string[],
): Diagnostic[] {
  const { indexState } = rollout.indexes;
  if (indexState === "building") {
    // After a restore, all nodes build their indexes at once. The code `restoring` keeps them ready meanwhile.
    const code = rollout.indexes.followsRestore ? "restoring" : "index_building";
    return [diagnostic(code, name, `node ${name} is building its indexes`, "wait a moment")];
  }
  // `index_failed` makes the node unready, so it is used only if a peer may be able to serve instead. Otherwise one bad
  // item could take all nodes out of service, or stall the deploy that fixes it.
  const isReplaceable = indexState === "failed" && !rollout.indexes.sharesFailure &&
    (rollout.builds.hasServingPeer || awaited.length > 0);
  const code = isReplaceable ? "index_failed" : "index_halted";
  const failed = state.indexes.all.filter(({ failure }) => failure !== null).slice(0, MAX_FAILURES);
  return failed.map(({ definition, failure, failedItems }) => {
    const { key, error } = failure!;
    const subject = `the index ${definition.name} of node ${name}`;
    if (key === null) {
      const next = "give the node more memory or a larger heap, delete items, or remove the index";
      return diagnostic(code, name, `${subject} has halted, because ${error}`, next);
    }
    const text = `${subject} has failed on ${failedItems > 1 ? `${failedItems} items` : "an item"} (${key}: ${error})`;
    // A command's `set` would wait for a unique index.
    const next = "go back to the old file, deploy one that handles or migrates the item, " +
      `or change it with ${definition.splitUnique ? "" : "a command or "}\`paxos kv put|del --repair KEY\``;
    return diagnostic(code, name, text, next);
  });
}
