import type { BatchResult, Output, Update, Write } from "../../../store/entry.ts";
import { MAX_BATCH_BYTES, MAX_GROWN_ENTRY_BYTES } from "../../../store/limits.ts";
import { outputBytes, valueBytes } from "../../../store/sizes.ts";

/** The refusals that no other node or later attempt would change. */
const FINAL_CODES: readonly unknown[] = ["machine", "machine_failed", "argument", "key_reused", "key_answered"];

/**
 * Folds the outputs of a batch's commands into one, so that replicas apply a single transaction. A batch is only a
 * shortcut: it ends before any command with an unusual output, and the client sends the rest alone (C20 in safety.md).
 */
export class BatchOutput {
  readonly #outputs: Output[] = [];
  #resultBytes = 0;
  #bytes = 0;

  constructor(readonly update: Update) {}

  get size(): number {
    return this.#outputs.length;
  }

  /** Returns whether the output is now part of the batch. The time limit may interrupt this at any point. */
  add(output: Output): boolean {
    if (output.refusal !== undefined && !FINAL_CODES.includes(output.code)) return false;
    this.#resultBytes += valueBytes(JSON.stringify(resultOf(output)));
    this.#bytes += outputBytes(output);
    if (this.#resultBytes > MAX_BATCH_BYTES || this.#bytes > MAX_GROWN_ENTRY_BYTES) return false;
    this.#outputs.push(output);
    return true;
  }

  fold(): Output {
    const writes = new Map<string, Write>();
    for (const output of this.#outputs) for (const write of output.writes ?? []) writes.set(write[0], write);
    return { writes: [...writes.values()], result: JSON.stringify(this.#outputs.map(resultOf)) };
  }
}

function resultOf({ result, refusal, code, data }: Output): BatchResult {
  if (refusal === undefined) return result ?? null;
  return data === undefined ? [code!, refusal] : [code!, refusal, data];
}
