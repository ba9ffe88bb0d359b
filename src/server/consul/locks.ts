// Keeps the locks of a transaction from taking the key of a live election.
import type { KvStep } from "../../client/client.ts";
import { STEP_FAILURES } from "../../node/state/refusals.ts";
import type { Access } from "../http/access/access.ts";
import { inspectKey } from "./elections.ts";
import { commit, type Committed } from "./protocol.ts";

/** After this many changes just before its lock, a key counts as constantly written. */
const BUSY_CONFLICTS = 5;
/** After this many, the lock fails. */
const MAX_CONFLICTS = 20;

interface GuardedStep {
  readonly step: KvStep;
  /** The position of the caller's step that it serves. */
  readonly index: number;
  /** Present if the step exists only to fail the lock. */
  readonly refusal?: string;
}

/** Like `commit`. It starts again if a key changes between the look at it and its lock. */
export async function commitWithLocks(access: Access, steps: readonly KvStep[]): Promise<Committed> {
  if (!steps.some(isLock)) return await commit(access, steps);
  for (let conflicts = 0;; conflicts++) {
    const guarded = await guardLocks(access, steps, conflicts);
    if (!Array.isArray(guarded)) return guarded;
    const outcome = await commit(access, guarded.map(({ step }) => step));
    if (outcome.outcome === "chosen") return outcome;
    const { index, refusal } = guarded[outcome.failedStep!]!;
    if (refusal !== undefined) return lockedAt(index, refusal);
    const isConflict = isLock(steps[index]!) && (outcome.failure === "missing" || outcome.failure === "mismatch");
    if (!isConflict || conflicts === MAX_CONFLICTS) return { ...outcome, failedStep: index };
  }
}

/** Returns the steps to commit, or the failure of a lock that has lost a race. */
async function guardLocks(
  access: Access,
  steps: readonly KvStep[],
  conflicts: number,
): Promise<GuardedStep[] | Committed> {
  const guarded: GuardedStep[] = [];
  const seen = new Set<string>();
  for (const [index, step] of steps.entries()) {
    guarded.push({ step, index });
    if (!isLock(step) || seen.has(step.key)) continue;
    const { key } = step;
    seen.add(key);
    const { condition, election } = await inspectKey(access, key, conflicts === 0);
    if (election === "alive") {
      // The steps still run, so that an earlier failure, such as an invalid session, is the one reported.
      const refusal = `an election holds the key ${JSON.stringify(key)}`;
      guarded.push({ step: { op: "check", key, ifExists: false }, index, refusal });
      continue;
    }
    // A plain write detaches the dead holder's key lease.
    if (election === "abandoned") guarded.splice(-1, 0, { step: { op: "set", key, value: "" }, index });
    // Constant writes must not starve the lock. They keep elections from taking over too.
    const isBusy = election === "none" && condition.ifRevision && conflicts >= BUSY_CONFLICTS;
    const required = isBusy ? { ifExists: true } : condition;
    const firstWrite = guarded.findIndex((earlier) => writes(earlier.step, key));
    if (firstWrite < guarded.length - 1) {
      guarded.splice(firstWrite, 0, { step: { op: "check", key, ...required }, index });
      continue;
    }
    // Another session has won the race, and may have passed the lock on before a further attempt arrives.
    const holder = condition.ifLease ?? step.lease!;
    if (conflicts > 0 && holder !== step.lease) return lockedAt(index, STEP_FAILURES.held(key, holder)[1]);
    guarded[firstWrite] = { step: { ...step, ...required }, index };
  }
  return guarded;
}

function isLock(step: KvStep): step is KvStep & { op: "set"; acquire: true } {
  return step.op === "set" && step.acquire === true;
}

function lockedAt(failedStep: number, reason: string): Committed {
  return { outcome: "not_chosen", cause: "condition", failure: "locked", failedStep, reason, node: null };
}

function writes(step: KvStep, key: string): boolean {
  if (step.op === "delete" && step.prefix) return key.startsWith(step.key);
  return (step.op === "set" || step.op === "delete") && step.key === key;
}
