import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { importsOf, ROOT, sourceFiles, tokensOf } from "../support/source.ts";
import { type Files, layerOf, misordered, PURE, violations, warnings } from "./layers.ts";

/** Long files that are accepted as they are. Split a new one, or add it here if it has only one job. */
const ONE_JOB = [
  "client/jobs/job.ts",
  "server/host/server.ts",
  "sim/storms/liveness.ts",
  "sim/world/host.ts",
  "sim/world/world.ts",
];

function planted(path: string, source: string): Files {
  return new Map([[path, source]]);
}

systemTest(
  "the source tree obeys the layering, purity and import cycle rules",
  () => {
    const files = sourceFiles();
    assert(files.size > 50, `${files.size} files`);
    files.set("main.ts", Deno.readTextFileSync(new URL("main.ts", ROOT)));
    assertEquals(violations(files), []);
    assertEquals(warnings(files).filter((warning) => !ONE_JOB.some((path) => warning.startsWith(`src/${path}:`))), []);
  },
);

Deno.test("no layer may import from a later one", () => {
  assertEquals(misordered(), []);
});

Deno.test("the layer check reports import cycles, including type-only ones", () => {
  const files = new Map([
    ["src/node/a.ts", 'import type { B } from "./b.ts";'],
    ["src/node/b.ts", 'import { x } from "./outside.ts"; export type * from "./c.ts";'],
    ["src/node/c.ts", 'import { a } from "./a.ts";'],
    ["src/node/outside.ts", 'import { d } from "./d.ts";'],
    ["src/node/d.ts", ""],
    ["src/node/itself.ts", 'import "./itself.ts";'],
    ["src/node/above.ts", 'import "./a.ts";'],
  ]);
  assertEquals(violations(files), [
    "src/node/a.ts:1: import cycle: src/node/a.ts > src/node/b.ts > src/node/c.ts > src/node/a.ts",
    "src/node/b.ts:1: import cycle: src/node/b.ts > src/node/c.ts > src/node/a.ts > src/node/b.ts",
    "src/node/c.ts:1: import cycle: src/node/c.ts > src/node/a.ts > src/node/b.ts > src/node/c.ts",
    "src/node/itself.ts:1: import cycle: src/node/itself.ts > src/node/itself.ts",
  ]);
});

Deno.test("the layer check rejects imports from forbidden layers", () => {
  const wrong: [string, string, string][] = [
    ["src/paxos/instance/a.ts", 'import { x } from "../chain/b.ts";', "paxos/instance must not import paxos/chain"],
    ["src/paxos/chain/a.ts", '\nexport * from "../../common/b.ts";', "paxos/chain must not import common"],
    ["src/node/a.ts", 'import type { x } from "../mod.ts";', "node must not import mod.ts"],
    ["src/node/a.ts", 'const x = await import("./strategies/b.ts");', "node must not import node/strategies"],
    ["src/node/strategies/a.ts", 'import "../execution/b.ts";', "only decides when messages are sent"],
    ["src/store/a.ts", 'import type { x } from "../machine/program.ts";', "store must not import machine"],
    ["src/store/a.ts", 'import "../node/b.ts";', "store must not import node"],
    ["src/machine/run/a.ts", 'import type { x } from "../../node/b.ts";', "machine must not import node"],
    ["src/node/strategies/a.ts", 'import "../../protocol/wire/b.ts";', "node/strategies must not import protocol/wire"],
    ["src/node/replication/a.ts", 'import "../../protocol/wire/b.ts";', "the host encodes messages"],
    ["src/node/replication/a.ts", 'import "../execution/b.ts";', "without the parts that serve clients"],
    ["src/node/execution/a.ts", 'import type { x } from "../replicated_value.ts";', "use ServingNode"],
    ["src/node/strategies/a.ts", 'import "../../machine/timers/timer_queue.ts";', "use the runtime"],
    ["src/node/execution/a.ts", 'import "../../machine/run/built_ins.ts";', "use the runtime"],
    ["src/node/replicated_value.ts", 'import "../machine/run/commands/command_runner.ts";', "use the runtime"],
    ["src/node/execution/a.ts", "const { name } = node.state.program;", "ask the runtime"],
    ["src/node/execution/a.ts", "node.state.query(call);", "ask the runtime"],
    ["src/node/replication/a.ts", "const { dataVersion } = node.state;", "ask the runtime"],
    ["src/node/status/a.ts", "runtime?.rollout.review();", "ask the runtime"],
    ["src/node/strategies/a.ts", "update.timer;", "ask the runtime"],
    ["src/machine/define/a.ts", 'import "../run/scheduler.ts";', "use the runtime"],
    ["src/machine/run/machine_data.ts", 'import "../deploys/rollout.ts";', "use the runtime"],
    ["src/cli/a.ts", 'import "../machine/run/commands/command_runner.ts";', "use the runtime"],
    ["src/server/http/a.ts", 'import "../../mod.ts";', "server/http must not import mod.ts"],
    ["src/server/http/a.ts", 'import "../../node/replicated_value.ts";', "use NodeView"],
    ["src/server/http/a.ts", 'import "../host/server.ts";', "use NodeView"],
    ["src/server/consul/a.ts", 'import "../../node/status/health.ts";', "server/consul must not import node"],
    ["src/client/a.ts", 'import "../node/b.ts";', "client must not import node"],
    ["src/mod.ts", 'import { x } from "./server/host/b.ts";', "mod.ts must not import server/host"],
    ["src/protocol/a.ts", "import { x } from '../server/host/b.ts';", "protocol must not import server/host"],
    ["src/sim/bugs/a.ts", 'import { x } from "../../server/host/b.ts";', "sim must not import server/host"],
    ["src/server/host/a.ts", 'import { x } from "../../client/b.ts";', "server/host must not import client"],
    ["src/server/host/a.ts", 'import { x } from "../../sim/b.ts";', "server/host must not import sim"],
    ["src/client/a.ts", 'import { x } from "../server/host/b.ts";', "client must not import server/host"],
    ["src/client/a.ts", 'import { x } from "../cli/b.ts";', "client must not import cli"],
    ["src/paxos/instance/a.ts", 'import { x } from "../../../tests/b.ts";', "paxos/instance must not import tests"],
    ["main.ts", 'import { x } from "./src/server/host/b.ts";', "main.ts must not import server/host"],
    ["src/server/host/a.ts", 'import * as std from "@std/path/posix";', "it imports @std/path/posix"],
    ["src/sim/a.ts", 'import dns from "node:dns";', "it imports node:dns"],
    ["src/new/a.ts", "", "unknown layer new"],
  ];
  for (const [path, source, what] of wrong) {
    const found = violations(planted(path, source)).filter((violation) => violation.includes(what));
    assertEquals(found.length, 1, `${path}: ${source}`);
    assert(found[0]!.startsWith(`${path}:${source.split("\n").length}: `));
  }
});

Deno.test("the layer check accepts imports from allowed layers", () => {
  const right: [string, string][] = [
    ["src/paxos/instance/a.ts", 'import { x } from "./b.ts";'],
    ["src/node/strategies/a.ts", 'import { x } from "../replication/b.ts";'],
    ["src/sim/bugs/a.ts", 'import { x } from "../../mod.ts"; import { y } from "../world.ts";'],
    ["src/cli/a.ts", 'import { x } from "../server/host/b.ts";'],
    ["main.ts", 'import { x } from "./src/cli/b.ts";'],
  ];
  for (const [path, source] of right) assertEquals(violations(planted(path, source)), []);
});

Deno.test("the layer check lets the client and the machine library use the node's types, but not load it", () => {
  const check = (source: string) =>
    violations(
      new Map([["src/client/client.ts", 'import "../system/config/a.ts";'], ["src/system/config/a.ts", source]]),
    );
  assertEquals(check('import type { B } from "../../node/b.ts";'), []);
  assertEquals(check('import { b } from "../../node/b.ts";'), [
    "src/system/config/a.ts:1: it loads src/node/b.ts into users' programs",
  ]);
});

Deno.test("the layer check rejects randomness, clocks and await only in pure layers", () => {
  const words = [
    "Math.random()",
    "Math\n  .random()",
    "Date.now()",
    "new Date()",
    "Temporal.Now.instant()",
    "await x",
    "async () => {}",
    "globalThis.x",
  ];
  for (const word of words) {
    for (
      const path of [
        "src/paxos/instance/a.ts",
        "src/mod.ts",
        "src/protocol/wire/b.ts",
        "src/sim/bugs/c.ts",
        "src/sim/model_checker/d.ts",
      ]
    ) {
      const [violation] = violations(planted(path, `// first line\nconst x = \`\${${word}}\`;`));
      assert(violation?.startsWith(`${path}:${word.includes("\n") ? 3 : 2}: `), `${word} in ${path}: ${violation}`);
    }
    assertEquals(violations(planted("src/server/host/a.ts", `const x = ${word};`)), []);
  }
});

Deno.test("the layer check rejects Deno in pages, and the DOM in the lab's model", () => {
  for (const source of ["Deno.args;", "const x = Deno;"]) {
    for (const path of ["src/learn/lab/page/a.ts", "src/learn/lab/model/a.ts", "src/server/ui/a.ts"]) {
      assertEquals(violations(planted(path, source)).length, 1, `${source} in ${path}`);
    }
  }
  for (const word of ["Math.random()", "Date.now()", "Temporal.Now.instant()", "document.title", "window.x"]) {
    assertEquals(violations(planted("src/learn/lab/model/a.ts", `${word};`)).length, 1, word);
    assertEquals(violations(planted("src/learn/lab/page/a.ts", `${word};`)), [], word);
  }
  assertEquals(
    violations(planted("src/learn/lab/model/a.ts", 'import { x } from "../../../server/host/b.ts";')).length,
    1,
  );
});

Deno.test("the layer check rejects APIs that Node.js lacks, and process control, in the npm package's files", () => {
  const check = (source: string, path = "src/system/storage/a.ts") =>
    violations(new Map([["src/embed/run_node.ts", 'import "../system/storage/a.ts";'], [path, source]]));
  const wrong = {
    "it uses Deno": ["Deno.pid;", "const files = Deno;", "Deno.SeekMode.End;", "x instanceof Deno.FsFile;"],
    "cannot parse": ["using x = y;", "await using x = y;"],
    "Node.js 26 lacks": ["reportError(x);", "Math.sumPrecise(x);"],
    "belongs to the application": [
      ...["process.exit(1);", 'process.on("SIGTERM", f);'],
      ...['addEventListener("unhandledrejection", f);', "globalThis.Iterator ??= x;"],
    ],
  };
  for (const [what, sources] of Object.entries(wrong)) {
    for (const source of sources) {
      assertStringIncludes(check(source).join(), what, source);
      assertEquals(check(source, "src/system/storage/not_imported.ts"), [], source);
    }
  }
  assertEquals(check('let to: Deno.NetAddr; process.pid; signal.addEventListener("abort", f); try {} finally {}'), []);
});

Deno.test("the layer check ignores comments, strings and regular expressions", () => {
  const source = [
    "// await Date",
    "/* async */",
    "/** Math.random() */",
    "const a = \"Date\", b = 'await', c = `async ${a.length} Date`;",
    "const d = /await \\/ [/] Date/.test(a) ? 1 / 2 : 3 / 4;",
    'const e = "\\"" + "any" + \'\\\'\' + `\\`any`;',
    "const f = `${{ b: `${a} await` }.b} Date`;",
  ].join("\n");
  assertEquals(violations(planted("src/paxos/instance/a.ts", source)), []);
  const [violation] = violations(planted("src/paxos/instance/a.ts", `${source}\nconst g = new Date();`));
  assertEquals(violation, "src/paxos/instance/a.ts:8: Date in a pure layer", "the code after them is still checked");
});

Deno.test("the layer check rejects bug switches in production code", () => {
  for (const source of ["if (bug) x();", "if (this.options.bugName) x();", "const BUGS = 1;"]) {
    assertEquals(violations(planted("src/node/a.ts", source)).length, 1, source);
    assertEquals(violations(planted("src/sim/a.ts", source)), [], source);
  }
});

Deno.test("the layer check rejects a second any and an oversized core, and warns about long files", () => {
  const one = "type A = new (...args: any[]) => unknown;";
  assertEquals(violations(planted("src/node/strategies/a.ts", one)), []);
  assertEquals(
    violations(new Map([["src/node/strategies/a.ts", one], ["src/cli/b.ts", "const x: any = Promise.any([]);"]]))
      .length,
    2,
  );
  assertEquals(violations(planted("src/cli/a.ts", "x;\n".repeat(301))), []);
  assertEquals(warnings(planted("src/cli/a.ts", "// x\n\nx;\n".repeat(250))), []);
  assertEquals(warnings(planted("src/cli/a.ts", "x;\n".repeat(251))).length, 1);
  assertEquals(violations(planted("src/paxos/instance/a.ts", "// x\n\nx;\n".repeat(90))), []);
  assertEquals(violations(planted("src/paxos/instance/a.ts", "x;\n".repeat(251))).length, 1);
});

Deno.test("importsOf finds every form of import, with its line number", () => {
  const source =
    'import {\n  a,\n} from "./a.ts";\nexport * from "./b.ts";\nimport "./c.ts";\nconst d = import("./d.ts");\nf("./e.ts");';
  const imports = importsOf(tokensOf(source)).map(({ text, line }) => `${line} ${text}`);
  assertEquals(imports, ["3 ./a.ts", "4 ./b.ts", "5 ./c.ts", "6 ./d.ts"]);
});

/** Type-checks files without Deno or DOM types. */
async function checkPure(...paths: string[]): Promise<{ success: boolean; text: string }> {
  const command = new Deno.Command(Deno.execPath(), {
    args: ["check", "--quiet", "--config", "src/purity.json", ...paths],
    cwd: ROOT,
    env: { NO_COLOR: "1" },
  });
  const { success, stderr } = await command.output();
  return { success, text: new TextDecoder().decode(stderr) };
}

longTest("the pure layers compile without the types of any runtime", async () => {
  const present = new Set([...sourceFiles().keys()].map(layerOf));
  const paths = [...PURE.filter((layer) => present.has(layer)).map((layer) => `src/${layer}`), "src/learn/lab/model"];
  assert(paths.length >= 6, `${paths}`);
  assertEquals(await checkPure(...paths), { success: true, text: "" });
});

longTest("the purity configuration rejects runtime globals", async () => {
  const folder = await Deno.makeTempDir();
  try {
    const words = [
      "Deno.args",
      "setTimeout(f, 1)",
      "console.log()",
      "crypto.randomUUID()",
      "performance.now()",
      "document.title",
    ];
    const path = `${folder}/planted.ts`;
    await Deno.writeTextFile(path, ["export function f(): void {}", ...words.map((word) => `${word};`)].join("\n"));
    const { success, text } = await checkPure(path);
    assertEquals(success, false);
    for (const word of words) assertStringIncludes(text, `Cannot find name '${word.split(/[.(]/)[0]}'`);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
