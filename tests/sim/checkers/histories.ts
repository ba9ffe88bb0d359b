// History builders, generators and a brute-force oracle for testing the linearizability checker.

import type { History, OperationOutcome, RecordedOperation, RegisterValue } from "../../../src/sim/checkers/history.ts";

type WriteResult = "chosen" | "not_chosen" | "unknown";

/** Always uses client 0, since the checker ignores client numbers. */
export function record(call: number, end: number | null, rest: Pick<RecordedOperation, "operation" | "outcome">) {
  return { client: 0, call, return: end, ...rest };
}

export function write(
  call: number,
  end: number | null,
  value: string,
  result: WriteResult = "chosen",
): RecordedOperation {
  return record(call, end, { operation: { type: "write", value }, outcome: { type: result } });
}

export function read(call: number, end: number, value: RegisterValue): RecordedOperation {
  return record(call, end, { operation: { type: "read" }, outcome: { type: "ok", value } });
}

export function compareAndSet(
  call: number,
  end: number | null,
  expected: RegisterValue,
  value: string,
  result: WriteResult = "chosen",
) {
  return record(call, end, { operation: { type: "compareAndSet", expected, value }, outcome: { type: result } });
}

export function under(key: string, one: RecordedOperation): RecordedOperation {
  return { ...one, operation: { ...one.operation, key } };
}

export function inInstance(operation: RecordedOperation, instanceNumber: number): RecordedOperation {
  return { ...operation, outcome: { ...operation.outcome, instanceNumber } as OperationOutcome };
}

/** mulberry32: a small generator of numbers in [0, 1), so that every run has the same histories. */
export function randomFrom(seed: number): () => number {
  return () => {
    seed = (seed + 0x6d2b79f5) | 0;
    let t = Math.imul(seed ^ (seed >>> 15), 1 | seed);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** When the operation has surely taken effect, if ever. */
export const endOf = ({ return: end, outcome }: RecordedOperation) =>
  outcome.type === "unknown" ? Infinity : end ?? Infinity;

/** Checks each key by brute force. */
export function isLinearizable(history: History): boolean {
  return [...Map.groupBy(history, ({ operation }) => operation.key).values()].every(hasOrder);
}

/** Tries every order of every subset that leaves out only updates of unknown outcome. */
function hasOrder(history: History): boolean {
  const relevant = history.filter(({ operation, outcome }) =>
    operation.type === "read"
      ? outcome.type === "ok"
      : operation.type === "compareAndSet" || outcome.type !== "not_chosen"
  );
  const extend = (order: RecordedOperation[], held: RegisterValue): boolean =>
    relevant.every((one) => order.includes(one) || one.outcome.type === "unknown") ||
    relevant.some((one) => {
      if (order.includes(one) || order.some((earlier) => endOf(one) < earlier.call)) return false;
      const { operation, outcome } = one;
      let next = held;
      if (operation.type === "read") {
        if (outcome.type === "ok" && outcome.value !== held) return false;
      } else if (operation.type === "write") {
        next = operation.value;
      } else {
        const holds = operation.expected === held;
        if (outcome.type !== "unknown" && holds !== (outcome.type === "chosen")) return false;
        if (holds) next = operation.value;
      }
      return extend([...order, one], next);
    });
  return extend([], null);
}

/** Up to 6 operations with random, possibly invalid, outcomes. */
export function randomHistory(random: () => number): History {
  const pick = <T>(...from: T[]): T => from[Math.floor(random() * from.length)]!;
  return Array.from({ length: 1 + Math.floor(random() * 6) }, () => {
    const call = Math.floor(random() * 12);
    const end = call + Math.floor(random() * 8);
    const result = pick<WriteResult>("chosen", "chosen", "chosen", "not_chosen", "unknown");
    const returnedAt = result === "unknown" ? pick(null, end) : end;
    switch (pick("write", "read", "compareAndSet")) {
      case "write":
        return write(call, returnedAt, pick("a", "b"), result);
      case "read":
        return result === "unknown"
          ? record(call, returnedAt, { operation: { type: "read" }, outcome: { type: "unknown" } })
          : read(call, end, pick(null, "a", "a", "b", "b"));
      default:
        return compareAndSet(call, returnedAt, pick(null, "a", "b"), pick("a", "b"), result);
    }
  });
}

/** A history of a correct register, with up to `width` concurrent operations. */
export function correctHistory(random: () => number, length: number, width: number): History {
  const free = Array.from({ length: width }, () => random() * 10);
  const planned = Array.from({ length }, (_, i) => {
    const client = free.indexOf(Math.min(...free));
    const call = free[client]!;
    const end = call + 1 + random() * 20;
    free[client] = end + random();
    const kind = random();
    const isAnswered = kind < 0.5 || random() < 0.9;
    const late = random() < 0.5 ? Infinity : call + random() * 200;
    return { call, end, effect: isAnswered ? call + random() * (end - call) : late, isAnswered, kind, value: `v${i}` };
  });
  let held: RegisterValue = null;
  return planned.toSorted((a, b) => a.effect - b.effect).map(({ call, end, effect, isAnswered, kind, value }) => {
    if (kind < 0.4) return read(call, end, held);
    if (kind < 0.5) return compareAndSet(call, end, "never written", value, "not_chosen");
    const before = held;
    if (effect < Infinity) held = value;
    const result = isAnswered ? "chosen" : "unknown";
    return kind < 0.75 ? write(call, end, value, result) : compareAndSet(call, end, before, value, result);
  });
}
