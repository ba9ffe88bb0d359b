/**
 * Checks that clients cannot tell the cluster from a single server: all operations can be put in one order, in which
 * each takes effect between its call and its return, and every answer is right (Herlihy and Wing, "Linearizability: A
 * Correctness Condition for Concurrent Objects", 1990).
 *
 * @module
 */

import type { Violation } from "../world/events.ts";
import { describeOperation, type History, type RecordedOperation } from "./history.ts";
import { couldExplain, precedes, search, seesOneValue, type Step, toSteps } from "./linearizability_search.ts";

/** The history has no valid linearization. */
interface LinearizabilityViolation {
  readonly verdict: "VIOLATION";
  /**
   * The broken rule. `order`: no order explains all answers. `instances`: a later operation reports an earlier
   * instance.
   */
  readonly rule: "order" | "instances";
  /**
   * A small part of the history that shows the violation, in the order of the calls:
   *
   * - It is a violation by itself, and stays one if other operations are added.
   * - It contains the updates that could have written what an operation saw, unless another operation of the part lies
   *   between them.
   * - No single operation can be left out, unless the search has reached its limit. Another part may be smaller.
   *
   * For the rule `instances` it is the two operations.
   */
  readonly part: History;
}

type LinearizabilityVerdict =
  /** The history has a valid linearization. */
  | { readonly verdict: "LINEARIZABLE" }
  | LinearizabilityViolation
  /** The limit was reached before there was a result. `states` is the number of visited states, which is the limit. */
  | { readonly verdict: "UNKNOWN"; readonly states: number };

/**
 * Checks a history. There are no values at the start. An update with an unknown outcome may take effect at any time
 * after its call, or never. Known instance numbers must grow with time, too.
 *
 * Each key is checked separately. This is enough, because a history is linearizable if those of all its objects are.
 *
 * @param history The operations, in any order.
 * @param maxStates How many states to visit for each value. Each takes some microseconds and up to a few hundred bytes.
 * The search for the smallest offending part may visit ten times as many.
 * @throws {RangeError} If a record contradicts itself: it returns before its call, has an outcome but no time of
 * return, or an outcome of another kind of operation.
 */
export function checkLinearizability(history: History, maxStates: number = 100_000): LinearizabilityVerdict {
  const verdicts: LinearizabilityVerdict[] = [];
  for (const records of Map.groupBy(history, ({ operation }) => operation.key).values()) {
    const verdict = checkKey(records, maxStates);
    if (verdict.verdict === "VIOLATION") return verdict;
    verdicts.push(verdict);
  }
  return verdicts.find(({ verdict }) => verdict === "UNKNOWN") ?? { verdict: "LINEARIZABLE" };
}

function checkKey(history: History, maxStates: number): LinearizabilityVerdict {
  const steps = toSteps(history);
  const pair = findInstanceViolation(steps);
  if (pair !== undefined) return { verdict: "VIOLATION", rule: "instances", part: pair };
  const { found, states } = search(steps, maxStates);
  if (found === "yes") return { verdict: "LINEARIZABLE" };
  if (found === "unknown") return { verdict: "UNKNOWN", states };
  const part = smallestPart(steps, 10 * maxStates).map((step) => step.source);
  return { verdict: "VIOLATION", rule: "order", part: [...new Set(part)] };
}

export function explainLinearizability(result: LinearizabilityVerdict): string {
  if (result.verdict === "LINEARIZABLE") {
    return "linearizable: the operations have an order, true to their calls and returns, in which every answer is right";
  }
  if (result.verdict === "UNKNOWN") {
    return `unknown whether linearizable: gave up after ${result.states} states; a higher bound may decide it`;
  }
  const why = result.rule === "order"
    ? "these operations have no order, true to their calls and returns, in which every answer is right"
    : "the second of these operations was called when the first was over, but names too early an instance";
  return `not linearizable: ${why}: ${result.part.map(describeOperation).join("; ")}`;
}

/** Removes steps while the rest still shows the violation: first many at once and then fewer, the latest first. */
function smallestPart(steps: readonly Step[], maxStates: number): readonly Step[] {
  const writers = new Map(steps.map((reader) => [reader, steps.filter((update) => couldExplain(update, reader))]));
  let part = steps;
  let statesLeft = maxStates;
  for (let size = Math.ceil(steps.length / 2);; size = Math.ceil(size / 2)) {
    const lengthBefore = part.length;
    for (let end = part.length; end > 0; end -= size) {
      const rest = part.filter((_, i) => i < end - size || i >= end);
      if (!isClosed(rest, writers)) continue;
      const { found, states } = search(rest, statesLeft);
      statesLeft -= states;
      if (found === "no") part = rest;
    }
    if (size === 1 && part.length === lengthBefore) return part;
  }
}

/**
 * Returns whether the part contains every update that could have written what a step in it saw. Then a valid order of
 * the whole history would also give one for the part. So if the part has none, the whole history has none.
 *
 * An update may be missing if a step of the part lies between it and the reader, because that step saw or set another
 * value. But one writer of each value must remain. Otherwise the value would seem to come from nowhere.
 */
function isClosed(part: readonly Step[], writers: ReadonlyMap<Step, readonly Step[]>): boolean {
  const held = new Set(part);
  const isHeldOrOverwritten = (update: Step, reader: Step) =>
    held.has(update) || part.some((between) => precedes(update, between) && precedes(between, reader));
  return part.every((reader) => {
    const itsWriters = writers.get(reader) ?? [];
    return itsWriters.every((update) => isHeldOrOverwritten(update, reader)) &&
      (!seesOneValue(reader) || itsWriters.length === 0 || itsWriters.some((update) => held.has(update)));
  });
}

/**
 * Finds two operations, one after the other, with instance numbers that contradict this order. An update needs a later
 * instance than everything seen before its call, and a read must not have an earlier one.
 */
function findInstanceViolation(steps: readonly Step[]): [RecordedOperation, RecordedOperation] | undefined {
  const numbered = steps.flatMap((step) => {
    const { outcome } = step.source;
    const instance = outcome.type === "chosen" || outcome.type === "ok" ? outcome.instanceNumber ?? null : null;
    return instance === null ? [] : [{ step, instance }];
  });
  const byReturn = numbered.toSorted((a, b) => a.step.return - b.step.return).values();
  let answered = byReturn.next().value;
  let latest: typeof answered;
  for (const { step, instance } of numbered) {
    for (; answered !== undefined && precedes(answered.step, step); answered = byReturn.next().value) {
      if (latest === undefined || answered.instance > latest.instance) latest = answered;
    }
    if (latest === undefined) continue;
    if (latest.instance > instance || (latest.instance === instance && step.source.operation.type !== "read")) {
      return [latest.step.source, step.source];
    }
  }
  return undefined;
}

/** Returns the violation that the history shows; `null` if there is none. */
export function historyViolation(history: History): Violation | null {
  const verdict = checkLinearizability(history);
  if (verdict.verdict !== "VIOLATION") return null;
  return { kind: "linearizability", message: explainLinearizability(verdict) };
}
