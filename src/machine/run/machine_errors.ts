// Converts exceptions from a state machine into refusal reasons and log messages.
import { attempt, explain } from "../../common/error_text.ts";
import { isMarked, markOf, type Refusal, REFUSALS } from "../../store/refusals.ts";

/** Built-in error types. Their messages vary between engines, so they must stay out of the replicated state. */
const BUILT_IN = [AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];
const BUILT_IN_PROTOTYPES: readonly unknown[] = BUILT_IN.map(({ prototype }) => prototype);

/** A stack frame in a module of Deno or Node.js, or in the script that enforces the time limit. */
const RUNTIME_FRAME = /[ (](ext:|node:|evalmachine\.)\S+$/;
/** What precedes and follows the library's folder in a stack frame of `refusals.ts`, or of a bundle. */
const AROUND_LIBRARY_FOLDER = /^\s+at (\S+ \()?|(store[\\/])?[^\\/]+$/g;

/** The codes of system calls, zlib and Brotli. Applications use such codes too, but without a negative `errno`. */
const SYSTEM_CODE = /^(E[A-Z0-9]+|Z_\w+|ERR__\w+)$/;
/** Codes that only Node.js uses. A general one, such as `ERR_INVALID_STATE`, may be an application's. */
const MODULE_CODE = /^(ERR_(CRYPTO|FS|OSSL|SQLITE|ZLIB)_\w+|ZSTD_error_\w+|ERR_UNHANDLED_ERROR|MODULE_NOT_FOUND)$/;
/** Deno gives these no `errno`. A general one, such as `EINVAL`, may be an application's. */
const FILE_CODE = /^E(NAMETOOLONG|LOOP|MFILE|NFILE|NOTEMPTY|ROFS|XDEV|TXTBSY)$/;
/** The name and code of Deno's errors. If an application throws one of `Deno.errors`, that has no code. */
const DENO_ERROR =
  /^(NotCapable|BadResource|NotFound ENOENT|AlreadyExists EEXIST|(PermissionDenied|(Is|Not)ADirectory) E[A-Z]+)$/;

/** The longest reason, in UTF-16 units. */
const MAX_REASON = 300;
/** The longest message in the description of a bug. */
const MAX_DESCRIPTION = 2000;

/** Returns why a call was refused. */
export function refusalOf(error: unknown): Refusal {
  if (isBuiltIn(error)) return REFUSALS.machineFailed(error.name);
  if (isFromRuntime(error)) {
    // Deno and Node.js have different names for their own types.
    return REFUSALS.machineFailed(BUILT_IN.some(({ name }) => name === error.name) ? error.name : "runtime error");
  }
  const { code, data } = markOf(error);
  return { code, text: reasonOf(error), ...(data && { data }) };
}

function reasonOf(error: unknown): string {
  // Under Jest, node:assert throws from another realm.
  const isForeignAssertion = !(error instanceof Object) && Object(error).code === "ERR_ASSERTION";
  const reason = error instanceof Error || isForeignAssertion ? (error as Error).message : error;
  if (typeof reason !== "string" || reason === "") return REFUSALS.noReason().text;
  return reason.length <= MAX_REASON ? reason.toWellFormed() : `${reason.slice(0, MAX_REASON).toWellFormed()}...`;
}

/** Describes an error in full. The text may differ between nodes. */
export function describeThrown(error: unknown): string {
  return describeBuiltInError(error) ?? (explain(error, MAX_REASON) || REFUSALS.noReason().text);
}

/** Describes an error by its type and position, because its message can quote a value. */
export function describeWithoutValues(error: unknown): string {
  if (!(error instanceof Error) && !isBuiltIn(error) && !isFromRuntime(error)) return `a thrown ${typeof error}`;
  const { redactedText } = markOf(error);
  const frames = framesOf(error);
  if (redactedText === undefined) return withPlace(`${error.name}: ...`, frames);
  // The library has created this error, so the first frame shows its folder, and the mistake is outside of that.
  const library = frames[0]?.replace(AROUND_LIBRARY_FOLDER, "") ?? "";
  return withPlace(redactedText, frames.filter((frame) => !frame.includes(library)));
}

/**
 * Returns the message and innermost source position of an error of the language or runtime; `null` for a deliberate
 * refusal.
 */
export function describeBuiltInError(error: unknown): string | null {
  if (!isBuiltIn(error) && !isFromRuntime(error)) return null;
  return withPlace(`${error.name}: ${explain(error, MAX_DESCRIPTION)}`, framesOf(error));
}

function withPlace(text: string, frames: readonly string[]): string {
  const place = frames.find((frame) => !RUNTIME_FRAME.test(frame));
  return place === undefined ? text : `${text} ${place.trim()}`;
}

/** Returns the text of a refusal with the message of a built-in error, or `null` for any other value. */
export function revealingText(error: unknown): string | null {
  const description = describeBuiltInError(error);
  return description && REFUSALS.machineFailed(description).text;
}

function isBuiltIn(error: unknown): error is Error {
  if (typeof error !== "object" || error === null) return false;
  // DOMException is not part of the language.
  return BUILT_IN_PROTOTYPES.includes(Object.getPrototypeOf(error)) ||
    Object.prototype.toString.call(error) === "[object DOMException]";
}

/** An error of the runtime that has only a message looks like an application's, and counts as one. */
function isFromRuntime(error: unknown): error is Error {
  // `instanceof` would miss the errors of another realm, as under Jest.
  if (Object.prototype.toString.call(error) !== "[object Error]" || isMarked(error)) return false;
  const { code, constructor, errno, name } = Object(error);
  // A check with node:assert is as deliberate as a `throw`.
  if (code === "ERR_ASSERTION") return false;
  const hasNativeType = typeof constructor === "function" && constructor.name !== "Error" &&
    Function.prototype.toString.call(constructor).endsWith("{ [native code] }");
  if (hasNativeType) return true;
  if (typeof code !== "string") return DENO_ERROR.test(name);
  return (errno < 0 && SYSTEM_CODE.test(code)) || MODULE_CODE.test(code) || FILE_CODE.test(code) ||
    DENO_ERROR.test(`${name} ${code}`);
}

/** Returns the stack frames that have a position, which built-in functions such as `JSON.parse` lack. */
function framesOf(error: Error): string[] {
  // The first use of `stack` calls the application's `Error.prepareStackTrace`.
  const [stack, message] = attempt(() => [error.stack, error.message]) ?? [];
  if (typeof stack !== "string" || typeof message !== "string") return [];
  // The message may quote another stack, or a caller's text that looks like one.
  const lines = stack.replace(message, "").split("\n").slice(1);
  return lines.filter((line) => /^\s+at .*:\d+:\d+\)?$/.test(line));
}
