// Errors that a user can fix. The command line prints only the message, and uses the exit code.
import { platform } from "./platform.ts";

/** An error that is printed without a stack trace. */
export class ReportedError extends Error {
  /** The name of the class. */
  override readonly name: string = this.constructor.name;
  /**
   * The exit code of the program: 1 for a definite failure, 2 for a problem with the arguments or the configuration.
   */
  readonly exitCode: number = 1;
}

/** The state of a node on disk is damaged, missing, in use, or cannot be written. */
export class StateError extends ReportedError {}

/** A socket cannot be opened. */
export class NetworkError extends ReportedError {}

/** The cluster configuration, or the environment that it comes from, cannot be used. */
export class ConfigurationError extends ReportedError {
  /** Configuration errors exit with code 2. */
  override readonly exitCode: number = 2;
}

/** The command-line arguments are invalid. */
export class UsageError extends ReportedError {
  /** Usage errors exit with code 2. */
  override readonly exitCode: number = 2;
}

/** What our own code needs to know about an error, so that it does not depend on the message. */
type Detail =
  /** `statement` is the message without its advice. `isMiscased` says that a node's name differs only in case. */
  | { readonly code: "unknown_node"; readonly statement: string; readonly isMiscased: boolean }
  /** An operation on the file or directory at `path` has failed. */
  | { readonly code: "file_operation"; readonly path: string };

const DETAIL = Symbol("detail");

/** Attaches a detail to an error of an exported class. Programs see the same class, name and JSON as without it. */
export function withDetail<E extends Error>(error: E, detail: Detail): E {
  return Object.defineProperty(error, DETAIL, { value: detail });
}

export function detailOf(error: unknown): Detail | undefined {
  return Object(error)[DETAIL];
}

/** The names of Deno's error classes for the codes that Node.js has instead. */
const NAMES_BY_CODE: Readonly<Record<string, string>> = {
  ENOENT: "NotFound",
  EADDRINUSE: "AddrInUse",
  EADDRNOTAVAIL: "AddrNotAvailable",
};

/**
 * Returns whether the error belongs to one of these Deno classes. It compares names, because other runtimes do not have
 * the classes.
 */
export function isNamed(error: unknown, ...names: readonly string[]): boolean {
  return names.includes(NAMES_BY_CODE[osCode(error) ?? ""] ?? Object(error).name);
}

/**
 * Returns the code of a system error, such as `ENOSPC`; `null` if there is none. Under Jest, it is no instance of
 * `Error`.
 */
export function osCode(error: unknown): string | null {
  const { code } = Object(error);
  return typeof code === "string" ? code : null;
}

/**
 * Returns the reason of a system error, without the call and the path that the runtime adds, or the full stop of
 * Windows.
 */
export function osReason(error: unknown): string {
  const code = osCode(error);
  const message = isError(error) ? error.message : String(error);
  if (code === null) return message;
  if (message.startsWith(`bind ${code} `)) return code;
  const ofNode = /^(?:\w+ )?E[A-Z]+: ([^,]+)/.exec(message)?.[1];
  return `${code}, ${ofNode ?? message.replace(/\.? \(os error \d+\).*$/s, "")}`;
}

/**
 * Recognizes ENFILE and EMFILE by number too, because Deno does not give every such error a code. Windows has
 * ERROR_TOO_MANY_OPEN_FILES and WSAEMFILE instead, and uses 23 and 24 for other errors.
 */
export function isOutOfDescriptors(error: unknown, os: string = platform.os): boolean {
  if (/^E[MN]FILE$/.test(osCode(error) ?? "")) return true;
  return (os === "windows" ? /\(os error (4|10024)\)/ : /\(os error 2[34]\)/).test(String(error));
}

/** Returns the result of a call; `null` if it throws. */
export function ignoreErrors<T>(run: () => T): T | null {
  try {
    return run();
  } catch {
    return null;
  }
}

/** Under Jest, the runtime's errors come from another realm, so `instanceof` misses them. */
function isError(error: unknown): error is Error {
  return error instanceof Error || Object.prototype.toString.call(error) === "[object Error]";
}

export function asError(error: unknown): Error {
  return isError(error) ? error : new Error(String(error), { cause: error });
}
