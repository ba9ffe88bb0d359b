import { Call } from "../../src/machine/run/call.ts";
import type { ChainState } from "../../src/store/chain_state.ts";

/** Runs a query on a node's own state, without a barrier or a time limit. */
export function queryState(state: ChainState, query: string): string | null {
  return state.query(new Call("query", query));
}
