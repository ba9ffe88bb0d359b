// Follows the installation guide in a Deno project that has imports of its own.
import { fromFileUrl, relative } from "@std/path";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertStringIncludes } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { Registry } from "../release/registry.ts";
import { blocksOf, read } from "../support/documents.ts";

const root = fromFileUrl(new URL("../../", import.meta.url));

const FILES = {
  "lib/step.ts": "export const STEP = 7;",
  "count.ts": `import { collection, machine } from "@paxos/paxos/machine";
import { STEP } from "@/step.ts";
export default machine({
  name: "count",
  collections: { steps: collection<string, number>() },
  commands: { add: ({ steps }) => (steps.set("last", STEP), steps.get("last")) },
  sample: () => ["add"],
});`,
  "count_test.ts": `import { runNode } from "@paxos/paxos/server";
import Count from "./count.ts";
Deno.test("add", { sanitizeOps: true, sanitizeResources: true }, async () => {
  await using node = await runNode({ machine: Count, temporary: true });
  const count = node.client.connect(Count);
  // @ts-expect-error: there is no such command
  () => count.do("subtract");
  const added = await count.do("add");
  if (added !== 7 || node.address.port === 0) throw new Error(String(added));
});`,
};

/** Writes the project with the manual's first `blocks` parts of deno.json. Returns a function that runs Deno in it. */
function project(cwd: string, blocks: number, env: Record<string, string> = {}): (line: string) => Promise<string> {
  const parts = blocksOf(read("src/docs/guides/install.md"), "json").slice(0, blocks)
    .map((block) => JSON.parse(block.replaceAll("../paxos", relative(cwd, root))));
  Deno.writeTextFileSync(`${cwd}/deno.json`, JSON.stringify(Object.assign({ imports: { "@/": "./lib/" } }, ...parts)));
  Deno.mkdirSync(`${cwd}/lib`);
  for (const [name, text] of Object.entries(FILES)) Deno.writeTextFileSync(`${cwd}/${name}`, text);
  return async (line) => {
    const result = await new Deno.Command(Deno.execPath(), { args: line.split(" "), cwd, env }).output();
    const output = [result.stdout, result.stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
    assert(result.success, `deno ${line}: ${output}`);
    return output;
  };
}

longTest("a project that links the checkout keeps its imports in tests and --node files, without JSR", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const deno = project(directory.path, 2);
  // `npm install zod` leaves this file, and by default Deno then looks for all npm packages in node_modules.
  // The guide also installs the types of Node.js, which then replace Deno's own in the check of the linked source.
  const dependencies = { "@types/node": "26.6.13" };
  Deno.writeTextFileSync(`${directory.path}/package.json`, JSON.stringify({ dependencies }));
  await deno("test --allow-net=127.0.0.1 --allow-read --allow-write");
  assertStringIncludes(await deno("task paxos sim --node count.ts --seeds 1"), "no rule was broken");
});

longTest("with JSR, the link is all that a project needs", async () => {
  using directory = temporaryDirectory("paxos-test-");
  await using registry = new Registry();
  await project(directory.path, 1, registry.env)("test -A --no-check");
});
