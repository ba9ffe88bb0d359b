import { assertEquals, assertStringIncludes } from "../assert.ts";
import { relink, type Source } from "./previous_imports.ts";

const SOURCE: Source = {
  modules: new Map([
    ["src/new/a.ts", "export const shared = 1;"],
    ["src/b.ts", "export const shared = 2;\nexport async function* split() {}\nexport class After {}"],
  ]),
  entryPoints: new Map([["src/mod.ts", "src/mod.ts"]]),
  renamed: { "src/a.ts#Before": "src/b.ts#After" },
};

Deno.test("relink follows internal names that were moved, split off or renamed", () => {
  const old = 'import { Before, shared, split as s } from "../src/a.ts";\nresolve("../src/a.ts");';
  const text = relink(old, SOURCE, () => {});
  assertStringIncludes(text, '{ After as Before } from "../src/b.ts"');
  assertStringIncludes(text, '{ shared as shared } from "../src/new/a.ts"');
  assertStringIncludes(text, '{ split as s } from "../src/b.ts"');
  assertStringIncludes(text, 'resolve("../src/new/a.ts")');
});

Deno.test("relink reports deleted and ambiguous names, and never repairs a public import", () => {
  const missing: string[] = [];
  const kept = ';\nimport { split } from "../src/mod.ts";';
  const old = `import { gone, shared, type T } from "../src/c.ts"${kept}`;
  assertEquals(relink(old, SOURCE, (name) => missing.push(name)), kept);
  assertEquals(missing, ["src/c.ts#gone", "src/c.ts#shared"]);
});

Deno.test("relink tells files of the same name apart by their folders", () => {
  const modules = new Map(
    ["server/http", "node/state"].map((folder) => [`src/${folder}/json.ts`, "export const x = 1;"]),
  );
  const text = relink('import { x } from "../src/state/json.ts";', { ...SOURCE, modules }, () => {});
  assertStringIncludes(text, '"../src/node/state/json.ts"');
});
