// Decides which of a learner's files to name when a node has thrown an error.
import { type Culprit, MalformedAnswer } from "../../learn/exercises/answer.ts";
import { Miscount } from "../../learn/exercises/counter.ts";
import type { Failure, Goal } from "../../learn/exercises/goal.ts";
import { UserFileError, userFileError } from "../../server/user_code/user_file.ts";
import { findInSources, formatPlace, userFrame } from "../../server/user_code/user_sources.ts";
import { asError, ignoreErrors } from "../../system/platform/errors.ts";
import type { Answer } from "./files.ts";

/** The first goal that an answer misses when it is graded alone. */
export interface MissedGoal extends Failure {
  readonly goal: Goal;
}

/**
 * Converts an error that a node threw to one that names a file. Among several answers, the stack trace proves nothing:
 * a correct answer may only have called `super`, or got bad data from another. A missed goal proves little more. So a
 * file is blamed outright only if it causes the same error alone.
 */
export function blame(
  error: unknown,
  answers: readonly Answer[],
  missOf: (answer: Answer) => MissedGoal | undefined,
): Error {
  if (answers.length === 1) return locate(error, answers[0]!);
  const suspect = suspectOf(error, answers);
  const misses: (MissedGoal & { readonly answer: Answer })[] = [];
  for (const answer of new Set([suspect ?? answers[0]!, ...answers])) {
    const miss = missOf(answer);
    if (miss === undefined) continue;
    const { thrown, violation } = miss.run;
    if (thrown !== null && asError(thrown.error).message === asError(error).message) {
      return locate(thrown.error, answer);
    }
    // A simulation reports a miscount as a violation.
    if (error instanceof Miscount && answer === suspect && violation !== null) return locate(error, answer);
    misses.push({ ...miss, answer });
  }
  const reason = suspect === undefined ? asError(error).message : locate(error, suspect).message;
  const likeliest = misses.find(({ run }) => run.thrown !== null) ?? misses[0];
  if (likeliest !== undefined) {
    return new UserFileError(
      `${likeliest.answer.path}: this answer misses the goal "${likeliest.goal.name}", and may be why a node stopped. ` +
        `Grade it alone, and fix that first. The error was: ${reason}`,
      { cause: error },
    );
  }
  return new UserFileError(
    "Each answer meets its goals alone, but a node with all of them stopped. Does one change what another relies on? " +
      `The error was: ${reason}`,
    { cause: error },
  );
}

function culpritOf(error: unknown): Culprit | undefined {
  if (error instanceof MalformedAnswer) return error.culprit;
  if (!(error instanceof Miscount)) return undefined;
  return { part: "counting", method: error.type === "promise" ? "receivePromise" : "receiveAccepted" };
}

/** Returns the answer whose result was refused, or else the one that is nearest to the throw. */
function suspectOf(error: unknown, answers: readonly Answer[]): Answer | undefined {
  const culprit = culpritOf(error);
  return answers.find(({ exercise, path }) => {
    if (culprit !== undefined) return exercise.name === culprit.part;
    const frame = error instanceof Error ? userFrame(error, path) : null;
    if (frame !== null) return findInSources(path, (_, file) => realPath(file) === realPath(frame.file)) !== null;
    // A thrown string has no stack trace.
    return typeof error === "string" && findInSources(path, (line) => line.includes(error)) !== null;
  });
}

/** A stack trace may show the target of a symbolic link. */
function realPath(file: string): string {
  return ignoreErrors(() => Deno.realPathSync(file)) ?? file;
}

/** Adds the line of this answer to the error, if it is known. */
function locate(error: unknown, { path }: Answer): Error {
  const method = culpritOf(error)?.method;
  // Look for the method's definition, not for a call such as `super.nextEntry()`.
  const place = method && findInSources(path, (line) => new RegExp(`(?<!\\.)\\b${method}\\b`).test(line));
  if (!place) return userFileError(error, path);
  return new UserFileError(`${formatPlace(place, path)}: ${(error as Error).message}`, { cause: error });
}
