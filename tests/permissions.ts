// Registers tests that cannot run everywhere. A skipped test says in its name what it needs.
import { DEFAULT_PART } from "./parts.ts";

/** False under a plain `deno test`, which then runs only the tests that use no sockets, files or processes. */
export const hasPermissions: boolean = (["net", "read", "write", "run", "env"] as const)
  .every((name) => Deno.permissions.querySync({ name }).state === "granted");

export const isLongSuite: boolean = hasPermissions && Deno.env.get("PAXOS_LONG") === "1";

/** Appended to the names of long tests, so that the long suite can select them with `--filter`. */
export const LONG_TAG = "[long]";
export const REPETITION_TAG = "[repetition]";

/** The part of the long suite that the runner was asked for. */
const part = hasPermissions ? Deno.env.get("TEST_PART") : undefined;

/** Something that the host must provide. `isMet` is called only with permissions. */
export interface Requirement {
  readonly name: string;
  isMet(): boolean;
}

export interface TestOptions extends Pick<Deno.TestDefinition, "sanitizeOps" | "sanitizeResources"> {
  /** A string is the name of a program on the PATH. */
  readonly needs?: readonly (string | Requirement)[];
}

type TestBody = Deno.TestDefinition["fn"];

/** A requirement that is met if the command succeeds in the repository root. */
export function succeeds(name: string, command: string, ...args: string[]): Requirement {
  const isMet = () => {
    try {
      return new Deno.Command(command, { args, cwd: new URL("../", import.meta.url) }).outputSync().success;
    } catch {
      return false;
    }
  };
  let result: boolean | undefined;
  return { name, isMet: () => result ??= isMet() };
}

function onPath(name: string): Requirement {
  const isProgram = (path: string) => {
    try {
      const { isFile, mode } = Deno.statSync(path);
      return isFile && ((mode ?? 0) & 0o111) !== 0;
    } catch {
      return false;
    }
  };
  const folders = name.includes("/") ? [""] : (Deno.env.get("PATH") ?? "").split(":").map((folder) => `${folder}/`);
  return { name, isMet: () => folders.some((folder) => isProgram(folder + name)) };
}

/** Not met in a source archive, even one that was unpacked inside another repository. */
export const GIT_CHECKOUT: Requirement = succeeds("a Git checkout", "git", "--git-dir=.git", "rev-parse", "HEAD");

/** Runs a command on a pseudo-terminal. The `script` of macOS takes other arguments. */
export const SCRIPT: Requirement = succeeds("script of util-linux", "script", "--version");

/** Registers a test that uses sockets, files or processes. In tests/long it is a long test. */
export function systemTest(name: string, fn: TestBody, options: TestOptions = {}): void {
  register(name, fn, options, Deno.mainModule.startsWith(import.meta.resolve("./long/")));
}

/** Registers a test of the long suite. Call it from the test file itself, where the runner looks for this name. */
export function longTest(name: string, fn: TestBody, options: TestOptions = {}): void {
  register(name, fn, options, true);
}

/**
 * Registers a long test that repeats other work with more seeds or data, in another mode or order, or for another
 * release. It runs in the soak instead of .ci/run. Call it from the test file itself, too.
 */
export function repeatedTest(name: string, fn: TestBody, options: TestOptions = {}): void {
  if (part !== DEFAULT_PART) register(`${name} ${REPETITION_TAG}`, fn, options, true);
}

/** Returns its first argument in the short suite, and its second in the long one. */
export type Scale = <T>(short: T, long: T) => T;

/** Registers a test without I/O in both suites. It uses `scale` to choose how many seeds or cases it runs. */
export function scaledTest(name: string, fn: (scale: Scale) => void | Promise<void>): void {
  Deno.test(name, () => fn((short) => short));
  repeatedTest(name, () => fn((_, long) => long));
}

/** Like `scaledTest`, but the larger size is an ordinary long test, which .ci/run checks too. */
export function sampledTest(name: string, fn: (scale: Scale) => void | Promise<void>): void {
  Deno.test(name, () => fn((short) => short));
  longTest(name, () => fn((_, long) => long));
}

function register(name: string, fn: TestBody, { needs = [], ...options }: TestOptions, isLong: boolean): void {
  const missing = missingFor(needs, isLong);
  if (isLong) name += ` ${LONG_TAG}`;
  if (missing.length > 0) name += ` (needs ${missing.join(", ")})`;
  Deno.test({ ...options, name, fn, ignore: missing.length > 0 });
}

function missingFor(needs: readonly (string | Requirement)[], isLong: boolean): string[] {
  if (!hasPermissions) return isLong ? ["-A", "PAXOS_LONG=1"] : ["-A"];
  if (isLong && Deno.env.get("PAXOS_LONG") !== "1") return ["PAXOS_LONG=1"];
  return needs
    .map((need) => typeof need === "string" ? onPath(need) : need)
    .filter((need) => !need.isMet())
    .map(({ name }) => name);
}
