// Converts exceptions from a state machine into refusal reasons and log messages.
import { markOf, type Refusal, REFUSALS } from "./refusals.ts";

/** Built-in error types. Their messages vary between engines, so they must stay out of the replicated state. */
const BUILT_IN = [AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];
const BUILT_IN_PROTOTYPES: readonly unknown[] = BUILT_IN.map(({ prototype }) => prototype);

/** The longest reason, in UTF-16 units. */
const MAX_REASON = 300;

/** Returns the reason why a command was refused. It enters the chain, so it must be the same on every node. */
export function refusalOf(error: unknown): Refusal {
  if (isBuiltIn(error)) return REFUSALS.machineFailed(error.name);
  const { code, data } = markOf(error);
  return { code, text: reasonOf(error), ...(data && { data }) };
}

function reasonOf(error: unknown): string {
  const reason = error instanceof Error ? error.message : error;
  if (typeof reason !== "string" || reason === "") return REFUSALS.noReason().text;
  return reason.length <= MAX_REASON ? reason.toWellFormed() : `${reason.slice(0, MAX_REASON).toWellFormed()}...`;
}

/** Describes an error in full. The text may differ between nodes. */
export function describeThrown(error: unknown): string {
  return describeBuiltInError(error) ?? refusalOf(error).text;
}

/** Returns the message and innermost source position of a built-in error; `null` for a deliberate refusal. */
export function describeBuiltInError(error: unknown): string | null {
  if (!isBuiltIn(error)) return null;
  // Built-in functions such as JSON.parse have frames without a position.
  const place = error.stack?.split("\n").find((line) => /^\s*at (?!.*\b(ext|node):).*:\d+:\d+/.test(line))?.trim();
  return `${error.name}: ${error.message}${place === undefined ? "" : ` ${place}`}`;
}

function isBuiltIn(error: unknown): error is Error {
  if (typeof error !== "object" || error === null) return false;
  // DOMException is not part of the language.
  return BUILT_IN_PROTOTYPES.includes(Object.getPrototypeOf(error)) ||
    Object.prototype.toString.call(error) === "[object DOMException]";
}
