// Asserts C11 of safety.md at the proposer. Replicas cannot check outputs, and would all apply a wrong one.
import type { ChainState } from "../../../store/chain_state.ts";
import type { CommandRun } from "../../../protocol/messages.ts";
import type { Update } from "../../../store/entry.ts";
import { isCommand } from "../call.ts";
import { invariant } from "../../../paxos/chain/invariant.ts";
import type { RuntimeNode } from "../runtime_node.ts";

/** `ranIn` is the instance in which the output was computed. */
export function assertCurrent({ instanceNumber, state }: RuntimeNode, ranIn: number): void {
  const isCurrent = ranIn === instanceNumber || (ranIn < instanceNumber && state.changedIn < ranIn);
  invariant(isCurrent, "an output is proposed only for the state on which its command ran");
}

/**
 * Calls `run`, and asserts that it has not changed the replicated state, even if the user's code was interrupted. Only
 * a chosen entry may change that state.
 */
export function assertNoEffect<T>(state: ChainState, run: () => T): T {
  const before = state.store.contents.digest.sum;
  const result = run();
  const isUnchanged = state.store.contents.digest.sum === before;
  invariant(isUnchanged, "a run leaves the replicated state as it was");
  return result;
}

export function assertComplete(node: RuntimeNode, { instanceNumber, updates, outputs }: CommandRun): void {
  const needsOutput = (update: Update): boolean =>
    isCommand(update) &&
    (update.timer !== undefined || node.state.sessions.resultOf(update, instanceNumber) === null);
  const isComplete = updates.every((update, index) => outputs[index] !== null || !needsOutput(update));
  invariant(isComplete && outputs.length === updates.length, "a run has an output for each command without a result");
}
