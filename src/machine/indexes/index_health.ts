import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { IndexOutage } from "../program.ts";
import type { MachineNode } from "../run/runtime_node.ts";

/** A status should fit in a datagram. Further failures appear only in the log. */
const MAX_FAILURES = 3;

export type IndexState = "ready" | IndexOutage;

/** Returns 0 for a member that can read all its indexes, and a lower number the fewer it can read. */
export function indexRank(member: { readonly indexState?: string | undefined } | undefined): number {
  const state = member?.indexState;
  return state === "building" ? -2 : state === "failed" ? -1 : 0;
}

/**
 * Sums up whether this node can read its indexes, and why not.
 *
 * @internal
 */
export class IndexHealth {
  /**
   * Set once an index has failed on every member, and until it works on this node. If a peer serves calls meanwhile,
   * the fix is being deployed, and this node must not stall that deploy by becoming unready.
   */
  #sharesFailure = false;
  /** Set from a restore until this node has computed its indexes again. */
  #followsRestore = false;

  constructor(private readonly node: MachineNode) {}

  get indexState(): IndexState {
    return this.node.state.indexes.outage ?? "ready";
  }

  /** Call this with each review of the rollout. */
  review(): void {
    const { indexState, node: { peers, state, membership: { heartbeats } } } = this;
    this.#followsRestore = state.dataVersion.isRestoring || (this.#followsRestore && indexState === "building");
    this.#sharesFailure = indexState === "failed" &&
      (this.#sharesFailure || peers.every((peer) => heartbeats.last(peer)?.build?.indexState === "failed"));
  }

  /**
   * Reports the indexes that cannot be read. `publicStatus` removes an item's key and error, which are in parentheses.
   */
  troubles(mayPeerServe: boolean): Diagnostic[] {
    const { indexState, node: { name, state } } = this;
    if (indexState === "building") {
      // After a restore, all nodes compute their indexes at once. The code `restoring` keeps them ready meanwhile.
      const code = this.#followsRestore ? "restoring" : "index_building";
      return [diagnostic(code, name, `node ${name} is building its indexes`, "wait a moment")];
    }
    // `index_failed` makes the node unready, so it is used only if a peer may be able to serve instead. Otherwise one
    // bad item could take all nodes out of service, or stall the deploy that fixes it.
    const isReplaceable = indexState === "failed" && !this.#sharesFailure &&
      mayPeerServe;
    const code = isReplaceable ? "index_failed" : "index_halted";
    const failed = state.indexes.all.filter(({ failure }) => failure !== null).slice(0, MAX_FAILURES);
    return failed.map(({ definition, failure, failedItems }) => {
      const { key, error } = failure!;
      const subject = `the index ${definition.name} of node ${name}`;
      if (key === null) {
        const next = "give the node more memory or a larger heap, delete items, or remove the index";
        return diagnostic(code, name, `${subject} has halted, because ${error}`, next);
      }
      const text = `${subject} has failed on ${
        failedItems > 1 ? `${failedItems} items` : "an item"
      } (${key}: ${error})`;
      // A command's `set` would wait for a unique index.
      const next = "go back to the old build, deploy one that handles or migrates the item, " +
        `or change it with ${definition.splitUnique ? "" : "a command or "}\`paxos kv put|del --repair KEY\``;
      return diagnostic(code, name, text, next);
    });
  }
}
