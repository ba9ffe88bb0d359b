import type { IndexOutage } from "../program.ts";
import type { MachineNode } from "../run/runtime_node.ts";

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
  sharesFailure = false;
  /** Set from a restore until this node has built its indexes again. */
  followsRestore = false;

  constructor(private readonly node: MachineNode) {}

  get indexState(): IndexState {
    return this.node.state.indexes.outage ?? "ready";
  }

  /** Call this whenever the state has changed. */
  review(): void {
    const { indexState, node: { peers, state, membership: { heartbeats } } } = this;
    this.followsRestore = state.dataVersion.isRestoring || (this.followsRestore && indexState === "building");
    this.sharesFailure = indexState === "failed" &&
      (this.sharesFailure || peers.every((peer) => heartbeats.last(peer)?.build?.indexState === "failed"));
  }
}
