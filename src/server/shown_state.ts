// The state that readers of events see. What a node saves under a quota is a head, without keys and leases.
import type { NodeState } from "../node/node_state.ts";
import type { ChainState } from "../state/chain_state.ts";
import { MAX_READ_BYTES } from "../state/limits.ts";

/** Adds the keys and leases of a small store. Call it before the node's next step. */
export function shownState(chain: ChainState, state: NodeState): NodeState {
  const isLarge = () => chain.stateBytes + chain.store!.leases.bytes > MAX_READ_BYTES;
  return state.snapshot.digest === undefined || isLarge() ? state : { ...state, snapshot: chain.save() };
}
