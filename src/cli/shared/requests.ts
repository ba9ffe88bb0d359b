// The parts that `propose`, `get` and the `kv` commands share.
import type { GetOutcome, ProposeOutcome } from "../../client/client.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { EXIT } from "./command.ts";
import { escapeLine } from "../../system/platform/escape.ts";
import { onStopSignal } from "./signals.ts";
import type { Terminal } from "./terminal.ts";

export const WRITE_EXIT = { chosen: EXIT.done, not_chosen: EXIT.no, unknown: EXIT.unknown } as const;

/** The file names that mean standard input. Deno would open /dev/stdin only with `--allow-all`. */
export const STANDARD_INPUT: readonly string[] = ["-", "/dev/stdin"];

type Unknown = Extract<ProposeOutcome, { outcome: "unknown" }>;

/** Awaits the outcome of a write. Returns `unknown` on a stop signal. */
export async function awaitWrite<T extends ProposeOutcome>(outcome: Promise<T>): Promise<T | Unknown> {
  const { promise, resolve } = Promise.withResolvers<Unknown>();
  const reason = "interrupted; the value may still be chosen";
  const removeListeners = onStopSignal(() => resolve({ outcome: "unknown", reason, node: null }));
  return await Promise.race([outcome, promise]).finally(removeListeners);
}

/**
 * Formats a failed read or write, such as `not chosen: REASON`. `Terminal` escapes direction marks where it writes to a
 * terminal.
 */
export function failureText(
  { outcome, reason, data }: Readonly<{ outcome: string; reason: string; data?: unknown }>,
): string {
  const details = data === undefined ? "" : `, data ${JSON.stringify(data)}`;
  return escapeLine(`${outcome.replace("_", " ")}: ${reason}${details}`, false);
}

/** Prints why a read failed, and returns the exit code. */
export function reportFailedRead(found: Exclude<GetOutcome, { outcome: "value" }>, terminal: Terminal): number {
  terminal.note(failureText(found));
  return found.outcome === "refused" ? EXIT.no : EXIT.unknown;
}

/** Reads all of standard input. `what` names its content, such as "a value". */
export async function readInput(terminal: Terminal, what: string, maxBytes: number): Promise<Uint8Array> {
  const bytes = await terminal.readInput(maxBytes);
  if (bytes === null) {
    const advice = what === "a value" ? "to set the empty value, write '' for VALUE" : `pipe ${what} into it`;
    throw new UsageError(`standard input is closed; ${advice}`);
  }
  if (bytes.length <= maxBytes) return bytes;
  throw new UsageError(`standard input exceeds the limit of ${maxBytes} bytes for ${what}`);
}
