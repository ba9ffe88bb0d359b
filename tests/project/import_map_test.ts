import deno from "../../deno.json" with { type: "json" };
import npm from "../../package.json" with { type: "json" };
import globalMap from "../../src/npm/global_import_map.json" with { type: "json" };
import localMap from "../../src/npm/local_import_map.json" with { type: "json" };
import map from "../../src/npm_import_map.json" with { type: "json" };
import { selfCommand, V8_FLAGS } from "../../src/cli/shared/self.ts";
import { VERSION } from "../../src/version.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { documents, read } from "../support/documents.ts";

const root = new URL("../../", import.meta.url);

/** The import maps for a checkout, a global npm installation and a local one. */
const MAPS = {
  "src/npm_import_map.json": map,
  "src/npm/global_import_map.json": globalMap,
  "src/npm/local_import_map.json": localMap,
};

Deno.test("each import map resolves itself, the package's exports and the imports of deno.json", () => {
  for (const [path, { imports }] of Object.entries(MAPS)) {
    const at = new URL(path, root);
    const named = new Map(Object.entries(imports).map(([name, target]) => [name, new URL(target, at).href]));
    assertEquals(named.get("#import-map"), at.href);
    for (const [name, target] of Object.entries(deno.exports)) {
      assertEquals(named.get(name.replace(".", deno.name)), new URL(target, root).href);
    }
    for (const [name, target] of Object.entries(map.imports).filter(([name]) => name.startsWith("@std/"))) {
      assert(name in deno.imports, name);
      const file = target.replace(`npm:deno-std@${npm.peerDependencies["deno-std"]}/`, "");
      assert(file !== target, target);
      // Only tests import these modules.
      if (path.startsWith("src/npm/") && ["@std/assert", "@std/jsonc/parse", "@std/path"].includes(name)) continue;
      assert(named.get(name)?.endsWith(path.startsWith("src/npm/") ? `/deno-std/${file}` : target), `${path}: ${name}`);
    }
  }
});

Deno.test("every installation gets the same version of js-yaml", () => {
  // The alias keeps npm from resolving the name to a project's own js-yaml, which may have another version.
  const pinned = [map.imports["js-yaml"], npm.peerDependencies["paxos-js-yaml"]];
  const specifier = "npm:js-yaml@5.7.1";
  assertEquals(new Set([...pinned, deno.scopes["./tests/"]["js-yaml"]]), new Set([specifier]));
  for (const { imports } of [globalMap, localMap]) assert(imports[specifier].includes("/paxos-js-yaml/"));
});

Deno.test("deno.json and the import map pin the same versions of the packages that only tests use", () => {
  for (const [name, target] of Object.entries(deno.scopes["./tests/"])) {
    assertEquals(Reflect.get(map.imports, name), target);
  }
});

systemTest("package.json, the documents and the release workflow pin the Deno version that CI tests", () => {
  const tested = /^deno_version=(.*)$/m.exec(read(".ci/common").text)![1];
  assertEquals(npm.peerDependencies.deno, tested);
  for (const { path, text } of [...documents(), read(".github/workflows/release.yml")]) {
    for (const [, pinned] of text.matchAll(/npx -y deno(?:@([\d.]+))?/g)) assertEquals(pinned, tested, path);
  }
});

Deno.test("tasks use the npm import map, unless they need JSR anyway", () => {
  const { compile, release, ...others } = deno.tasks;
  for (const { command } of [compile, release]) assert(!command.includes("--import-map"), command);
  for (const [name, task] of Object.entries(others)) {
    for (const command of task.command.split("&&")) {
      const loads = /^\s*deno (run|test|check|doc|compile) /.test(command);
      assertEquals(command.includes("--import-map=src/npm_import_map.json"), loads, `${name}: ${command}`);
    }
  }
});

systemTest("tasks, the shebang line that npm uses, and child processes start nodes with the V8 flags", () => {
  const { serve, paxos } = deno.tasks;
  assert(serve.command.includes(` ${V8_FLAGS} `), serve.command);
  assert(paxos.command.includes(` ${V8_FLAGS} `), paxos.command);
  assert(read("main.ts").text.includes(` ${V8_FLAGS} `));
  assert(selfCommand(["serve", "A"]).args.includes(V8_FLAGS));
});

Deno.test("the program, deno.json and package.json have the same version", () => {
  assertEquals([npm.name, npm.version], [deno.name, deno.version]);
  assertEquals(VERSION, deno.version);
});
