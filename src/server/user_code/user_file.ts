// Loads a file that the user wrote, and reports its mistakes as `FILE:LINE: reason`.
import { pathToFileURL } from "node:url";
import { ConfigurationError, isNamed, osReason, ReportedError } from "../../system/platform/errors.ts";
import { bundleCommand, missingPackage, needsDownload, readLoadMessage } from "./load_messages.ts";
import { TIMERS, withStubbedGlobals, withStubbedTimers } from "./stubbed_globals.ts";
import { findInSources, formatPlace, hasOurFrame, type Place, sourceLine, userFrame } from "./user_sources.ts";

/** A mistake in a user's file. A second line of the message, if any, quotes the source. */
export class UserFileError extends ConfigurationError {
  constructor(message: string, options: ErrorOptions, override readonly exitCode: number = 2) {
    super(message, options);
  }
}

/** V8's default of 10 frames may end before the user's frame, if our code throws on the user's behalf. */
const STACK_FRAMES = 40;

/** Imports the file at `path`. Throws a `ConfigurationError` that names the file and line of any mistake. */
export async function importUserFile(path: string): Promise<Record<string, unknown>> {
  const engine = Error as { stackTraceLimit?: number };
  engine.stackTraceLimit = Math.max(engine.stackTraceLimit ?? 0, STACK_FRAMES);
  try {
    const { href } = pathToFileURL(path);
    const required = /\.c?js$/.test(path) ? (await import("./project_imports.ts")).requireIfCommonJs(href) : null;
    return required ?? await importWithPackages(href);
  } catch (error) {
    throw loadError(error, path);
  }
}

/** Leaves a file to Deno alone if possible. An unknown static import fails before any of the user's code has run. */
async function importWithPackages(url: string): Promise<Record<string, unknown>> {
  try {
    return await import(url);
  } catch (error) {
    if (missingPackage(messageOf(error)) === undefined || needsBundle(error)) throw error;
    return await (await import("./project_imports.ts")).importInProject(url);
  }
}

function needsBundle(error: unknown): boolean {
  return Deno.build.standalone && needsDownload(messageOf(error));
}

/** Converts a rejection of `import()`, from source or in the executable, to a plain error. */
export function loadError(error: unknown, path: string): UserFileError {
  const problem = problemWithFile(path);
  if (problem !== null) return new UserFileError(oneLine(`${path}: ${problem}`), { cause: error });
  const { reason, place, isCulprit } = readLoadMessage(reasonOf(error));
  const found = place ?? (isCulprit && findInSources(path, isCulprit)) ?? placeOf(error, path);
  return quotingError(needsBundle(error) ? `${reason} Run: ${bundleCommand(path)}` : reason, found, path, error);
}

/** Converts an error thrown by the user's code, or by our code called from it, to one that quotes the user's line. */
export function userFileError(error: unknown, path: string): UserFileError {
  return quotingError(readLoadMessage(reasonOf(error)).reason, placeOf(error, path), path, error);
}

/** Returns `FILE:LINE: message` for the innermost frame in the user's files, or `FILE: message` if there is none. */
export function describeUserError(error: unknown, path: string): string {
  return userFileError(error, path).message.split("\n")[0]!;
}

/** Returns a plain error if the user's code was involved in this one, and otherwise the error itself. */
export function blameUserFile(error: unknown, path: string, exitCode?: number): unknown {
  // Our own code throws nothing but instances of Error.
  const isUsers = placeOf(error, path) !== null || !(causesOf(error).at(-1) instanceof Error);
  if (error instanceof ReportedError || !isUsers) return error;
  return new UserFileError(userFileError(error, path).message, { cause: error }, exitCode);
}

/** Returns whether the stacks of the error and its causes show our code, and none of the user's. */
export function isOurFault(error: unknown, path: string): boolean {
  return !(error instanceof ReportedError) && placeOf(error, path) === null &&
    causesOf(error).some((cause) => cause instanceof Error && hasOurFrame(cause));
}

/** What `withoutRealTime` forbids besides timers. */
interface RealTimeOptions {
  /** Whether `Date.now()`, `new Date()`, `performance.now()`, `Math.random()` and the like throw too. */
  readonly clocksAndRandom?: boolean;
}

/** Calls `run`, which must be synchronous. Meanwhile `setTimeout` and the like throw an error that says what to use. */
export function withoutRealTime<T>(run: () => T, { clocksAndRandom = false }: RealTimeOptions = {}): T {
  const refuse = (what: string): never => {
    throw new Error(realTimeHint(what));
  };
  return withStubbedTimers(clocksAndRandom ? () => withStubbedGlobals(0, refuse, run) : run, refuse);
}

/** Says what a node must use instead of a global timer, clock or random source. */
export function realTimeHint(what: string): string {
  if (TIMERS.includes(what)) {
    return `${what} does not run in simulated time. Call this.out.setTimer(name, delayMs), and override timerFired(name).`;
  }
  return /random/i.test(what)
    ? `${what} makes a run impossible to repeat. Use this.env.random().`
    : `${what} reads the real clock, not the simulated one. Use this.env.now().`;
}

function quotingError(reason: string, place: Place | null, path: string, cause: unknown): UserFileError {
  const first = oneLine(`${place === null ? path : formatPlace(place, path)}: ${reason}`);
  const source = place === null ? "" : sourceLine(place);
  return new UserFileError(source === "" ? first : `${first}\n  ${place!.line} | ${source}`, { cause });
}

function problemWithFile(path: string): string | null {
  try {
    if (Deno.statSync(path).isDirectory) return "this is a directory. Name a TypeScript file.";
    Deno.openSync(path).close();
    return null;
  } catch (error) {
    return isNamed(error, "NotFound") ? "no such file. Check the path." : `cannot read the file: ${osReason(error)}`;
  }
}

/** Returns the error and its causes, outermost first. */
function causesOf(error: unknown): unknown[] {
  const chain = [error];
  while (error instanceof Error && error.cause !== undefined && !chain.includes(error.cause)) {
    chain.push(error = error.cause);
  }
  return chain;
}

function placeOf(error: unknown, path: string): Place | null {
  for (const cause of causesOf(error).reverse()) {
    const place = cause instanceof Error ? userFrame(cause, path) : null;
    if (place !== null) return place;
    // A thrown string has no stack, so search the user's files for a `throw` statement that contains it.
    if (typeof cause === "string" && cause !== "") {
      return findInSources(path, (line) => /\bthrow\b/.test(line) && line.includes(cause));
    }
  }
  return null;
}

/** Joins the messages of the error and its causes, without those that a wrapper repeats. */
function reasonOf(error: unknown): string {
  return causesOf(error).map(messageOf).reduce((text, next) =>
    text.includes(next) ? text : `${text.replace(/\.$/, "")}: ${next}`
  );
}

function messageOf(error: unknown): string {
  if (error instanceof Error) {
    const message = String(error.message) || `${error.name} without a message`;
    const overflows = /^Maximum call stack size exceeded|^stack overflow/.test(message);
    return overflows ? `${message}. Does a method call itself where it should call super?` : message;
  }
  if (typeof error === "string" && error !== "") return error;
  return `${Deno.inspect(error, { breakLength: Infinity, depth: 1 })} was thrown instead of an Error`;
}

function oneLine(text: string): string {
  return text.replace(/\s+/g, (space) => /[\r\n]/.test(space) ? " " : space).trim();
}
