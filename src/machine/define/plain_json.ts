// Encodes what the machine's code has produced, and fails the call if JSON would alter it.
import { findNonJson } from "../../common/json.ts";
import { machineFailure } from "../../store/refusals.ts";

/** Encodes an item. */
export function toJson(value: unknown): string {
  return JSON.stringify(checkedItem(value));
}

/** Returns the value, unless it cannot be an item. */
export function checkedItem(value: unknown): unknown {
  const part = value === undefined ? "undefined" : findNonJson(value);
  if (part !== null) throw machineFailure(`a collection cannot store ${part}: use only plain JSON`);
  return value;
}

/** Returns the value, unless JSON would alter it. `subject` begins the error's text. */
export function checkedJson<T>(subject: string, value: T, kind?: "value" | "answer"): T {
  const part = findNonJson(value, kind);
  if (part !== null) throw machineFailure(`${subject} contains ${part}: use only plain JSON`);
  return value;
}
