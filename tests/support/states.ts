// Replicated states and their limits, for tests that skip bootstrap.
import { ChainState } from "../../src/node/apply/chain_state.ts";
import type { NodeState } from "../../src/node/replica/node_state.ts";
import type { NodeOptions } from "../../src/node/replica/ports.ts";
import { DEFAULT_QUOTA_BYTES } from "../../src/node/state/limits.ts";
import { Members } from "../../src/node/state/members.ts";
import { NEWEST_VERSION, rulesOf } from "../../src/node/state/rules.ts";
import { bootstrappedStates } from "../../src/sim/world/bootstrap.ts";

export const RULES = rulesOf(NEWEST_VERSION);

/** Returns a state with an empty store and no members. */
export function emptyState(
  { quota = DEFAULT_QUOTA_BYTES, maxSessions }: { quota?: number; maxSessions?: number } = {},
): ChainState {
  const state = new ChainState(new Members([]), undefined, maxSessions);
  state.restore({ ...state.save(), version: NEWEST_VERSION, quota });
  return state;
}

/** Returns the state of each member at instance 1. */
export function foundedStates(
  names: readonly string[],
  createMachine?: NodeOptions["createMachine"],
): Map<string, NodeState> {
  return bootstrappedStates(names, createMachine, NEWEST_VERSION, DEFAULT_QUOTA_BYTES);
}
