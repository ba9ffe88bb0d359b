// How `sim` and `serve` report mistakes in a `--node` file.
import { isOurFault } from "../../src/server/user_code/user_file.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { longTest, repeatedTest, systemTest } from "../permissions.ts";
import { PaxosProcess, runPaxos } from "../support/paxos_process.ts";
import { serveHere } from "../support/serve_here.ts";
import { until } from "../support/until.ts";
import { paxos } from "./fake_terminal.ts";
import { withFiles } from "./user_files.ts";

const LIBRARY = import.meta.resolve("../../src/mod.ts");
const IMPORT_MACHINE = `import { machine } from "${import.meta.resolve("../../src/machine/machine.ts")}";`;

/** A node class whose line 3 is `member`. */
function node(member: string): string {
  return `import { PlainNode } from "${LIBRARY}";\nexport default class extends PlainNode {\n  ${member}\n}\n`;
}

const onTimer = (code: string) => node(`override timerFired(name: string) { super.timerFired(name); ${code} }`);
const onStart = (code: string) => node(`override start() { super.start(); ${code} }`);

/** A state machine whose line 2 is `members`. */
function machine(members: string): string {
  const defaults = 'name: "m", collections: {}, sample: () => ["add"], commands: { add() {} }';
  return `${IMPORT_MACHINE} export default machine({ ${defaults},\n${members} });`;
}

const SIMULATED: readonly (readonly [name: string, source: string, code: number, expected: RegExp])[] = [
  ["a typo", node("start(: void {}"), 2, /^error: m\.ts:3: syntax error.*\n {2}3 \| start\(: void \{\}$/],
  ["no default export", "export class A {}", 2, /m\.ts: no default export/],
  ["an error in a hook", onTimer("this.absent();"), 1, /a node has thrown: m\.ts:3: this\.absent is not a function/],
  ["an error at the start", onStart('throw "no";'), 1, /as soon as the nodes start[^]*m\.ts:3: no\n/],
  ["a NaN delay", onStart('this.out.setTimer("t", NaN);'), 1, /0\.0 virtual minutes[^]*m\.ts:3: the timer "t" .* NaN/],
  ["a numeric string as a delay", onStart('this.out.setTimer("t", "9");'), 0, /warning: m\.ts:3: the timer "t"/],
  ["setTimeout", onStart("setTimeout(() => this.absent()).unref();"), 0, /warning: m\.ts:3: setTimeout .*setTimer/],
  ["the real clock", onStart("for (const t = Date.now(); Date.now() === t;);"), 0, /m\.ts:3: Date\.now.*env\.now/],
  ["an async hook", node("async start() { super.start(); }"), 0, /warning: m\.ts:3: start is async/],
  ["a missing super call", node("override receive() {}"), 1, /hint: m\.ts:3: receive does not call super\.receive/],
  ["a command's error", machine('commands: { add: () => JSON.parse("") }'), 1, /add +m\.ts:2: SyntaxError/],
  ["a failed check", machine('check() { throw new Error("no"); }'), 1, /m\.ts:2: The state machine's check/],
  ["an error in sample", machine("sample: (_, s) => s.a.b"), 2, /^error: m\.ts:2: Cannot read/],
];

for (const [name, source, code, expected] of SIMULATED) {
  longTest(`sim --node reports ${name} plainly, and exits with code ${code}`, async () => {
    await withFiles({ "m.ts": source }, async (dir) => {
      const result = await paxos(["sim", "--seeds", "1", "--node", `${dir}/m.ts`]);
      const text = [...result.printed, ...result.noted].join("\n").replaceAll(`${dir}/`, "");
      assertMatch(text, expected);
      assertEquals(result.code, code, text);
    });
  });
}

systemTest("sim --node has no warning for a correct node", async () => {
  await withFiles({ "m.ts": onStart('this.out.setTimer("t", this.env.random());') }, async (dir) => {
    const { code, noted } = await paxos(["sim", "--seeds", "1", "--nodes", "3", "--node", `${dir}/m.ts`]);
    assertEquals(code, 0);
    assertEquals(noted, []);
  });
});

repeatedTest(
  "sim --node names the line of an async hook's error in a later storm, which a worker may run",
  async () => {
    // The first storm has no node G.
    const source = node('async start() { super.start(); await 0; if (this.name === "G") this.absent(); }');
    await withFiles({ "m.ts": source }, async (cwd) => {
      const { code, stdout, stderr } = await runPaxos(["sim", "--seeds", "100", "--node", "m.ts"], { cwd });
      assertEquals([code, stdout], [2, ""]);
      assertMatch(stderr, /^warning: .*\nerror: m\.ts:3: this\.absent is not a function\n {2}3 \| .*\n$/);
    });
  },
);

const STARTER = new URL("../../src/learn/lab/page/my_strategy.ts", import.meta.url);

longTest("the starter's counterexample has as many nodes as its diagram, and names the lost message", async () => {
  await withFiles({ "m.ts": Deno.readTextFileSync(STARTER) }, async (dir) => {
    const { printed, noted } = await paxos(["sim", "--node", `${dir}/m.ts`]);
    const lanes = printed.find((line) => /^ +A +B/.test(line))!.match(/\b[A-H]\b/g)!;
    assertStringIncludes(printed[0]!, `: ${lanes.length} nodes.`);
    assertMatch(printed.join("\n"), /Lost messages:\n {2}[A-H] to .*: (prepare|promise|accept)/);
    assertEquals(noted, []);
  });
});

longTest("Ctrl+C stops shrinking, and sim still reports the seed", async () => {
  const announce = 'start() { super.start(); if (new Error().stack.includes("shrink.ts")) console.log("shrinking"); }';
  const source = Deno.readTextFileSync(STARTER).replace("@paxos/paxos", LIBRARY).replace(/\}\s*$/, `${announce} }`);
  await withFiles({ "m.ts": source }, async (dir) => {
    const sim = new PaxosProcess(["sim", "--node", `${dir}/m.ts`]);
    await sim.line(/^shrinking$/);
    assertEquals(await sim.kill("SIGINT"), 1);
    assertMatch(sim.tail, /Shrinking was interrupted.* sim --seed 0 .* --trace FILE/);
  });
});

/** Provides the arguments with which `serve` runs one of two nodes on the file. */
async function withServeArgs(source: string, run: (args: string[]) => Promise<void>): Promise<void> {
  const [A, B] = freePorts(2).map((port) => ({ host: "127.0.0.1", port }));
  const configuration = { cluster: "mistakes", nodes: { A, B } };
  await withFiles({ "m.ts": source, "paxos.json": JSON.stringify(configuration) }, async (dir) => {
    await run(["A", "--config", `${dir}/paxos.json`, "--state-dir", `${dir}/state`, "--node", `${dir}/m.ts`]);
  });
}

async function withServer(
  source: string,
  run: (server: PaxosProcess) => Promise<void>,
  more: readonly string[] = [],
): Promise<void> {
  await withServeArgs(source, async (args) => {
    const server = new PaxosProcess(["serve", ...args, ...more]);
    const limit = setTimeout(() => server.kill(), 30_000);
    await run(server).finally(() => server.kill()).finally(() => clearTimeout(limit));
  });
}

longTest("serve names the line that threw, and exits with the code of a crash", async () => {
  for (const source of [onTimer('throw new Error("mine");'), onStart('throw "mine";'), node("x = mine;")]) {
    await withServer(source, async (server) => {
      assertEquals(await server.exited, 3, server.tail);
      assertMatch(server.tail, /^error: .*m\.ts:3: mine/m);
      assert(!server.tail.includes("    at "), server.tail);
    });
  }
});

/** A state machine that runs `code`, on line 2, when the node creates it. It prints "alive" a little later. */
function straying(code: string): string {
  return `${IMPORT_MACHINE} let made = 0; export default class extends machine({ name: "m", collections: {}, commands: {} }) {
    constructor() { super(); if (++made !== 2) return; ${code};
    setTimeout(() => console.log("alive"), 500); } }`;
}

systemTest("serve logs a state machine's uncaught errors as diagnostics, and keeps running", async () => {
  const strays: readonly (readonly [code: string, expected: RegExp])[] = [
    ['Promise.reject(new Error("rejected"))', /m\.ts:2: rejected/],
    ["Promise.reject(42)", /m\.ts: 42 was thrown/],
    ["Promise.reject()", /m\.ts: undefined was thrown/],
    ['fetch("file:///absent/file")', /m\.ts(:2)?: .*fetch/i],
    ['import("node:fs/promises").then((fs) => fs.writeFile("/absent/file", ""))', /m\.ts(:2)?: ENOENT/],
    ['setTimeout(() => { throw new Error("timer"); })', /m\.ts:2: timer/],
    ["queueMicrotask(() => { throw null; })", /m\.ts: null was thrown/],
  ];
  const source = `${
    straying(strays.map(([code]) => code).join("; "))
  }\nPromise.reject(new Error("top")); await new Promise((r) => setTimeout(r, 9));`;
  for (const [format, mark] of [["text", /trouble: /], ["json", /"event":"trouble"/]] as const) {
    await withServer(source, async (server) => {
      const patterns = [...strays.map(([, expected]) => expected), /m\.ts:4: top/];
      const [, ...lines] = await Promise.all([/^alive$/, ...patterns].map((pattern) => server.line(pattern)));
      for (const line of lines) assertMatch(line, mark);
      assertEquals(await server.kill("SIGTERM"), 0, server.tail);
    }, ["--log", format]);
  }
});

systemTest("serve logs only the first of a state machine's many uncaught errors", async () => {
  const code =
    'let n = 0; setInterval(() => ++n % 50 === 0 ? console.log("many") : Promise.reject(new Error(`${n}`)), 10)';
  await withServer(straying(code), async (server) => {
    await server.line(/^many$/);
    assertEquals(await server.kill("SIGTERM"), 0, server.tail);
    assertEquals(server.tail.match(/trouble: .*m\.ts:2/g)?.length, 10, server.tail);
  }, ["--quiet"]);
});

systemTest("serve ends on an uncaught error of a node class, or of its own code beside a state machine", async () => {
  for (
    const source of [
      onStart('Promise.reject(new Error("mine"));'),
      onStart('setTimeout(() => { throw new Error("mine"); });'),
      `${node("")} Promise.reject(new Error("mine")); await new Promise((r) => setTimeout(r, 9));`,
      // The stack of these errors has no frame in the user's file.
      straying("setTimeout(machine)"),
      straying("Promise.resolve().then(machine)"),
    ]
  ) {
    await withServer(source, async (server) => {
      await server.line(/Uncaught/);
      assertEquals(await server.exited, 1, server.tail);
    });
  }
});

systemTest("serve warns of a NaN delay with its line, and carries on", async () => {
  const source = node(
    'override start() { super.start(); this.out.setTimer("t", NaN); this.out.setTimer("later", 1); } ' +
      "override timerFired(name: string) { super.timerFired(name); " +
      'if (name === "later") this.out.put({ kind: "trouble", text: "carries on" }); }',
  );
  await withServeArgs(source, async (args) => {
    await using server = await serveHere(args);
    await until("a later timer fires", () => /carries on$/m.test(server.log));
    assertMatch(server.log, /the timer "t" .* NaN .*m\.ts:3:/);
    assertEquals(await server.stop(), 0, server.log);
  });
});

Deno.test("an uncaught error counts as the state machine's if it is from the client library, not from the node", () => {
  const from = (file: string) =>
    Object.assign(new Error("x"), { stack: `Error: x\n    at f (${import.meta.resolve(`../../src/${file}`)}:1:1)` });
  assertEquals(["client/client.ts", "node/chain.ts"].map((file) => isOurFault(from(file), "/m.ts")), [
    false,
    true,
  ]);
});
