// `deno task test` and `deno task test-long`: runs the tests, then names each failed one again, with the command that runs it alone.
//
// Each file gets its own process. While a thread starts a program, the child holds all sockets and locks of its parent. A test in another
// thread would then find a port in use that it has just closed.
import type { Failure } from "./support/failures.ts";
import { runTests, type TestReport } from "./support/test_process.ts";

const IMPORT_MAP = "--import-map=src/npm_import_map.json";
const LONG = "tests/long";

const isLong = Deno.args[0] === "long";
const files = testsIn("tests").filter((file) => file.startsWith(`${LONG}/`) === isLong).sort();
// Download the packages once, and not in several processes at a time.
await new Deno.Command(Deno.execPath(), {
  args: ["cache", "--quiet", "--no-config", IMPORT_MAP, "main.ts", "tests/assert.ts"],
}).spawn().status;

const waiting = files.map((file) => () => runTests([file], ["-A", "--no-check", IMPORT_MAP]));
if (!isLong) waiting.unshift(() => runTests(sources(), ["-A", "--doc", IMPORT_MAP]));
const reports: TestReport[] = [];
// Many short tests wait for processes, and long ones compute.
await Promise.all(Array.from({ length: (isLong ? 1 : 2) * navigator.hardwareConcurrency }, async () => {
  for (let run = waiting.shift(); run !== undefined; run = waiting.shift()) reports.push(await run());
}));

for (const { failed, errors } of reports) if (failed > 0) console.log(`\n${errors}`);
const sum = (what: "passed" | "failed" | "ignored") => reports.reduce((sum, report) => sum + report[what], 0);
const sums = `${sum("passed")} passed | ${sum("failed")} failed | ${sum("ignored")} ignored`;
console.log(`\n${sum("failed") === 0 ? "ok" : "FAILED"} | ${sums} (${Math.round(performance.now() / 1000)}s)`);
const failures = reports.flatMap(({ failures }) => failures);
if (failures.length > 0) console.log("\nFailed, each with the command that runs it alone:");
for (const failure of failures) console.log(`\n${failure.test ?? failure.file}\n  ${commandFor(failure)}`);
if (!isLong) {
  const left = [...Deno.readDirSync(LONG)].map(({ name }) => name.replace("_test.ts", "").replaceAll("_", " ")).sort();
  console.log(`\nLeft out, for they take minutes: ${left.join(", ")}. To run them: ${deno()} task test-long`);
}
Deno.exit(sum("failed") === 0 ? 0 : 1);

function testsIn(folder: string): string[] {
  return [...Deno.readDirSync(folder)].flatMap(({ name, isDirectory }) =>
    isDirectory ? testsIn(`${folder}/${name}`) : name.endsWith("_test.ts") ? [`${folder}/${name}`] : []
  );
}

/** Whatever may have examples. The programs of the documents run with the long tests, and the rest of their code is excerpts. */
function sources(): string[] {
  return [...Deno.readDirSync("src")].filter(({ name, isDirectory }) =>
    isDirectory ? name !== "docs" : name.endsWith(".ts")
  )
    .map(({ name }) => `src/${name}`);
}

function commandFor({ file, test, isExample }: Failure): string {
  const which = isExample ? "--doc " : test === null ? "" : `--filter '${test.replaceAll("'", `'\\''`)}' `;
  return `${deno()} test -A ${IMPORT_MAP} ${which}${file}`;
}

/** As the reader has started it: perhaps there is no Deno on the machine but the one that npx has brought. */
function deno(): string {
  return Deno.env.get("npm_command") === "exec" ? "npx -y deno" : "deno";
}
