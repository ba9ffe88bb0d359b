// A project that links the checkout without JSR has copied a list of our imports from the manual of its day.
import { readdirSync } from "node:fs";
import { fromFileUrl, relative } from "@std/path";
import map from "../../src/npm_import_map.json" with { type: "json" };
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";

const ROOT = fromFileUrl(new URL("../../", import.meta.url));

/** Never edit these lists: users' copies would not follow. */
const SCOPE_0_5 = {
  "@std/cli/parse-args": "npm:deno-std@1.4.0/cli/parse_args.js",
  "@std/jsonc/parse": "npm:deno-std@1.4.0/jsonc/parse.js",
  "@std/path/posix/dirname": "npm:deno-std@1.4.0/path/posix/dirname.js",
  "@std/path/posix/from-file-url": "npm:deno-std@1.4.0/path/posix/from_file_url.js",
  "@std/path/posix/is-absolute": "npm:deno-std@1.4.0/path/posix/is_absolute.js",
  "@std/path/posix/join": "npm:deno-std@1.4.0/path/posix/join.js",
  "@std/path/windows": "npm:deno-std@1.4.0/path/windows/mod.js",
};
const SCOPE_0_6 = { ...SCOPE_0_5, "@std/yaml/parse": "npm:deno-std@1.4.0/yaml/parse.js" };

/** Runs paxos in a project whose registry refuses every request. */
async function paxos(scope: Record<string, string>, ...words: string[]): Promise<{ code: number; errors: string }> {
  using directory = temporaryDirectory("paxos-test-");
  await using registry = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen: () => {} },
    () => new Response(null, { status: 403 }),
  );
  const cwd = Deno.realPathSync(directory.path);
  const link = relative(cwd, ROOT);
  Deno.writeTextFileSync(`${cwd}/deno.json`, JSON.stringify({ links: [link], scopes: { [`${link}/src/`]: scope } }));
  // Only the parser finds this mistake, and the command then ends before it needs a cluster.
  Deno.writeTextFileSync(`${cwd}/list.yaml`, "- a\n");
  const { code, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--unstable-net", "@paxos/paxos/cli", ...words],
    cwd,
    env: { JSR_URL: `http://127.0.0.1:${registry.addr.port}/` },
  }).output();
  return { code, errors: new TextDecoder().decode(stderr) };
}

systemTest("the source has static imports of only those standard modules that the manual of 0.5 lists", () => {
  const files = readdirSync(`${ROOT}src`, { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith(".ts"));
  for (const path of files) {
    const names = read(`src/${path}`).text.match(/(?<=(?:from|import) ")@std\/[^"]+/g) ?? [];
    assertEquals(names.filter((name) => !(name in SCOPE_0_5)), [], `src/${path} must use import()`);
  }
});

longTest("a project with the scope of 0.5 loads every command, and is told what to add for YAML", async () => {
  const help = await paxos(SCOPE_0_5, "--help");
  assertEquals(help.code, 0, help.errors);
  const { code, errors } = await paxos(SCOPE_0_5, "kv", "import", "list.yaml");
  assertEquals(code, 2, errors);
  assertStringIncludes(errors, `add "@std/yaml/parse": "${map.imports["@std/yaml/parse"]}"`);
});

longTest("a project with the scope of 0.6 parses YAML", async () => {
  const { errors } = await paxos(SCOPE_0_6, "kv", "import", "list.yaml");
  assertStringIncludes(errors, "document 1 is a list");
});
