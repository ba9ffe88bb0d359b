// The starter files, and the answers that a learner makes of them.
import { basename, resolve } from "node:path";
import { within } from "../../system/platform/within.ts";
import { partOf, ROLE_FUNCTIONS } from "../../learn/exercises/answer.ts";
import { type Exercise, EXERCISES } from "../../learn/exercises/catalog.ts";
import type { PartName, Strategy } from "../../learn/exercises/parts.ts";
import { ConfigurationError, isNamed, osReason, UsageError } from "../../system/platform/errors.ts";
import { dirname, join } from "../../system/platform/paths.ts";
import { didYouMean } from "../../system/platform/spelling.ts";
import { VERSION } from "../../version.ts";
import { withProgramName } from "../shared/self.ts";
import { importUserFile, UserFileError, userFileError } from "../../server/user_code/user_file.ts";
import { findInSources, formatPlace } from "../../server/user_code/user_sources.ts";

/** Matches comments and strings. */
const NOT_CODE = /\/\/.*|\/\*[^]*?\*\/|(["'`]).*?\1/g;
/** A generous limit on loading an answer, which normally takes milliseconds. */
const LOAD_TIMEOUT_MS = 60_000;

const DEFAULT_DIRECTORY = "paxos-exercises";
export const DIRECTORY = {
  "dir DIR": `the folder of your answers (default: ${DEFAULT_DIRECTORY}, or the current one if it has answers)`,
} as const;
/** The folder for type definitions, which is created beside the answers. */
export const TYPES_DIRECTORY = ".paxos-types";

/** What starter files import. An installation from JSR has no import map. */
export const LIBRARY: string = import.meta.url.startsWith("file:") ? "@paxos/paxos" : `jsr:@paxos/paxos@${VERSION}`;

/** Returns the folder of the answers. `given` is the value of `--dir`. */
export function answerDirectory(given: string | undefined): string {
  if (given !== undefined) return given;
  const hasAnswers = EXERCISES.some((exercise) => exists(answerPath(".", exercise)));
  if (exists(DEFAULT_DIRECTORY)) return DEFAULT_DIRECTORY;
  return hasDefaultName(".") || exists(TYPES_DIRECTORY) || hasAnswers ? "." : DEFAULT_DIRECTORY;
}

function hasDefaultName(directory: string): boolean {
  return basename(resolve(directory)) === DEFAULT_DIRECTORY;
}

/**
 * Returns whether the folder is meant for the exercises, and has no other code that a configuration file could affect.
 */
export function isDedicated(directory: string): boolean {
  const ours = ["state", ...EXERCISES.map((exercise) => answerPath(".", exercise))];
  const isHarmless = ({ name }: Deno.DirEntry) => ours.includes(name) || /^\.|\.(md|txt|pdf)$/.test(name);
  return hasDefaultName(directory) || [...Deno.readDirSync(directory)].every(isHarmless);
}

/** Finds an exercise by its number or name. */
export function findExercise(text: string): Exercise {
  const found = EXERCISES.find(({ number, name }) => text === String(number) || text === name);
  if (found !== undefined) return found;
  const all = EXERCISES.map(({ number, name }) => `${number} (${name})`).join(", ");
  const words = [...EXERCISES.map(({ name }) => name), "all", "serve", "propose"];
  const advice = didYouMean(text, words) ?? `use ${all}, or one of all, serve and propose`;
  throw new UsageError(`there is no exercise ${JSON.stringify(text)}: ${advice}`);
}

export function answerPath(directory: string | undefined, { number, name }: Exercise): string {
  return join(answerDirectory(directory), `${number}_${name}.ts`);
}

/** Any error other than "not found" counts as existing, so that loading the file reports the problem. */
export function exists(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return true;
  } catch (error) {
    return !isNamed(error, "NotFound");
  }
}

/** Returns the starter file, with the goals at the end of its first comment. */
export async function starterOf({ number, goals }: Exercise): Promise<string> {
  const { loadExcerpts } = await import("../lab/page.ts");
  const { text } = (await loadExcerpts()).exercises![number - 1]!;
  const width = Math.max(...goals.map((goal) => goal.name.length));
  const list = goals.map((goal) => `//   ${goal.name.padEnd(width)}  ${goal.rule}\n`).join("");
  return withProgramName(text.replaceAll("\r\n", "\n").replace(/^\/\/ deno-lint-ignore-file.*\n/, ""))
    .replace(/^(?=import )/m, () => `//\n// Goals:\n${list}`)
    .replaceAll('from "@paxos/paxos', `from "${LIBRARY}`);
}

export function writeFile(path: string, text: string, options: Deno.WriteFileOptions = {}): void {
  try {
    Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.writeTextFileSync(path, text, options);
  } catch (error) {
    throw new ConfigurationError(`Cannot write ${path}: ${osReason(error)}. Name another folder with --dir.`);
  }
}

export interface Answer {
  readonly exercise: Exercise;
  readonly path: string;
  readonly part: Strategy;
}

/** Throws a `UserFileError` if the file has a mistake. */
export async function loadAnswer(exercise: Exercise, path: string): Promise<Answer> {
  const exports = await within(LOAD_TIMEOUT_MS, importUserFile(path));
  if (exports === undefined) {
    const reason = `it has not finished loading after ${LOAD_TIMEOUT_MS / 1000} s. Remove its top-level await.`;
    throw new UserFileError(`${path}: ${reason}`, {});
  }
  const code = exercise.name === "acceptor" ? ROLE_FUNCTIONS.map((name) => exports[name]) : [exports.default];
  refuseDeferredCode(code, path);
  try {
    return { exercise, path, part: partOf(exercise.name, exports) };
  } catch (error) {
    throw userFileError(error, path);
  }
}

/**
 * Throws if an answer uses `async` or `.then`. Such code would run after the simulation has ended, and so would its
 * errors.
 */
function refuseDeferredCode(functions: readonly unknown[], path: string): void {
  const isDeferred = (source: string) => /\basync\b\s*[\w#(*]|\.then\(/.test(source.replace(NOT_CODE, ""));
  if (!functions.some((one) => typeof one === "function" && isDeferred(String(one)))) return;
  const place = findInSources(path, isDeferred);
  const reason = "a node cannot wait for a promise. Remove async, and wait with this.out.setTimer(name, delayMs).";
  throw new UserFileError(`${place === null ? path : formatPlace(place, path)}: ${reason}`, {});
}

export async function loadAnswers(directory: string | undefined, among = EXERCISES): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const exercise of among) {
    const path = answerPath(directory, exercise);
    if (exists(path)) answers.push(await loadAnswer(exercise, path));
  }
  return answers;
}

export function partsOf(answers: readonly Answer[]): Partial<Record<PartName, Strategy>> {
  return Object.fromEntries(answers.map(({ exercise, part }) => [exercise.name, part]));
}
