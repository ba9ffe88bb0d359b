// A worker's report replaces each action by a timer with its result, which usually runs in the same entry and deletes
// itself. Replicas need not write that timer: the result's commit can delete the action instead. That saves four of an
// action's seven writes.
//
// If an entry ended between a report and such a commit, the result would be lost, and the action would run again. So
// this is done only in the part of an entry that the store is sure to apply.
import { FULL_INSTANCE_WEIGHT, MAX_KEYS } from "../../../store/limits.ts";
import type { Commit, Operation, Write } from "../../../store/operations.ts";
import { OVERHEAD_BYTES } from "../../../store/rows/changes.ts";
import { outputBytes } from "../../../store/sizes.ts";
import { POSITIONS } from "../../../store/steps.ts";
import type { Store } from "../../../store/store.ts";
import { rowNamedBy } from "../built_ins.ts";
import { callOf } from "../call.ts";

/** Each row of an action, and the timer with its result, has a key that ends with the action's ID. */
const ID_LENGTH = 36;
/** More than a change weighs besides its key and value. */
const CHANGE_WEIGHT = OVERHEAD_BYTES + 50;
/** A commit's own weight and that of its long result are less than those of this many changes. */
const CHANGES_PER_COMMIT = { withResult: 4, withoutResult: 1 };

const idIn = (key: string): string => key.slice(-ID_LENGTH);

/** Returns operations that have the same effect on this store, with fewer writes. */
export function foldResults(operations: readonly Operation[], store: Store, quota: number): readonly Operation[] {
  if (!operations.some(isReport)) return operations;
  const folded = [...operations];
  const certain = countCertain(operations, store, quota);
  for (let start = 0; start < certain; start++) {
    const report = operations[start]!;
    if (!isReport(report)) continue;
    const writesById = Map.groupBy(report.writes, ([key]) => idIn(key));
    let deletedTimer: Write | undefined;
    for (let at = start + 1; at < certain; at++) {
      const result = operations[at]!;
      if (result.kind !== "commit" || result.call.kind !== "timer") break;
      const { key } = result.call;
      const own = writesById.get(idIn(key)) ?? [];
      const added = own.filter(([, value]) => value !== null).map(([key]) => key);
      if (result.failure !== undefined || !added.includes(key)) continue;
      const writes = own.filter(([, value]) => value === null);
      for (const write of result.writes) if (!added.includes(write[0])) writes.push(write);
      folded[at] = { ...result, writes };
      writesById.delete(idIn(key));
      deletedTimer = [key, null];
    }
    if (deletedTimer === undefined) continue;
    const rest = report.writes.filter(([key]) => writesById.has(idIn(key)));
    // The refusal of a commit ends its entry only if it has a write. This one changes nothing.
    folded[start] = { ...report, writes: rest.length > 0 ? rest : [deletedTimer] };
  }
  return folded;
}

function isReport(operation: Operation): operation is Commit {
  return operation.kind === "commit" && operation.call.kind === "command" &&
    rowNamedBy(callOf(operation.call))?.addsDueTimers === true;
}

/** Returns how many of the first operations can neither fill the instance nor exceed a limit of the store. */
function countCertain(operations: readonly Operation[], store: Store, quota: number): number {
  const maxWeight = Math.min(FULL_INSTANCE_WEIGHT, quota - store.bytes, (MAX_KEYS - store.rows.size) * CHANGE_WEIGHT);
  let weight = 0;
  let positions = 0;
  const end = operations.findIndex((operation) => {
    // What any other operation changes shows only when it is applied.
    if (operation.kind !== "commit") return true;
    const { writes, result, partEnds = [] } = operation;
    const changes = writes.length + CHANGES_PER_COMMIT[result === undefined ? "withoutResult" : "withResult"];
    weight += outputBytes(operation) + changes * CHANGE_WEIGHT;
    positions += 1 + partEnds.length;
    return weight >= maxWeight || positions >= POSITIONS - 1;
  });
  return end < 0 ? operations.length : end;
}
