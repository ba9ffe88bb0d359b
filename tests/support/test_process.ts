import { stripVTControlCharacters } from "node:util";
import { type Failure, failuresIn } from "./failures.ts";

export interface TestReport {
  readonly passed: number;
  readonly failed: number;
  readonly ignored: number;
  readonly failures: readonly Failure[];
  /** What the runner says about the failures. */
  readonly errors: string;
}

/** Runs `deno test` in a process of its own, and prints the line of each test. A process that dies counts as a failed test. */
export async function runTests(
  paths: readonly string[],
  flags: readonly string[],
  print = console.log,
): Promise<TestReport> {
  const child = new Deno.Command(Deno.execPath(), {
    args: ["test", "--parallel", ...flags, ...paths],
    // With one job the runner would not say of which file a test is.
    env: { DENO_JOBS: "2" },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const complaints = new Response(child.stderr).text();
  const [tests, ending]: [string[], string[]] = [[], []];
  let rest = "";
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) {
      const plain = stripVTControlCharacters(line);
      if (ending.length > 0 || /^( ERRORS $|(ok|FAILED) \| )/.test(plain)) ending.push(plain);
      else if (plain !== "") {
        tests.push(plain);
        print(line);
      }
    }
  }
  const { success } = await child.status;
  const warnings = await complaints;
  if (success && warnings !== "") print(warnings.trimEnd());
  const sums = ending.findLast((line) => /^(ok|FAILED) \| /.test(line)) ?? "";
  const count = (what: string) => Number(new RegExp(`(\\d+) ${what}`).exec(sums)?.[1] ?? 0);
  const failures = failuresIn(tests.join("\n"));
  if (!success && failures.length === 0) failures.push({ file: paths.join(" "), test: null, isExample: false });
  return {
    passed: count("passed"),
    failed: Math.max(count("failed"), Number(!success)),
    ignored: count("ignored"),
    failures,
    errors: [...ending.filter((line) => line !== sums), warnings].join("\n"),
  };
}
