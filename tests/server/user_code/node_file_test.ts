// Which default exports a `--node` file may have.
import { PORTING_ADVICE, programOf } from "../../../src/machine/program.ts";
import { loadComposition } from "../../../src/server/user_code/node_file.ts";
import type { Composition } from "../../../src/server/host/server.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

const ROOT = import.meta.resolve("../../../src/mod.ts");
const LIBRARY = import.meta.resolve("../../../src/machine/machine.ts");
const MINIMAL = 'name: "shop", collections: {}, commands: {}';
const MACHINE_METHODS = "apply() {} read() {} save() {} restore() {}";
const NODE_METHODS = "step() {} takeEffects() {} save() {} restore() {}";

async function load(source: string): Promise<Composition> {
  using directory = temporaryDirectory("paxos-test-");
  const path = `${directory.path}/shop.ts`;
  Deno.writeTextFileSync(path, source);
  return await loadComposition(path, false);
}

/** Returns a file whose line 2 passes these further options to `machine`. */
function withOptions(options: string): string {
  return `import { machine } from "${LIBRARY}";\nexport default machine({ ${MINIMAL}, ${options} });`;
}

/** Stands for a machine with its own copy of the library, whose program has these members. */
function bundled(members: string): string {
  return `export default class { [Symbol.for("paxos.program")] = { ${members} }; ${MACHINE_METHODS} }`;
}

type Case = readonly [what: string, source: string, cause: RegExp];

const TO_PORT: readonly Case[] = [
  [
    "imports defineMachine",
    `\nimport { defineMachine } from "${LIBRARY}";\nexport default defineMachine({ ${MINIMAL} });`,
    /shop\.ts:2: defineMachine is not part of the library/,
  ],
  [
    "calls defineMachine through a namespace",
    `import * as paxos from "${LIBRARY}";\nexport default paxos.defineMachine({ ${MINIMAL} });`,
    /shop\.ts:2: defineMachine is not part of the library/,
  ],
  [
    "calls defineMachine as compiled CommonJS does",
    `import * as paxos from "${LIBRARY}";\nexport default (0, paxos.defineMachine)({ ${MINIMAL} });`,
    /shop\.ts:2: defineMachine is not part of the library/,
  ],
  [
    "imports Values",
    `\nimport { type Command, Values } from "${ROOT}";\nexport default class extends Values {}`,
    /shop\.ts:2: Values is not part of the library/,
  ],
  ["exports its own class", `export default class { ${MACHINE_METHODS} }`, /not made by machine\(\)/],
  [
    "exports an object with initial",
    'export default { name: "shop", initial: {}, commands: {} };',
    /cannot have the option initial/,
  ],
  ...["initial", "previous", "upgrade", "everyNode", "class", "version", "migrations", "calls"].map((option): Case => [
    `passes ${option}`,
    withOptions(`${option}: {}`),
    new RegExp(`shop\\.ts:2: shop cannot have the option ${option}`),
  ]),
  [
    "has a command with a fourth parameter",
    withOptions("commands: { hold(db, id, moment, timers) {} }"),
    /shop\.ts:2: the command hold has four parameters/,
  ],
  ["bundles a library without an interface number", bundled(""), /another release of the library/],
  ["bundles a library with another interface", bundled("interface: -1"), /another release of the library/],
];

for (const [what, source, cause] of TO_PORT) {
  systemTest(`a file that ${what} gets an error that points to the porting steps`, async () => {
    const { message } = await assertRejects(() => load(source), ConfigurationError, PORTING_ADVICE);
    assertMatch(message, cause);
  });
}

systemTest("the manual has the heading that the porting advice names", () => {
  const [, heading, page] = /"(.+)" in (\S+)/.exec(PORTING_ADVICE)!;
  assertStringIncludes(Deno.readTextFileSync(new URL(`../../../${page}`, import.meta.url)), `\n## ${heading}\n`);
});

systemTest("an exported object is checked and built by machine()", async () => {
  const withVersion = (version: string) => load(`export default { ${MINIMAL}, versions: { 2: ${version} } };`);
  const { createMachine } = await withVersion("{ calls: {} }");
  assertEquals(programOf(createMachine!())!.model.version, 2);
  await assertRejects(() => withVersion("{ data() {} }"), ConfigurationError, "does not say which calls");
});

systemTest("a node class with its own copy of the library loads only if that has this node's protocol", async () => {
  const withProtocol = (version: string) =>
    load(`import { PlainNode } from "${ROOT}";
export default class Mine { static protocolVersion = ${version}; ${NODE_METHODS} }`);
  assertEquals((await withProtocol("PlainNode.protocolVersion")).nodeClass.name, "Mine");
  for (const version of ["undefined", "PlainNode.protocolVersion + 1"]) {
    await assertRejects(() => withProtocol(version), ConfigurationError, "if the file is a bundle, make it again");
  }
});
