// Converts exceptions from a state machine into refusal reasons and log messages.
import { isMarked, markOf, type Refusal, REFUSALS } from "./refusals.ts";
import { NEWEST_VERSION, type Rules, rulesOf } from "./rules.ts";

/** Built-in error types. Their messages vary between engines, so they must stay out of the replicated state. */
const BUILT_IN = [AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];
const BUILT_IN_PROTOTYPES: readonly unknown[] = BUILT_IN.map(({ prototype }) => prototype);

/** A stack frame in a module of Deno or Node.js. */
const RUNTIME_FRAME = /[ (](ext|node):\S+$/;

/** The longest reason, in UTF-16 units. */
const MAX_REASON = 300;

/** Returns why a call was refused. Pass the cluster's rules if that enters the chain, so that all nodes agree. */
export function refusalOf(error: unknown, rules: Rules = rulesOf(NEWEST_VERSION)): Refusal {
  if (isBuiltIn(error)) return REFUSALS.machineFailed(error.name);
  if (rules.detectsRuntimeErrors && isFromRuntime(error)) {
    // Deno and Node.js have different names for their own types.
    return REFUSALS.machineFailed(BUILT_IN.some(({ name }) => name === error.name) ? error.name : "runtime error");
  }
  const { code, data } = markOf(error);
  return { code, text: reasonOf(error), ...(data && { data }) };
}

function reasonOf(error: unknown): string {
  // Under Jest, node:assert throws from another realm. Other such errors keep the reason that every release gives them.
  const isForeignAssertion = !(error instanceof Object) && Object(error).code === "ERR_ASSERTION";
  const reason = error instanceof Error || isForeignAssertion ? (error as Error).message : error;
  if (typeof reason !== "string" || reason === "") return REFUSALS.noReason().text;
  return reason.length <= MAX_REASON ? reason.toWellFormed() : `${reason.slice(0, MAX_REASON).toWellFormed()}...`;
}

/** Describes an error in full. The text may differ between nodes. */
export function describeThrown(error: unknown): string {
  return describeBuiltInError(error) ?? refusalOf(error).text;
}

/**
 * Returns the message and innermost source position of an error of the language or runtime; `null` for a deliberate
 * refusal.
 */
export function describeBuiltInError(error: unknown): string | null {
  if (!isBuiltIn(error) && !isFromRuntime(error)) return null;
  const place = framesOf(error).find((frame) => !RUNTIME_FRAME.test(frame))?.trim();
  return `${error.name}: ${error.message}${place === undefined ? "" : ` ${place}`}`;
}

function isBuiltIn(error: unknown): error is Error {
  if (typeof error !== "object" || error === null) return false;
  // DOMException is not part of the language.
  return BUILT_IN_PROTOTYPES.includes(Object.getPrototypeOf(error)) ||
    Object.prototype.toString.call(error) === "[object DOMException]";
}

/** Many of these are a plain `Error`, and an application's own may have the same `code`, so only their origin tells. */
function isFromRuntime(error: unknown): error is Error {
  // `instanceof` would miss the errors of another realm, as under Jest.
  if (Object.prototype.toString.call(error) !== "[object Error]" || isMarked(error)) return false;
  const { code, constructor } = Object(error);
  // A check with node:assert is as deliberate as a `throw`.
  if (code === "ERR_ASSERTION") return false;
  const hasNativeType = typeof constructor === "function" && constructor.name !== "Error" &&
    Function.prototype.toString.call(constructor).endsWith("{ [native code] }");
  return hasNativeType || RUNTIME_FRAME.test(framesOf(error as Error)[0] ?? "");
}

/** Returns the stack frames that have a position, which built-in functions such as `JSON.parse` lack. */
function framesOf({ stack, message }: Error): string[] {
  if (typeof stack !== "string" || typeof message !== "string") return [];
  // The message may quote another stack, or a caller's text that looks like one.
  const lines = stack.replace(message, "").split("\n").slice(1);
  return lines.filter((line) => /^\s+at .*:\d+:\d+\)?$/.test(line));
}
