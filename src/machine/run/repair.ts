// The built-in command with which an operator replaces or deletes one item.
import { invalidArgument, RefusalError, REFUSALS } from "../../store/refusals.ts";
import type { Keys, Program } from "../program.ts";
import { callOf } from "./call.ts";
import type { Invocation } from "../../store/operations.ts";

export const REPAIR = ".repair";

export function isRepair(call: Invocation): boolean {
  return call.kind === "command" && callOf(call).name === REPAIR;
}

/** `expect` is the text that the item must have, or `null` if it must not exist. */
export function repair(keys: Keys, argument: unknown, _now: number, program: Program): { existed: boolean } {
  const { key, value, expect } = Object(argument);
  if (typeof key !== "string" || (typeof value !== "string" && value !== null)) {
    throw invalidArgument('give the "key" of an item, and its "value" as text, or null to delete it');
  }
  const stored = keys.get(key);
  // `program.repair` validates the key. It comes first, because the refusal below quotes the stored value, and must not
  // reveal a key that is no item.
  program.repair(keys, key, value);
  // If a migration has converted the item since it was read, the repair would store the old shape in the new version.
  if (value !== null && expect === undefined) {
    throw invalidArgument('give the item\'s present text as "expect", or null if it is new');
  }
  if (expect !== undefined && expect !== stored) throw new RefusalError(REFUSALS.otherValue(stored, expect));
  return { existed: stored !== null };
}
