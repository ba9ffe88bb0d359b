// Checks architecture.md, design.md and the reading list against the source.
import { readdirSync } from "node:fs";
import type { PaxosClient } from "../../src/client/client.ts";
import { loadComposition } from "../../src/server/user_code/node_file.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read, sectionOf } from "../support/documents.ts";
import { importsOf, tokensOf } from "../support/source.ts";
import { Servers } from "../support/servers.ts";
import { GROUPS } from "./layers.ts";

const page = () => read("src/docs/internals/architecture.md");

/** Asserts that `act` calls the methods that a section lists, in that order. */
async function assertPath(title: string, master: boolean, act: (client: PaxosClient) => Promise<void>): Promise<void> {
  const listed = [...sectionOf(page(), title).matchAll(/\[`(\w+)\.(\w+)`\]\(\.\.\/\.\.\/([\w./]+)\)/g)];
  assert(listed.length > 5, `${listed.length} methods`);
  const calls: string[] = [];
  using undo = new DisposableStack();
  for (const [, className, method, file] of listed) {
    const { [className!]: { prototype } } = await import(`../../src/${file}`);
    const original = prototype[method!];
    if (original.name === "traced") continue;
    undo.defer(() => prototype[method!] = original);
    prototype[method!] = function traced(...args: unknown[]): unknown {
      calls.push(`${className}.${method}`);
      return original.apply(this, args);
    };
  }
  await using servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name, { master })));
  const hasMaster = () => [...servers.running.values()].some(({ node }) => node.isMaster);
  if (master) await servers.until("there is a master", hasMaster);
  const client = await servers.client();
  await client.propose("first");
  calls.splice(0, calls.length, "Messenger.run");
  await act(client);
  let at = -1;
  for (const [, className, method] of listed) {
    at = calls.indexOf(`${className}.${method}`, at + 1);
    assert(at >= 0, `${className}.${method} is not called there: ${calls.join(", ")}`);
  }
}

systemTest("a write calls the methods that architecture.md lists, in that order", async () => {
  await assertPath("One write", true, async (client) => assertEquals((await client.propose("x")).outcome, "chosen"));
});

systemTest("a read calls the methods that architecture.md lists, in that order", async () => {
  await assertPath("One read", false, async (client) => assertEquals(Object(await client.get()).value, "first"));
});

systemTest("architecture.md has under 1,500 words", () => {
  const words = page().text.replace(/\]\(.*?\)/g, "").split(/\s+/).filter((word) => /\w/.test(word));
  assert(words.length < 1500, `${words.length} words`);
});

systemTest("design.md lists the classes that serve runs, with and without --master, in order", async () => {
  const tables = sectionOf(read("src/docs/internals/design.md"), "The stack of classes").split(/^\| Class .*$/m).slice(
    1,
  );
  const [common, following, master] = tables.map((table) =>
    [...table.matchAll(/^\| \[`(\w+)`\]\(\.\.\/\.\.\/([\w./]+)\)/gm)].map(([, name, file]) => {
      assert(new RegExp(`class ${name}\\b`).test(read(`src/${file}`).text), `${file} does not declare ${name}`);
      return name!;
    })
  );
  for (const [isMaster, own] of [[false, following!], [true, master!]] as const) {
    const { nodeClass } = await loadComposition(undefined, isMaster);
    assertEquals([...common!, ...own], ancestryOf(nodeClass));
  }
});

/** Returns the names of a class and its ancestors, the base first. */
function ancestryOf(Class: { readonly name: string }): string[] {
  return Class === Function.prototype ? [] : [...ancestryOf(Object.getPrototypeOf(Class)), Class.name];
}

systemTest("architecture.md lists every folder of src, in the order that imports follow", () => {
  const listed = [...sectionOf(page(), "Layers").matchAll(/^\| \[([\w.]+)\]\(\.\.\/\.\.\/\1/gm)].map(([, name]) =>
    name!
  );
  const folders = [...Deno.readDirSync(new URL("../../src/", import.meta.url))].filter(({ isDirectory }) =>
    isDirectory
  );
  assertEquals([...listed, "docs"].sort(), [...folders.map(({ name }) => name), "mod.ts"].sort());
  assertEquals(listed.filter((name) => GROUPS.includes(name)), GROUPS.filter((name) => listed.includes(name)));
});

systemTest("the reading list has every file of src/paxos, and each imports only files listed before it", () => {
  const rows = read("src/paxos/README.md").text.split("\n## ")[0]!.matchAll(/^\| \[([\w/.]+)\]/gm);
  const listed = [...rows].map(([, path]) => path!);
  const files = readdirSync(new URL("../../src/paxos/", import.meta.url), { recursive: true, encoding: "utf8" });
  // core.ts only exports the others.
  assertEquals([...listed, "core.ts"].sort(), files.filter((path) => path.endsWith(".ts")).sort());
  for (const [index, path] of listed.entries()) {
    for (const { text } of importsOf(tokensOf(read(`src/paxos/${path}`).text))) {
      const imported = new URL(text, `file:///src/paxos/${path}`).pathname.replace("/src/paxos/", "");
      assert(listed.slice(0, index).includes(imported), `${path} imports ${text}`);
    }
  }
});
