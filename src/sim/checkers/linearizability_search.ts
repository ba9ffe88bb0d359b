/**
 * Searches for a linearization as in Wing and Gong, "Testing and Verifying Concurrent Objects" (1993), memoizing dead
 * ends as in Lowe, "Testing for Linearizability" (2017).
 *
 * @module
 */

import { getOrInsert } from "../world/get_or_insert.ts";
import type { History, RecordedOperation, RegisterValue } from "./history.ts";

/** `sets` of a step that leaves the register as it is; `needs` and `avoids` of a step without that condition. */
const NONE = -1;
/** `needs` of an update that was answered "not chosen": no state of the register lets it take effect. */
const IMPOSSIBLE = -2;

/** An operation as the search sees it, with small numbers for the values of the register. */
export interface Step {
  readonly call: number;
  /** The response time. `Infinity` means an unknown outcome: the step may take effect late or never. */
  readonly return: number;
  /** The value that the register must hold at the linearization point. */
  readonly needs: number;
  /** The value that the register must not hold at that point. */
  readonly avoids: number;
  /** The register's value afterwards. */
  readonly sets: number;
  /** What was recorded. A refused compare-and-set gives two steps: what it saw, and the update that must not happen. */
  readonly source: RecordedOperation;
}

/** Whether step `a` was over before step `b` began: then every linearization has `a` first. */
export function precedes(a: Step, b: Step): boolean {
  return a.return < b.call;
}

/** Whether the value that `update` sets could be what `reader` saw: it fits, and was not called too late. */
export function couldExplain(update: Step, reader: Step): boolean {
  if (update.sets === NONE || precedes(reader, update)) return false;
  if (reader.needs !== NONE) return reader.needs === update.sets;
  return reader.avoids !== NONE && reader.avoids !== update.sets && update.needs !== IMPOSSIBLE;
}

/** Whether the step can take effect under one value only. */
export function seesOneValue(step: Step): boolean {
  return step.needs >= 0;
}

/**
 * The steps of a history in the order of their calls. A read without answer gives none.
 *
 * @throws {RangeError} on a record that contradicts itself: it returns before its call, has an answer but no time of
 * return, or an answer to another kind of operation.
 */
export function toSteps(history: History): Step[] {
  const numbers = new Map<RegisterValue, number>([[null, 0]]);
  const numberOf = (value: RegisterValue): number => getOrInsert(numbers, value, () => numbers.size);
  const steps: Step[] = [];
  for (const source of history) {
    const { call, operation, outcome } = source;
    validateRecord(source);
    const add = (end: number | null, needs: number, avoids: number, sets: number) =>
      steps.push({ call, return: end ?? Infinity, needs, avoids, sets, source });
    if (operation.type === "read") {
      if (outcome.type === "ok") add(source.return, numberOf(outcome.value), NONE, NONE);
      continue;
    }
    const expected = operation.type === "compareAndSet" ? numberOf(operation.expected) : NONE;
    const value = numberOf(operation.value);
    if (outcome.type === "not_chosen") {
      if (expected !== NONE) add(source.return, NONE, expected, NONE);
      add(null, IMPOSSIBLE, NONE, value);
    } else {
      add(outcome.type === "chosen" ? source.return : null, expected, NONE, value);
    }
  }
  return steps.sort((a, b) => a.call - b.call);
}

function validateRecord(record: RecordedOperation): void {
  const why = findInconsistency(record);
  if (why === null) return;
  const { client, call, return: end, operation, outcome } = record;
  throw new RangeError(
    `Cannot check the history: client ${client}, ${operation.type}, called at ${call}, returned at ${end}, outcome ` +
      `"${outcome.type}": ${why}. Fix the code that recorded it.`,
  );
}

function findInconsistency({ call, return: end, operation, outcome }: RecordedOperation): string | null {
  if (end !== null && !(end >= call)) return "it returns before its call";
  if (outcome.type === "unknown") return null;
  if (end === null) return "it has an outcome but no time of return";
  if ((operation.type === "read") === (outcome.type === "ok")) return null;
  return 'a read ends with "ok" or "unknown", an update with "chosen", "not_chosen" or "unknown"';
}

interface SearchResult {
  /** Whether a linearization was found, none exists, or the bound was reached first. */
  readonly found: "yes" | "no" | "unknown";
  /** The states of (operations that took effect, value of the register) that were visited. */
  readonly states: number;
}

/** An entry in the list of steps that have not taken effect. */
interface Entry {
  readonly step: Step;
  readonly index: number;
  next: Entry;
  previous: Entry;
  /** The value of the register before this step took effect. */
  before: number;
}

/** Looks for a linearization of the steps, which are in the order of their calls; gives up after `maxStates` states. */
export function search(steps: readonly Step[], maxStates: number): SearchResult {
  // For the remaining steps: how many need each value, how many could write it, and how many must take effect.
  const readersLeft: number[] = [];
  const writersLeft: number[] = [];
  let unanswered = 0;
  const count = ({ needs, sets, return: end }: Step, change: 1 | -1): void => {
    if (end < Infinity) {
      unanswered += change;
      if (needs >= 0) readersLeft[needs] = (readersLeft[needs] ?? 0) + change;
    }
    if (sets >= 0) writersLeft[sets] = (writersLeft[sets] ?? 0) + change;
  };

  // A circular doubly linked list with a sentinel head.
  const head = { index: -1, before: NONE } as Entry;
  let last = head;
  for (const step of steps) {
    last = last.next = { step, index: last.index + 1, next: head, previous: last, before: NONE };
    count(step, 1);
  }
  last.next = head;
  head.previous = last;

  let value = 0;
  let states = 0;
  const taken: Entry[] = [];
  const deadEnds = new Set<string>();

  const take = (entry: Entry): void => {
    entry.previous.next = entry.next;
    entry.next.previous = entry.previous;
    entry.before = value;
    if (entry.step.sets !== NONE) value = entry.step.sets;
    count(entry.step, -1);
    taken.push(entry);
  };

  /** Undoes everything from the last update on, and returns that update. */
  const undo = (): Entry | undefined => {
    for (let entry = taken.pop(); entry !== undefined; entry = taken.pop()) {
      entry.previous.next = entry.next.previous = entry;
      count(entry.step, 1);
      value = entry.before;
      if (entry.step.sets !== NONE) return entry;
    }
    return undefined;
  };

  /** The steps that may take effect next: those called before any step of the list was answered. */
  const open: Entry[] = [];
  const findOpen = (): void => {
    open.length = 0;
    let firstReturn = Infinity;
    for (let entry = head.next; entry !== head && entry.step.call <= firstReturn; entry = entry.next) {
      open.push(entry);
      if (entry.step.return < firstReturn) firstReturn = entry.step.return;
    }
  };

  // Linearize matching reads greedily: they do not change the register, so no other order needs to be tried.
  const takeReads = (): void => {
    for (let again = true; again;) {
      findOpen();
      again = false;
      for (const entry of open) {
        if (entry.step.sets === NONE && fits(entry.step, value)) {
          take(entry);
          again = true;
        }
      }
    }
  };

  // Try an update with an unknown outcome only if an enabled step depends on its value. If it came last, or just before
  // an unconditional write, the linearization would also be valid without it.
  const isWorthTrying = ({ step }: Entry): boolean =>
    step.return < Infinity || open.some((other) => isConditional(other.step) && fits(other.step, step.sets));

  // Never overwrite a value that a remaining step must read, unless another remaining step can write it again.
  const losesValue = ({ step }: Entry): boolean => {
    if (step.sets === value || writersLeft[value]) return false;
    const readsItself = step.needs === value && step.return < Infinity;
    return (readersLeft[value] ?? 0) > (readsItself ? 1 : 0);
  };

  const nextUpdate = (after: number): Entry | undefined =>
    open.find((entry) =>
      entry.index > after && entry.step.sets !== NONE && fits(entry.step, value) && !losesValue(entry) &&
      isWorthTrying(entry)
    );

  // The value and the open steps identify the state. Any other step has taken effect exactly if it was called before
  // the earliest return among the open steps, since that time only increases.
  const stateKey = (): string => {
    let key = `${value}`;
    for (const { index } of open) key += `,${index}`;
    return key;
  };

  if (readersLeft.some((readers, seen) => readers > 0 && seen !== value && !writersLeft[seen])) {
    return { found: "no", states };
  }
  takeReads();
  let after = -1;
  while (unanswered > 0) {
    const update = nextUpdate(after);
    if (update !== undefined) {
      if (states === maxStates) return { found: "unknown", states };
      states++;
      take(update);
      takeReads();
      after = -1;
      if (deadEnds.size === 0 || !deadEnds.has(stateKey())) continue;
    } else {
      deadEnds.add(stateKey());
    }
    const undone = undo();
    if (undone === undefined) return { found: "no", states };
    after = undone.index;
    findOpen();
  }
  return { found: "yes", states };
}

function fits(step: Step, value: number): boolean {
  return (step.needs === NONE || step.needs === value) && step.avoids !== value;
}

function isConditional(step: Step): boolean {
  return step.needs !== NONE || step.avoids !== NONE;
}
