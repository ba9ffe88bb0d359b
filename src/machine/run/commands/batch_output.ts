import { MAX_BATCH_BYTES, MAX_GROWN_ENTRY_BYTES } from "../../../store/limits.ts";
import type { BatchCall, BatchResult, Output, Write } from "../../../store/operations.ts";
import { valueBytes } from "../../../store/sizes.ts";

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
    const writes: Write[] = [];
    const partEnds: number[] = [];
    for (const [output] of this.#outputs) {
      for (const write of output.writes) writes.push(write);
      partEnds.push(writes.length);
    }
    return { writes, partEnds, result: `[${this.#outputs.map(([, result]) => result).join()}]` };
  }
}

function resultOf({ result, failure }: Output): BatchResult {
  if (failure === undefined) return result ?? null;
  const { code, text, data } = failure;
  return data === undefined ? [code, text] : [code, text, data];
}
