import { relative } from "node:path";
import { clearInterval, setInterval } from "node:timers";
import { fileURLToPath, pathToFileURL } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { linesOf } from "../../src/cli/shared/child.ts";
import { type Failure, failuresIn } from "./failures.ts";

export interface Timing {
  readonly file: string;
  readonly test: string;
  /** Elapsed time. From one second on, Deno reports only whole seconds. */
  readonly ms: number;
}

export interface RunOptions {
  /** Receives failures and warnings, and what the tests have printed if one fails or hangs. */
  readonly print?: (line: string) => void;
  /** Called for each test that has passed or failed, but not for its steps. */
  readonly onResult?: (timing: Timing) => void;
  /** How long the process may go without a result before it is reported. */
  readonly silenceMs?: number;
}

export interface TestReport {
  readonly passed: number;
  readonly failed: number;
  readonly ignored: number;
  /** What each skipped test needs. */
  readonly needs: readonly string[];
  /** The file of each long test that was skipped. */
  readonly skippedLongIn: readonly string[];
  readonly failures: readonly Failure[];
  /** The runner's error report and stderr. */
  readonly errors: string;
}

const BATCH = import.meta.resolve("./batch.ts");
const BATCH_NAME = /\.[\w./-]*\/batch\.ts/;
const FILE_MARKER = / => file (file:\S+) \.\.\. (\w+)/;
const RESULT =
  /^\S+ => (.*) \.\.\. (ok|FAILED|ignored|cancelled)(?: \(due to [^)]*\))? \((?:(\d+)ms|(?:(\d+)m)?(\d+)s|\S+)\)$/;

/** Runs the files in one child process. A crash counts as a failed test. */
export async function runTests(
  paths: readonly string[],
  flags: readonly string[],
  { print = console.log, onResult, silenceMs = 60_000 }: RunOptions = {},
): Promise<TestReport> {
  const targets = paths.length === 1 ? paths : [BATCH, "--", ...paths.map((path) => pathToFileURL(path).href)];
  const child = new Deno.Command(Deno.execPath(), {
    args: ["test", "--parallel", ...flags, ...targets],
    // With a single job, the runner omits the file name from each line.
    env: { DENO_JOBS: "2" },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const stderr = new Response(child.stderr).text();
  const tests: string[] = [];
  const ending: string[] = [];
  let file = paths[0]!;
  let markers = 0;
  let lastTest: string | null = null;
  /** What the running test has printed. */
  const output: string[] = [];
  const printWithOutput = (line: string) => print([...output.splice(0), line].join("\n"));
  const place = () => `${file}, ${lastTest === null ? "before its first result" : `after "${lastTest}"`}`;
  // Deno names a test only when it ends, and its own warning needs an event loop that still turns.
  const watchdog = setInterval(() => printWithOutput(`Process ${child.pid} is still in ${place()}`), silenceMs);

  function readTestLine(line: string): void {
    tests.push(line);
    const [, test, outcome, ms = 0, minutes = 0, seconds = 0] = RESULT.exec(line) ?? [];
    if (line.startsWith("Uncaught error from")) return printWithOutput(line);
    if (test === undefined) return void output.push(line);
    if (outcome === "cancelled") return;
    watchdog.refresh();
    lastTest = test;
    if (outcome === "FAILED") printWithOutput(line);
    const isStep = test.includes(" ... ");
    if (isStep || outcome === "ignored") return;
    output.length = 0;
    onResult?.({ file, test, ms: Number(ms) + 1000 * Number(seconds) + 60_000 * Number(minutes) });
  }

  for await (const styled of linesOf(child.stdout)) {
    const line = stripVTControlCharacters(styled);
    const marker = FILE_MARKER.exec(line);
    if (ending.length > 0 || /^( ERRORS $|(ok|FAILED) \| )/.test(line)) ending.push(line);
    else if (marker?.[2] === "ignored") {
      file = relative(".", fileURLToPath(marker[1]!));
      lastTest = null;
      markers++;
    } else if (marker === null && line !== "") readTestLine(line.replace(BATCH_NAME, `./${file}`));
  }
  const { success, code, signal } = await child.status;
  clearInterval(watchdog);
  const warnings = await stderr;
  if (success && warnings !== "") print(warnings.trimEnd());
  const summary = ending.findLast((line) => /^(ok|FAILED) \| /.test(line)) ?? "";
  const count = (what: string) => Number(new RegExp(`(\\d+) ${what}`).exec(summary)?.[1] ?? 0);
  const failures = failuresIn(tests.join("\n"));
  const hasCrashed = !success && summary === "";
  if (hasCrashed || (!success && failures.length === 0)) failures.push({ file, test: null });
  if (hasCrashed) ending.push(`The process ended with ${signal ?? `code ${code}`} in ${place()}`);
  if (hasCrashed && paths.length > Math.max(markers, 1)) {
    ending.push(`Files that did not run: ${paths.length - markers}`);
  }
  if (!success && output.length > 0) printWithOutput(`The error came in ${place()}`);
  return {
    passed: count("passed"),
    failed: Math.max(count("failed"), Number(!success)),
    ignored: Math.max(0, count("ignored") - markers),
    needs: tests.flatMap((line) => /\(needs (.*)\) \.\.\. ignored/.exec(line)?.[1] ?? []),
    skippedLongIn: tests.flatMap((line) => /^\.\/(\S+) => .*\(needs PAXOS_LONG=1\)/.exec(line)?.[1] ?? []),
    failures,
    errors: [...ending.filter((line) => line !== summary), warnings].join("\n"),
  };
}
