import { dirname } from "@std/path";
import { selfCommand } from "../../../src/cli/shared/self.ts";
import { sourceHash } from "../../../src/server/host/source_hash.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { withFiles } from "../../cli/user_files.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { Registry } from "../../release/registry.ts";

type Files = Readonly<Record<string, string | object>>;

const PASSED = "no rule was broken";
const STORE = "node_modules/.pnpm/linked@1/node_modules";

const MACHINE = `import { collection, machine } from "@paxos/client/machine";
import { values } from "./helper.ts";
import { addBallast } from "${import.meta.resolve("../../cli/ballast.ts")}";
if (values.some((value) => value !== 1)) throw new Error("wrong values: " + values);
export default machine({
  name: "shop",
  collections: { fees: collection<string, unknown>() },
  commands: { charge: ({ fees }) => addBallast(fees) },
  sample: () => ["charge"],
});`;

const NODE_PROJECT: Files = {
  "package.json": { type: "module", imports: { "#own": "./own.ts", "#util": { node: "util" }, "#old": "old" } },
  "own.ts": "export default 1 as number;",
  "helper.ts": `import own from "#own";
import dual from "@shop/dual";
import part from "@shop/dual/parts/a";
import old, { named } from "old";
import linked from "linked";
import { format } from "#util";
import { named as mapped } from "#old";
export const values = [own, dual, part, old.named, named, linked, Number(format(1)), mapped];`,
  "node_modules/@paxos/client/package.json": { exports: { "./machine": "./machine.js" } },
  "node_modules/@paxos/client/machine.js": 'throw new Error("a second copy of the library");',
  "node_modules/@shop/dual/package.json": {
    type: "module",
    exports: { ".": { require: "./no.cjs", import: "./a.js" }, "./*": null, "./parts/*": { import: "./*.js" } },
  },
  "node_modules/@shop/dual/a.js": "process.env.NODE_ENV; export default 1;",
  "node_modules/old/package.json": { main: "main" },
  "node_modules/old/main.js": 'require("util"); exports.named = require("./data.json").one;',
  "node_modules/old/data.json": { one: 1 },
  [`${STORE}/linked/package.json`]: { type: "module", exports: "./a.js" },
  [`${STORE}/linked/a.js`]: 'export { default } from "old";',
  [`${STORE}/old/package.json`]: {},
  [`${STORE}/old/index.js`]: "module.exports = 1;",
};

function withProject(files: Files, run: (dir: string) => Promise<void>): Promise<void> {
  return withFiles({ "shop.ts": MACHINE }, (dir) => {
    for (const [name, content] of Object.entries(files)) {
      Deno.mkdirSync(dirname(`${dir}/${name}`), { recursive: true });
      Deno.writeTextFileSync(`${dir}/${name}`, typeof content === "string" ? content : JSON.stringify(content));
    }
    if ("package.json" in files) Deno.symlinkSync(`${dir}/${STORE}/linked`, `${dir}/node_modules/linked`);
    return run(dir);
  });
}

/** Uses a process, because module hooks would also act on other tests. */
async function simulate(path: string, flags: string[] = [], env: Record<string, string> = {}): Promise<string> {
  const { command, args } = selfCommand(["sim", "--node", path, "--seeds", "1", "--nodes", "3"], flags);
  const { stdout, stderr } = await new Deno.Command(command, { args: [...args], env }).output();
  return new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
}

systemTest("a machine imports ES modules and CommonJS from node_modules, as npm and pnpm install them", async () => {
  await withProject(NODE_PROJECT, async (dir) => assertStringIncludes(await simulate(`${dir}/shop.ts`), PASSED));
});

/** As tsc and npm write it: without a "type", and with paths that have no extension. */
const COMPILED_PROJECT: Files = {
  ...NODE_PROJECT,
  "package.json": { imports: { "#util": "util", "#old": "old" } },
  "fees.js": `const one = require("#util").format(require("#old").named);
exports.fee = () => (setTimeout(() => {}), one);`,
  "shop.js": `Object.defineProperty(exports, "__esModule", { value: true });
const { fee } = require("./fees");
const commands = { charge: () => fee() };
exports.default = { name: "shop", collections: {}, commands, sample: () => ["charge"] };`,
};

systemTest("sim loads a machine that was compiled to CommonJS, and stubs the timers of its files", async () => {
  await withProject(COMPILED_PROJECT, async (dir) => {
    const output = await simulate(`${dir}/shop.js`);
    assertStringIncludes(output, PASSED);
    assertStringIncludes(output, "fees.js:2: setTimeout runs outside any command");
  });
});

systemTest("the source hash covers required files and the targets of #names, and no other file", async () => {
  await withProject({
    "package.json": { imports: { "#a": { node: "./a.js" }, "#lib/*": "./lib/*.js", "#unused": "./unused.js" } },
    "node_modules/empty": "",
    "out/shop.js": 'require("./fees"); require("./rates"); require("#a"); require("#lib/b");',
  }, async (dir) => {
    Deno.mkdirSync(`${dir}/lib`);
    for (const name of ["out/fees.js", "out/rates.json", "a.js", "lib/b.js", "unused.js"]) {
      const before = sourceHash(`${dir}/out/shop.js`);
      await Deno.writeTextFile(`${dir}/${name}`, "1");
      assertEquals(sourceHash(`${dir}/out/shop.js`) === before, name === "unused.js", name);
    }
  });
});

longTest("a missing package, or a path that a package does not export, is reported with its line", async () => {
  for (const name of ["absent", "@shop/dual/a.js"]) {
    await withProject({ ...NODE_PROJECT, "helper.ts": `import "old";\nimport "${name}";` }, async (dir) => {
      assertStringIncludes(await simulate(`${dir}/shop.ts`), `helper.ts:2: cannot import "${name}". A package needs`);
    });
  }
});

longTest("a machine uses the imports and scopes of its deno.json, with an empty cache", async () => {
  await using registry = new Registry();
  await withProject({
    "deno.jsonc": '{ "importMap": "./map.json" } // A comment.',
    "map.json": {
      imports: { "@/": "./lib/", one: "./absent.ts", std: "npm:deno-std@1.6.0", paths: "jsr:@std/path@1.1.6" },
      scopes: { "./lib/": { one: "./one.ts" } },
    },
    "one.ts": "export default 1;",
    "lib/a.ts": 'export { default } from "one";',
    "helper.ts": `import one from "@/a.ts";
import { parse } from "std/yaml/parse.js";
import { basename } from "paths/posix";
export const values = [one, parse("1"), Number(basename("/1"))];`,
  }, async (dir) => assertStringIncludes(await simulate(`${dir}/shop.ts`, [], registry.env), PASSED));
});

/** Returns the flags that make the source act as the executable. */
function asExecutable(dir: string): string[] {
  const path = `${dirname(dir)}/standalone.js`;
  Deno.writeTextFileSync(path, 'Object.defineProperty(Deno, "build", { value: { ...Deno.build, standalone: true } });');
  return [`--preload=${path}`];
}

systemTest("the executable imports packages from node_modules", async () => {
  await withProject(NODE_PROJECT, async (dir) => {
    assertStringIncludes(await simulate(`${dir}/shop.ts`, asExecutable(dir)), PASSED);
  });
});

longTest(
  "for a package that it cannot download, the executable prints a command whose bundle it can load",
  async () => {
    // Deno would download the package, so the file throws the compile runtime's error until it is bundled.
    const own = `if (import.meta.url.endsWith("own.ts")) throw new Error("Module not found: jsr:@shop/fees@1");
export default 1;`;
    await withProject({ ...NODE_PROJECT, "own.ts": own }, async (dir) => {
      const flags = asExecutable(dir);
      const [, command = "false"] = /Run: (.*)/.exec(await simulate(`${dir}/shop.ts`, flags)) ?? [];
      const options = { args: ["-c", command], cwd: "/", env: { PATH: dirname(Deno.execPath()) } };
      const { success, stderr } = await new Deno.Command("/bin/sh", options).output();
      assert(success, `${command}: ${new TextDecoder().decode(stderr)}`);
      assertStringIncludes(await simulate(`${dir}/shop.bundle.mjs`, flags), PASSED);
    });
  },
);
