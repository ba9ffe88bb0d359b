// The replicated state, for tests that need no node.
import { MachineState } from "../../src/machine/run/machine_state.ts";
import { DEFAULT_QUOTA_BYTES } from "../../src/store/limits.ts";
import { Members } from "../../src/store/members.ts";

/** Returns a state with an empty store and no members. */
export function emptyState(
  { quota = DEFAULT_QUOTA_BYTES, maxSessions }: { quota?: number; maxSessions?: number } = {},
): MachineState {
  const state = new MachineState(new Members([]), undefined, maxSessions);
  state.restore({ ...state.save(), quota });
  return state;
}
