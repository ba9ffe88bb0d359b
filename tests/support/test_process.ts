import { relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { type Failure, failuresIn } from "./failures.ts";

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

/** Runs the files in one child process and prints one line per test. A crash counts as a failed test. */
export async function runTests(
  paths: readonly string[],
  flags: readonly string[],
  print = console.log,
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
  let rest = "";
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) {
      const plain = stripVTControlCharacters(line);
      const marker = FILE_MARKER.exec(plain);
      if (ending.length > 0 || /^( ERRORS $|(ok|FAILED) \| )/.test(plain)) ending.push(plain);
      else if (marker?.[2] === "ignored") [file, markers] = [relative(".", fileURLToPath(marker[1]!)), markers + 1];
      else if (marker === null && plain !== "") {
        tests.push(plain.replace(BATCH_NAME, `./${file}`));
        print(line.replace(BATCH_NAME, `./${file}`));
      }
    }
  }
  const { success } = await child.status;
  const warnings = await stderr;
  if (success && warnings !== "") print(warnings.trimEnd());
  const summary = ending.findLast((line) => /^(ok|FAILED) \| /.test(line)) ?? "";
  const count = (what: string) => Number(new RegExp(`(\\d+) ${what}`).exec(summary)?.[1] ?? 0);
  const failures = failuresIn(tests.join("\n"));
  if (!success && failures.length === 0) failures.push({ file, test: null });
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
