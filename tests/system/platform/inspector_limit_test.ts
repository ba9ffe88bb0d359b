// The time limit on real Node.js, beside everything else that uses its inspector or interrupts its code.
import { execFileSync } from "node:child_process";
import { fromFileUrl } from "../../../src/system/platform/paths.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assertEquals } from "../../assert.ts";
import { longTest, repeatedTest } from "../../permissions.ts";
import { findNodeJs, NODE_JS } from "../../support/node_js.ts";

const PERMISSION = "--permission --allow-fs-read=* --no-warnings";
const INSPECT = "--inspect=127.0.0.1:0";

const pathOf = (relative: string): string => fromFileUrl(new URL(relative, import.meta.url));

/** Runs a scenario from a minified bundle. Returns what it has printed to standard error. */
async function pass(scenario: string, flags: string = ""): Promise<string> {
  using directory = temporaryDirectory("paxos-test-");
  const program = `${directory.path}/scenarios.mjs`;
  execFileSync(Deno.execPath(), [
    ...["bundle", "--quiet", "--minify", "--platform=browser", "--external=node:*", `--output=${program}`],
    ...[`--import-map=${pathOf("../../../src/npm_import_map.json")}`, pathOf("time_limit_scenarios.ts")],
  ]);
  const args = [...flags.split(" ").filter(Boolean), program, ...scenario.split(" ")];
  const output = await new Deno.Command(findNodeJs()!, { args, signal: AbortSignal.timeout(300_000) }).output();
  const [stdout, stderr] = [output.stdout, output.stderr].map((bytes) => new TextDecoder().decode(bytes));
  assertEquals([output.code, stdout], [0, "passed\n"], stderr);
  return stderr!;
}

const SCENARIOS = {
  endless: "ends every kind of endless code, and spares the task that has called it",
  "race 60": "never interrupts the caller of code that ends just at the limit",
  context: "keeps the AsyncLocalStorage, and runs no microtask early",
  outerTimeout: "forgets a run that the application's own timeout has ended",
  profiler: "needs no script beside the application's profiler and coverage",
  ownDebugger: "does not flood the application's debugger with scripts",
  evaluation: "sends no termination that would outlast another session's evaluation",
  fakeTimers: "works under fake timers",
  pause: "does not count a pause of the process",
  exit: "lets the process exit silently",
  worker: "works in a worker thread and the main thread at once",
};

for (const [scenario, behaviour] of Object.entries(SCENARIOS)) {
  longTest(`the time limit on Node.js ${behaviour}`, async () => {
    assertEquals(await pass(scenario), "");
  }, { needs: [NODE_JS] });
}

longTest("the time limit on Node.js survives breakpoints inside and outside a run", async () => {
  for (const scenario of ["breakpoints", "watchExpressions"]) await pass(scenario, INSPECT);
}, { needs: [NODE_JS] });

longTest("the time limit on Node.js does not keep a process with --inspect from exiting", async () => {
  await pass("exit", INSPECT);
}, { needs: [NODE_JS] });

longTest("the time limit on Node.js works with any part of its permissions", async () => {
  for (const flags of ["", "--allow-worker", "--allow-inspector", "--allow-worker --allow-inspector"]) {
    assertEquals(await pass("restricted", `${PERMISSION} ${flags}`), "");
  }
}, { needs: [NODE_JS] });

longTest("the time limit on Node.js keeps --disallow-code-generation-from-strings in force", async () => {
  await pass("noEval", "--disallow-code-generation-from-strings");
}, { needs: [NODE_JS] });

repeatedTest("the time limit on Node.js ends its idle thread, and starts another when needed", async () => {
  await pass("idle");
}, { needs: [NODE_JS] });

repeatedTest("the time limit on Node.js wins or loses 2,000 races without interrupting the caller", async () => {
  await pass("race 2000");
}, { needs: [NODE_JS] });
