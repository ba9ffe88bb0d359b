// The runner behind `deno task test` and `deno task test-long`:
//
//   run.ts [--long [--part NAME]] [PATH...]
//
// Tests run concurrently only in separate processes. With threads, a child that one test is spawning would briefly hold
// the sockets and locks of all the others, and a port that a test has just closed would still be in use.
import { quoted } from "../src/cli/shared/self.ts";
import { DEFAULT_PART, partOf, PARTS, REPETITIONS } from "./parts.ts";
import { LONG_TAG, REPETITION_TAG } from "./permissions.ts";
import { errorLinesOf, type Failure } from "./support/failures.ts";
import { LARGE_HEAP } from "./support/v8_flags.ts";
import { runTests, type TestReport, type Timing } from "./support/test_process.ts";

const IMPORT_MAP = "--import-map=src/npm_import_map.json";
/** Short tests end before costly optimization pays off. */
const SHORT_V8_FLAGS = `${LARGE_HEAP},--invocation-count-for-turbofan=30000`;
/** How the user starts Deno. Under npx there may be no `deno` on their PATH. */
const DENO = Deno.env.get("npm_command") === "exec" ? `npx -y deno@${Deno.version.deno}` : "deno";
/** The long suite starts with these files, so that it does not end with one of them running alone. */
const SLOWEST = [
  "tests/long/storms_test.ts",
  "tests/long/packages_test.ts",
  "tests/long/install_test.ts",
  "tests/long/release_test.ts",
  "tests/long/lab_page_test.ts",
  "tests/server/consul/vault_test.ts",
  "tests/server/consul/patroni_test.ts",
  "tests/long/documents_test.ts",
  "tests/long/standard_models_test.ts",
  "tests/learn/lab/page_test.ts",
  "tests/learn/exercises/goals_test.ts",
  "tests/sim/storms/storms_test.ts",
  "tests/sim/bugs/bugs_test.ts",
  "tests/operator/operator_test.ts",
  "tests/project/commands_test.ts",
  "tests/cli/elect/elect_test.ts",
  "tests/promises/promises_test.ts",
  "tests/promises/store_test.ts",
];
/**
 * The long suite runs these files last, one at a time. They fail if a node misses one of its own deadlines, such as the
 * 400 ms for which `/readyz` waits for the peers, so beside other files they would measure the host.
 */
const EXCLUSIVE = ["tests/server/consul/leaks_test.ts", "tests/network/high_latency_test.ts"];
const PROGRESS_MS = 30_000;

const isLong = Deno.args[0] === "--long";
const args = Deno.args.slice(Number(isLong));
const part = isLong && args[0] === "--part" ? args.splice(0, 2)[1] ?? "" : null;
if (part !== null && !PARTS.includes(part)) {
  console.error(`error: the long suite has no part "${part}". Use one of ${PARTS.join(", ")}.`);
  Deno.exit(2);
}
if (args.some((arg) => arg.startsWith("-"))) {
  console.error(`Usage: deno task test [PATH...]\n       deno task test-long [--part ${PARTS.join("|")}] [PATH...]`);
  Deno.exit(2);
}
const paths = args.map((path) => path.replace(/^\.\/|\/$/g, ""));
const files = testsIn("tests").sort()
  .filter((file) => paths.length === 0 || paths.some((path) => `${file}/`.startsWith(`${path}/`)))
  .filter((file) => part === null || isInPart(file, part))
  .filter((file) => isLong ? hasLongTests(file) : !isInLongFolder(file));
if (files.length === 0) {
  console.error(
    `error: no ${isLong ? "long" : "short"} tests in ${paths.join(", ")}. Give a path such as tests/node.`,
  );
  Deno.exit(2);
}
Deno.env.set("PAXOS_LONG", isLong ? "1" : "0");
Deno.env.set("TEST_PART", part ?? "");

// Download the packages once, instead of in several processes at the same time.
await new Deno.Command(Deno.execPath(), {
  args: ["cache", "--quiet", "--no-config", IMPORT_MAP, "main.ts", "tests/learn/lab/browser.ts"],
}).spawn().status;

const reports: TestReport[] = [];
const testTimes: Timing[] = [];
const fileTimes: { file: string; ms: number }[] = [];
const elapsedSeconds = () => Math.round(performance.now() / 1000);
console.log(`Running the tests in ${files.length === 1 ? files[0] : `${files.length} files`}`);
setInterval(() => console.log(`${testTimes.length} tests have run (${elapsedSeconds()}s)`), PROGRESS_MS);
// Many tests wait for timers and child processes, so one job per core would leave the cores idle.
const jobs = Math.ceil(1.5 * navigator.hardwareConcurrency);
const exclusive = files.filter((file) => isLong && EXCLUSIVE.includes(file));
const concurrent = files.filter((file) => !exclusive.includes(file));
const queue = (isLong ? slowestFirst(concurrent).map((file) => [file]) : batchesOf(concurrent, jobs)).values();
await Promise.all(Array.from({ length: jobs }, async () => {
  for (const batch of queue) await runBatch(batch);
}));
for (const file of exclusive) await runBatch([file]);

if (isLong && files.length > 1) printSlowest("files", fileTimes, ({ file }) => file);
printSlowest("tests", testTimes, ({ file, test }) => `${file}: ${test}`);
for (const { failed, errors } of reports) if (failed > 0) console.log(`\n${errors}`);
for (const { failures, errors } of reports) {
  for (const failure of failures) {
    console.log(`\nFailed: ${failure.test ?? failure.file}`);
    for (const line of [...errorLinesOf(failure, errors), commandFor(failure)]) console.log(`  ${line}`);
  }
}
console.log();
for (const [need, { length }] of Map.groupBy(reports.flatMap(({ needs }) => needs), (need) => need)) {
  if (need !== "PAXOS_LONG=1") console.log(`Skipped for lack of ${need}: ${length} ${length === 1 ? "test" : "tests"}`);
}
if (!isLong) console.log(`Skipped the long tests. To run them: ${DENO} task test-long`);
const missed = reports.flatMap(({ skippedLongIn }) => skippedLongIn).find((file) => !hasLongTests(file));
if (missed !== undefined) {
  console.error(`error: the long suite would miss the long tests in ${missed}. Extend hasLongTests in tests/run.ts.`);
  Deno.exit(1);
}
const sum = (what: "passed" | "failed" | "ignored") => reports.reduce((sum, report) => sum + report[what], 0);
const summary = `${sum("passed")} passed | ${sum("failed")} failed | ${sum("ignored")} ignored`;
console.log(`\n${sum("failed") === 0 ? "ok" : "FAILED"} | ${summary} (${elapsedSeconds()}s)`);
Deno.exit(sum("failed") === 0 ? 0 : 1);

async function runBatch(batch: string[]): Promise<void> {
  const longFilter = isLong && !batch.some(isInLongFolder) ? [`--filter=${LONG_TAG}`] : [];
  const filter = part === REPETITIONS ? [`--filter=${REPETITION_TAG}`] : longFilter;
  const startMs = performance.now();
  const flags = ["-A", "--no-check", IMPORT_MAP, ...filter, isLong ? LARGE_HEAP : SHORT_V8_FLAGS];
  reports.push(await runTests(batch, flags, { onResult: (timing) => testTimes.push(timing) }));
  fileTimes.push({ file: batch[0]!, ms: performance.now() - startMs });
}

function printSlowest<T extends { ms: number }>(what: string, times: readonly T[], nameOf: (time: T) => string): void {
  if (times.length > 0) console.log(`\nThe slowest ${what}:`);
  for (const time of times.toSorted((a, b) => b.ms - a.ms).slice(0, 10)) {
    const duration = time.ms < 1000 ? `${Math.round(time.ms)} ms` : `${Math.round(time.ms / 1000)} s`;
    console.log(`${duration.padStart(7)}  ${nameOf(time)}`);
  }
}

function testsIn(folder: string): string[] {
  return [...Deno.readDirSync(folder)].flatMap(({ name, isDirectory }) =>
    isDirectory ? testsIn(`${folder}/${name}`) : name.endsWith("_test.ts") ? [`${folder}/${name}`] : []
  );
}

function slowestFirst(files: readonly string[]): string[] {
  return [...new Set([...SLOWEST.filter((file) => files.includes(file)), ...files])];
}

/**
 * Files share a process, because loading and warming up the source takes longer than most files' short tests.
 * Neighbours stay together, because they run the same code.
 */
function batchesOf(files: readonly string[], count: number): string[][] {
  // Deno looks for snapshots next to the file that it was started with.
  const alone = files.filter((file) => /\bassertSnapshot\b/.test(Deno.readTextFileSync(file)));
  const shared = files.filter((file) => !alone.includes(file));
  return [
    ...Map.groupBy(shared, (_, index) => Math.floor(index * count / shared.length)).values(),
    ...alone.map((file) => [file]),
  ];
}

function isInPart(file: string, part: string): boolean {
  if (part !== REPETITIONS) return partOf(file) === part;
  return partOf(file) === DEFAULT_PART && /\b(repeated|scaled)Test\b/.test(Deno.readTextFileSync(file));
}

function isInLongFolder(file: string): boolean {
  return file.startsWith("tests/long/");
}

function hasLongTests(file: string): boolean {
  return isInLongFolder(file) ||
    /\b(long|repeated|sampled|scaled|browser|chromium)Test\b/.test(Deno.readTextFileSync(file));
}

/** Returns the command that reruns one failed test. */
function commandFor({ file, test }: Failure): string {
  const filter = test === null ? "" : `--filter ${quoted(test)} `;
  const seed = Deno.env.has("PAXOS_SEED") ? `PAXOS_SEED=${Deno.env.get("PAXOS_SEED")} ` : "";
  return `${seed}${isLong ? "PAXOS_LONG=1 " : ""}${DENO} test -A ${IMPORT_MAP} ${filter}${file}`;
}
