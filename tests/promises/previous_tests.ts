/**
 * Runs a release's own command-line, HTTP, client and document tests against the working tree:
 *
 *   deno task fault previous-tests [--from VERSION] [PATH...]
 *
 * VERSION is "previous" (the default), a release or a commit. Each PATH is a test file or folder of that release.
 *
 * Fails if a test fails that previous_suite.ts does not accept, if an accepted one does not fail, if a file does not
 * load, if a test lacks a program, or if no test runs.
 *
 * @module
 */
import { cpSync, existsSync, readdirSync, rmSync } from "node:fs";
import { parseArgs } from "@std/cli/parse-args";
import { checkOut, PREVIOUS_RELEASE } from "../support/releases.ts";
import { runTests, type TestReport } from "../support/test_process.ts";
import { relink, type Source } from "./previous_imports.ts";
import { ACCEPTED, OMITTED, OMITTED_BEFORE_0_8, RENAMED, SUITE } from "./previous_suite.ts";
import { problemsOf } from "./previous_verdict.ts";

const FLAGS = ["-A", "--no-check", "--import-map=src/npm_import_map.json"];
/** Where the tests before 0.5 get a helper that they lack. */
const ACCESS = "tests/http/access.ts";
/** Today's copy of that helper. */
const TODAYS_ACCESS = "tests/server/http/access.ts";

/** Replacements in the set-up code of the tests before 0.5. None changes an assertion. */
const PATCHES: readonly (readonly [before: string | RegExp, after: string])[] = [
  // The internal modules that this loads now import the standard library.
  ['"eval", "--no-config", code', `"eval", "--no-config", "${FLAGS[2]}", code`],
  // The virtual runtime delays only datagrams, so a retry over real TCP would bypass a slow network.
  [
    "Math.random = () => random.unit();\n    performance.now = () => this.nowMs;",
    `$& const { connect } = platform, { now } = performance;
    platform.connect = (...args) =>
      performance.now === now && this.delayMs > 1 ? Promise.reject(new Error("no TCP")) : connect(...args);`,
  ],
  // Another internal function now reads the file of --http-token.
  [/import \{ httpAccess \}.*\n/, ""],
  [
    /httpAccess\(\{[^}]*\}\)\.token(.*)/s,
    'readSingleToken(file)$1import { readSingleToken } from "../../src/server/credentials/single_token.ts";',
  ],
  // The internal routes now get the store from a check of the caller's rights.
  [/(service\.answer\(.*), null\)/g, "$1, fullAccess(service.options))"],
  [/(changesRoute\(|Promise\.try\([\w.]+, )(.*), (new Request.*|request), url, null\)/g, "$1fullAccess($2), $3, url)"],
  ["streamList(options,", "streamList(fullAccess(options),"],
  [
    "ValueService({ client, name",
    "ValueService({ node: { state: { machine: {}, runner: { program: null } } }, client, name",
  ],
  ["const cluster = new HttpCluster();", "$& if (more.token) more.tokens = TestTokens.only(more.token);"],
  [/^(?=.*(fullAccess|TestTokens)).*/s, '$&\nimport { fullAccess, TestTokens } from "../http/access.ts";'],
];

/** Replacements in the set-up code of the tests before 0.6, which call internal routes. None changes an assertion. */
const ROUTE_PATCHES: typeof PATCHES = [
  // The routes now take their limits from pools, and return responses of their own.
  [
    /polls: new LongPolls\(node, quorum, stopping\)(.*)/s,
    `shares, polls: new LongPolls(node, quorum, stopping, shares.polls)$1
    import { createShares } from "../../src/server/http/shares.ts";
    import { HttpResponse } from "../../src/server/http/responses.ts";
    for (const read of ["text", "json"]) HttpResponse.prototype[read] = function () { return new Response(this.body)[read](); };`,
  ],
  ["const quorum = new QuorumMonitor(node, client, stopping);", '$& const shares = createShares("A", { add() {} });'],
  // A request now looks its token up twice.
  ["tokens.lookups === lookups + 3 *", "tokens.lookups === lookups + 6 *"],
];

/**
 * The example conversation of 0.4 and 0.5 shows a node whose newest protocol version is 4. Today's node must still play
 * all of it when limited to that version.
 */
const CONVERSATION_PATCH = [
  "composition: await loadComposition(undefined, master),",
  "composition: { nodeClass: class extends (await loadComposition(undefined, master)).nodeClass { " +
  "constructor(options) { super({ ...options, newestVersion: 4 }); } } },",
] as const;

/** Up to 0.4, this class picks ports at random, even in the ranges that `freePorts` reserves for other processes. */
const RESERVED_PORTS = `import { freePorts } from "../../src/cli/shared/local_cluster.ts";
export class ReservedPorts {
  constructor(count) { this.ports = freePorts(count); }
  [Symbol.dispose]() {}
}`;

/**
 * Fills `tree` with today's program and the release's tests and documents. None of the old program remains on disk.
 * Returns the internal names that the tests import and that cannot be found today.
 */
async function assemble(version: string, tree: string): Promise<string[]> {
  const old = `${tree}/release`;
  Deno.mkdirSync(old);
  await checkOut(version, old).catch(({ message }) => {
    console.error(`error: ${message}`);
    rmSync(tree, { recursive: true });
    Deno.exit(2);
  });
  for (const path of ["src", "main.ts", "deno.json", "package.json"]) {
    cpSync(path, `${tree}/${path}`, { recursive: true, verbatimSymlinks: true });
  }
  rmSync(`${tree}/src/docs`, { recursive: true });
  for (const path of ["tests", "src/docs", "README.md"]) Deno.renameSync(`${old}/${path}`, `${tree}/${path}`);
  const omitted = { ...OMITTED, ...!existsSync(`${tree}/tests/promises/0.8.0`) && OMITTED_BEFORE_0_8 };
  for (const path of Object.keys(omitted)) rmSync(`${tree}/${path}`, { force: true });
  // Up to 0.4, one file has the scenarios with and without third-party clients.
  const scenarios = `${tree}/tests/consul/scenarios_test.ts`;
  const clients = `${tree}/tests/consul/clients_test.ts`;
  if (!existsSync(scenarios) && existsSync(clients)) Deno.renameSync(clients, scenarios);
  const before = entryPointsOf(old);
  const now = entryPointsOf(tree);
  rmSync(old, { recursive: true });

  const read = (path: string) => Deno.readTextFileSync(`${tree}/${path}`);
  const source: Source = {
    modules: new Map(modulesIn(tree, "src").map((path) => [path, read(path)])),
    entryPoints: new Map([...before].map(([name, path]) => [path, now.get(name) ?? path])),
    renamed: RENAMED,
  };
  const missing = new Set<string>();
  // From 0.5 on, the tests have their own copy of this helper, and the patches would break them.
  const needsPatches = ![ACCESS, TODAYS_ACCESS].some((path) => existsSync(`${tree}/${path}`));
  const hasPools = ["http", "server/http"].some((folder) => existsSync(`${tree}/tests/${folder}/pool_test.ts`));
  const patches = [...needsPatches ? PATCHES : [], ...hasPools ? [] : ROUTE_PATCHES];
  for (const path of modulesIn(tree, "tests")) {
    const picksAtRandom = path === "tests/support/ports.ts" && read(path).includes("Math.random");
    const text = picksAtRandom
      ? RESERVED_PORTS
      : patches.reduce((text, [before, after]) => text.replace(before, after), read(path));
    const playsVersion4 = path === "tests/project/protocol_test.ts" &&
      read("src/docs/internals/storage.md").includes('"version": 4,');
    const patched = playsVersion4 ? text.replace(...CONVERSATION_PATCH) : text;
    Deno.writeTextFileSync(`${tree}/${path}`, relink(patched, source, (name) => missing.add(name)));
  }
  if (needsPatches) {
    Deno.writeTextFileSync(
      `${tree}/${ACCESS}`,
      Deno.readTextFileSync(TODAYS_ACCESS).replaceAll('"../../../', '"../../'),
    );
  }
  return [...missing].sort();
}

function entryPointsOf(root: string): Map<string, string> {
  const { exports } = JSON.parse(Deno.readTextFileSync(`${root}/deno.json`));
  return new Map(Object.entries<string>(exports).map(([name, path]) => [name, path.replace("./", "")]));
}

function modulesIn(root: string, folder: string): string[] {
  return readdirSync(`${root}/${folder}`, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts")).map((path) => `${folder}/${path}`).sort();
}

/** Before 0.6, the folders of `tests/server` were directly in `tests`. */
function isUnder(file: string, path: string): boolean {
  return [path, path.replace("tests/server/", "tests/")].some((place) => `${file}/`.startsWith(`${place}/`));
}

/** Runs the suite in the current directory, or the part of it under `paths`. Returns the problems. */
async function runSuite(version: string, paths: readonly string[]): Promise<string[]> {
  const isSelected = (file: string) => paths.length === 0 || paths.some((path) => isUnder(file, path));
  const files = modulesIn(".", "tests").filter((file) => file.endsWith("_test.ts") && isSelected(file));
  const runs = SUITE.flatMap(([path, filter]) =>
    files.filter((file) => isUnder(file, path)).map((file) => ({ file, filter }))
  );
  // Only older releases may lack a part of the suite.
  const required = paths.length === 0 && version === PREVIOUS_RELEASE ? SUITE.map(([path]) => path) : paths;
  const empty = required.filter((path) => !runs.some(({ file }) => isUnder(file, path)));
  if (empty.length > 0) {
    return empty.map((path) =>
      `the suite has no tests of ${version} in ${path}: use a path from SUITE in tests/promises/previous_suite.ts`
    );
  }

  Deno.env.set("PAXOS_LONG", "1");
  const reports = new Map<string, TestReport>();
  const queue = runs.values();
  await Promise.all(Array.from({ length: Math.ceil(1.5 * navigator.hardwareConcurrency) }, async () => {
    for (const { file, filter } of queue) {
      reports.set(file, await runTests([file], filter === undefined ? FLAGS : [...FLAGS, `--filter=${filter}`]));
    }
  }));

  const accepted = (ACCEPTED[version] ?? []).filter(({ file }) => isSelected(file));
  for (const { failed, errors } of reports.values()) if (failed > 0) console.log(`\n${errors}`);
  for (const { file, test, reason } of accepted) console.log(`Accepted: ${file}: "${test}": ${reason}`);
  const counts = (["passed", "failed", "ignored"] as const)
    .map((what) => `${reports.values().reduce((sum, report) => sum + report[what], 0)} ${what}`);
  console.log(`\nTests of ${version}: ${counts.join(" | ")} (${Math.round(performance.now() / 1000)}s)`);
  const skipped = [...reports].flatMap(([file, { needs }]) =>
    [...new Set(needs)].map((need) => `${file} skipped tests: provide ${need}`)
  );
  const differences = problemsOf(reports, accepted);
  const advice = "fix the program, or add { file, test, reason } to ACCEPTED in tests/promises/previous_suite.ts";
  return [...skipped, ...differences, ...differences.length > 0 ? [advice] : []];
}

const { from, _: paths } = parseArgs(Deno.args, {
  string: ["from", "_"],
  default: { from: "previous" },
  unknown: (arg: string) => {
    if (!arg.startsWith("-")) return true;
    console.error("Usage: deno task fault previous-tests [--from VERSION] [PATH...]");
    Deno.exit(arg === "--help" || arg === "-h" ? 0 : 2);
  },
});
const version = from === "previous" ? PREVIOUS_RELEASE : from;
const root = Deno.cwd();
const tree = Deno.makeTempDirSync({ prefix: "paxos-previous-" });
try {
  const missing = await assemble(version, tree);
  if (missing.length > 0) {
    console.log(`Missing or ambiguous internal names (see RENAMED in previous_suite.ts):\n  ${missing.join("\n  ")}\n`);
  }
  Deno.chdir(tree);
  const problems = await runSuite(version, paths.map((path: unknown) => String(path).replace(/^\.\/|\/$/g, "")));
  for (const problem of problems) console.error(`error: ${problem}`);
  if (problems.length === 0) console.log("ok: no difference other than the accepted ones");
  Deno.exitCode = problems.length === 0 ? 0 : 1;
} finally {
  Deno.chdir(root);
  Deno.removeSync(tree, { recursive: true });
}
