// Checks the library's entry points: documentation, examples and dependencies.
import deno from "../../deno.json" with { type: "json" };
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { sourceFiles } from "../support/source.ts";
import { examplesIn, runExamples } from "./doc_examples.ts";

const root = new URL("../../", import.meta.url);

const ENTRIES: readonly (readonly [name: string, path: string])[] = Object.entries(deno.exports).map((
  [name, path],
) => [name.replace(".", deno.name), path.replace("./", "")]);

async function run(...args: string[]): Promise<{ success: boolean; stdout: string; stderr: string }> {
  const command = new Deno.Command(Deno.execPath(), { args, cwd: root, env: { NO_COLOR: "1" } });
  const { success, stdout, stderr } = await command.output();
  return { success, stdout: new TextDecoder().decode(stdout), stderr: new TextDecoder().decode(stderr) };
}

/** A symbol in the output of `deno doc --json`. */
interface Symbol {
  readonly name: string;
  readonly declarations: readonly { readonly kind: string }[];
}

systemTest(
  "deno.json exports exactly the seven entry points",
  () => {
    assertEquals(ENTRIES.map(([name]) => name), [
      "@paxos/paxos",
      "@paxos/paxos/core",
      "@paxos/paxos/client",
      "@paxos/paxos/machine",
      "@paxos/paxos/simulator",
      "@paxos/paxos/server",
      "@paxos/paxos/cli",
    ]);
  },
);

systemTest("every entry point passes deno doc --lint", async () => {
  const { success, stderr } = await run(
    "doc",
    "--lint",
    "--import-map=src/npm_import_map.json",
    ...ENTRIES.map(([, path]) => path),
  );
  assert(success, stderr);
});

longTest(
  "every exported class, function and constant appears in an example of its entry point",
  async () => {
    for (const [name, path] of ENTRIES) {
      const { stdout } = await run("doc", "--json", "--import-map=src/npm_import_map.json", path);
      const { nodes }: { nodes: Record<string, { symbols: Symbol[] }> } = JSON.parse(stdout);
      const values = Object.values(nodes).flatMap(({ symbols }) => symbols).filter(({ declarations }) =>
        declarations.some(({ kind }) => ["class", "function", "variable"].includes(kind))
      );
      const own = new Set(exportedValues(read(path).text));
      const names = [...new Set(values.map((symbol) => symbol.name))].filter((value) => own.has(value));
      assertEquals(names.length, own.size, `${name} exports ${[...own].filter((value) => !names.includes(value))}`);
      const imported = new Set(importedFrom(name, read(path).text));
      // Base classes are exported only to give a composition an explicit type.
      const expected = names.filter((value) => !value.endsWith("Base"));
      const unused = expected.filter((value) => !imported.has(value));
      assertEquals(unused, [], `${name} has no example of these`);
    }
  },
);

longTest("the examples in documentation comments type-check and run", async () => {
  // commands_test.ts runs the programs in src/docs, whose other code blocks are excerpts.
  const files = sourceFiles();
  const examples = examplesIn(files);
  assertEquals(examples.length, [...files.values()].join().match(/\* +```(ts|typescript|js)\b/g)!.length);
  const { success, report } = await runExamples(examples);
  assert(success && report.includes(`| ${examples.length} passed |`), report);
});

longTest("an example fails if it has a type error, throws, or does not print what it states", async () => {
  const failureOf = async (...lines: string[]) => {
    const source = lines.flatMap((line) => ["/**", " * ```ts", ` * ${line}`, " * ```", " */"]).join("\n");
    const { success, report } = await runExamples(examplesIn(new Map([["a.ts", source]])));
    assert(!success, report);
    return report;
  };
  // This is an error only under the project's compiler options.
  assertMatch(await failureOf("const first: number = [1].slice()[0];"), /TS2322.*a\.ts:3:/s);
  assertMatch(
    await failureOf('JSON.parse("{");', "console.log(1 + 1); // 22", "if (Date.now() < 0) console.log(1); // 1"),
    /SyntaxError.*prints 2 instead of 22.*never prints 1.*0 passed \| 3 failed/s,
  );
});

/** Returns the names of a module's value exports. */
function exportedValues(source: string): string[] {
  const code = source.replace(/\/\*[^]*?\*\//g, "");
  const declared = [...code.matchAll(/^export (?:const|function|class) (\w+)/gm)].map(([, name]) => name!);
  const listed = [...code.matchAll(/^export \{([^}]*)\}/gm)].flatMap(([, list]) => list!.split(","));
  return [...declared, ...listed.map((name) => name.trim()).filter((name) => name !== "" && !name.startsWith("type "))];
}

/** Returns the names that a module's examples import from this entry point. */
function importedFrom(entry: string, source: string): string[] {
  const text = source.replace(/^ +\* ?/gm, "");
  return [...text.matchAll(/^import \{([^}]*)\} from "([^"]*)";$/gm)]
    .filter(([, , from]) => from === entry)
    .flatMap(([, list]) => list!.split(",").map((name) => name.trim()));
}

/** A module in the output of `deno info --json`. */
interface Module {
  readonly specifier: string;
  readonly dependencies?: readonly Partial<Record<"code" | "type", { readonly specifier?: string }>>[];
}

systemTest("the entry points depend only on the standard library and js-yaml", async () => {
  const all = ENTRIES.map(([, path]) => `import "${new URL(path, root)}";`).join("");
  const program = `data:text/javascript,${encodeURIComponent(all)}`;
  const { stdout } = await run("info", "--json", "--import-map=src/npm_import_map.json", program);
  const { modules }: { modules: Module[] } = JSON.parse(stdout);
  const bySpecifier = new Map(modules.map((module) => [module.specifier, module]));
  for (const [name, path] of ENTRIES) {
    const reached = new Set([new URL(path, root).href]);
    for (const specifier of reached) {
      for (const { code, type } of bySpecifier.get(specifier)?.dependencies ?? []) {
        for (const target of [code, type]) if (target?.specifier?.startsWith(root.href)) reached.add(target.specifier);
      }
    }
    assert(reached.size >= 5, name);
  }
  const others = [...bySpecifier.keys()].filter((specifier) =>
    !specifier.startsWith(root.href) && !specifier.startsWith("node:") && !/^npm:\/?(deno-std|js-yaml)@/.test(specifier)
  );
  assertEquals(others, [program]);
});
