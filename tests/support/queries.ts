import { Call } from "../../src/machine/run/call.ts";
import type { MachineState } from "../../src/machine/run/machine_state.ts";

/** Runs a query on a node's own state, without a barrier or a time limit. */
export function queryState(state: MachineState, query: string): string | null {
  return state.query(new Call("query", query));
}
