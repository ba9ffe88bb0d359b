// A project that links the checkout without JSR copies the list of our imports from the installation guide.
import { readdirSync } from "node:fs";
import { fromFileUrl, relative } from "@std/path";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { blocksOf, read } from "../support/documents.ts";

const ROOT = fromFileUrl(new URL("../../", import.meta.url));

/** Returns the guide's addition to deno.json. */
function guideSettings(): { nodeModulesDir: string; scopes: Record<string, Record<string, string>> } {
  return JSON.parse(blocksOf(read("src/docs/guides/install.md"), "json")[1]!);
}

/** Runs paxos in a project with a package.json, whose registry refuses every request. */
async function paxos(settings: object, ...words: string[]): Promise<{ code: number; errors: string }> {
  using directory = temporaryDirectory("paxos-test-");
  await using registry = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen: () => {} },
    () => new Response(null, { status: 403 }),
  );
  const cwd = Deno.realPathSync(directory.path);
  const link = relative(cwd, ROOT);
  const text = JSON.stringify({ links: ["../paxos"], ...settings });
  Deno.writeTextFileSync(`${cwd}/deno.json`, text.replaceAll("../paxos", link));
  Deno.writeTextFileSync(`${cwd}/package.json`, "{}");
  // Only the parser finds this mistake, and the command then ends before it needs a cluster.
  Deno.writeTextFileSync(`${cwd}/list.yaml`, "- a\n");
  const { code, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--unstable-net", "@paxos/paxos/cli", ...words],
    cwd,
    env: { JSR_URL: `http://127.0.0.1:${registry.addr.port}/` },
  }).output();
  return { code, errors: new TextDecoder().decode(stderr) };
}

systemTest("the installation guide lists exactly the standard modules that the source imports", () => {
  const files = readdirSync(`${ROOT}src`, { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith(".ts"));
  const names = files.flatMap((path) =>
    read(`src/${path}`).text.match(/(?<=(?:from |import |import\()")@std\/[^"]+/g) ?? []
  );
  assertEquals(new Set(names), new Set(Object.keys(guideSettings().scopes["../paxos/src/"]!)));
});

longTest("a project with the guide's settings loads every command, and parses YAML", async () => {
  const help = await paxos(guideSettings(), "--help");
  assertEquals(help.code, 0, help.errors);
  assertStringIncludes((await paxos(guideSettings(), "kv", "import", "list.yaml")).errors, "document 1 is a list");
});
