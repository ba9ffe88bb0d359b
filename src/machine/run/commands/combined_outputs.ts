// Combines the outputs of several calls into one, so that replicas apply a single commit.
import { MAX_BATCH_BYTES, MAX_GROWN_ENTRY_BYTES } from "../../../store/limits.ts";
import { TIMER_PREFIX } from "../../machine_keys.ts";
import type { BatchCall, BatchResult, DueTimer, Output, Write } from "../../../store/operations.ts";
import { outputBytes, valueBytes } from "../../../store/sizes.ts";
import { isResultKey } from "../../actions/rows.ts";
import { actionOfResult, resultKey } from "../../timers/timer_rows.ts";
import { callOf } from "../call.ts";

/** The refusals that no other node or later attempt would change. */
const FINAL_CODES: readonly unknown[] = ["machine", "machine_failed", "argument", "key_reused", "key_answered"];

/**
 * The output of a batch. A batch is only a shortcut: it ends before any command with an unusual output, and the client
 * sends the rest alone (C20 in safety.md).
 */
export class BatchOutput {
  /** Each with its item of the batch's result, as JSON. */
  readonly #outputs: (readonly [Output, result: string])[] = [];
  #resultBytes = 0;
  #bytes = 0;

  constructor(readonly call: BatchCall) {}

  get size(): number {
    return this.#outputs.length;
  }

  /** Returns whether the output is now part of the batch. The time limit may interrupt this at any point. */
  add(output: Output, bytes: number): boolean {
    if (output.failure !== undefined && !FINAL_CODES.includes(output.failure.code)) return false;
    const result = JSON.stringify(resultOf(output));
    this.#resultBytes += valueBytes(result);
    this.#bytes += bytes;
    if (this.#resultBytes > MAX_BATCH_BYTES || this.#bytes > MAX_GROWN_ENTRY_BYTES) return false;
    this.#outputs.push([output, result]);
    return true;
  }

  combine(): Output {
    const writes = new Map<string, Write>();
    for (const [output] of this.#outputs) for (const write of output.writes) writes.set(write[0], write);
    return { writes: [...writes.values()], result: `[${this.#outputs.map(([, result]) => result).join()}]` };
  }
}

function resultOf({ result, failure }: Output): BatchResult {
  if (failure === undefined) return result ?? null;
  const { code, text, data } = failure;
  return data === undefined ? [code, text] : [code, text, data];
}

/** A timer that has run and succeeded. */
export type RanTimer = readonly [DueTimer, Output];

/**
 * A worker's report stores each result as a timer. If the proposer runs those timers right after the report, it folds
 * their outputs into the report's. The timers' rows are then never stored.
 */
export function fold(report: Output, timers: readonly RanTimer[]): Output {
  const writes = new Map<string, Write>();
  for (const write of report.writes) writes.set(write[0], write);
  for (const [, output] of timers) {
    for (const write of output.writes) {
      const [key, value] = write;
      const wasJustAdded = value === null && isResultKey(key) && typeof writes.get(key)?.[1] === "string";
      if (wasJustAdded) writes.delete(key);
      else writes.set(key, write);
    }
  }
  return { ...report, writes: [...writes.values()], folded: timers.map(([timer]) => callOf(timer).name) };
}

/**
 * Returns at most how many bytes a result's output adds to its report's. Adding and deleting the result's two rows
 * cancel out, and those four writes take at least its call and four times its key.
 */
export function growthBy([{ key, text }, output]: RanTimer): number {
  return outputBytes(output) - text.length - 4 * key.length;
}

/**
 * Returns the timer's key, without its time if it is a result. Each proposer of a report gives the result another time,
 * and one endless result would otherwise count as several, which suspends its command.
 */
export function timelessKey(key: string): string {
  const action = actionOfResult(key.slice(TIMER_PREFIX.length));
  return action === null ? key : resultKey(0, action);
}
