// The replicated state, for tests that need no node.
import { ChainState } from "../../src/node/apply/chain_state.ts";
import { DEFAULT_QUOTA_BYTES } from "../../src/node/state/limits.ts";
import { Members } from "../../src/node/state/members.ts";

/** Returns a state with an empty store and no members. */
export function emptyState(
  { quota = DEFAULT_QUOTA_BYTES, maxSessions }: { quota?: number; maxSessions?: number } = {},
): ChainState {
  const state = new ChainState(new Members([]), undefined, maxSessions);
  state.restore({ ...state.save(), quota });
  return state;
}
