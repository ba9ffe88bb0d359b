// Checks architecture.md against the source.
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read, sectionOf } from "../support/documents.ts";
import { importsOf, tokensOf } from "../support/source.ts";
import { Servers } from "../support/servers.ts";
import { layerOf } from "./layers.ts";

const page = () => read("src/docs/internals/architecture.md");

systemTest("a proposal calls the methods that architecture.md lists, in that order", async () => {
  const section = sectionOf(page(), "One proposal, from the socket to the disk and back");
  const listed = [...section.matchAll(/\[`(\w+)\.(\w+)`\]\(\.\.\/\.\.\/([\w./]+)\)/g)];
  assert(listed.length > 15, `${listed.length} methods`);
  const calls: string[] = [];
  for (const [, className, method, file] of listed) {
    const { [className!]: { prototype } } = await import(`../../src/${file}`);
    const original = prototype[method!];
    if (original.name === "traced") continue;
    prototype[method!] = function traced(...args: unknown[]): unknown {
      calls.push(`${className}.${method}`);
      return original.apply(this, args);
    };
  }
  await using servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name, { master: true })));
  await servers.until("there is a master", () => [...servers.running.values()].some(({ node }) => node.isMaster));
  const client = await servers.client();
  calls.splice(0, calls.length, "Messenger.run");
  assertEquals((await client.propose("x")).outcome, "chosen");
  let at = -1;
  for (const [, className, method] of listed) {
    at = calls.indexOf(`${className}.${method}`, at + 1);
    assert(at >= 0, `${className}.${method} is not called there: ${calls.join(", ")}`);
  }
});

systemTest("the reading order lists every layer after the layers that it imports", () => {
  const layers = [...sectionOf(page(), "Layers").matchAll(/^\| \[([\w.]+)\]\(\.\.\/\.\.\/\1/gm)].map(([, name]) =>
    name!
  );
  const source = [...Deno.readDirSync(new URL("../../src/", import.meta.url))];
  const folders = source.filter(({ isDirectory }) => isDirectory).map(({ name }) => name);
  assertEquals([...layers, "docs"].sort(), [...folders, "mod.ts"].sort());
  for (const [index, layer] of layers.entries()) {
    const above = new Set([...layers.slice(0, index + 1), "version.ts", "deprecated.ts"]);
    for (const path of filesOf(`src/${layer}`)) {
      for (const { text } of importsOf(tokensOf(read(path).text)).filter(({ text }) => text.startsWith("."))) {
        const imported = layerOf(new URL(text, `file:///${path}`).pathname.slice(1));
        assert(above.has(imported), `${path} imports ${text}`);
      }
    }
  }
});

function filesOf(path: string): string[] {
  if (path.endsWith(".ts")) return [path];
  const inside = [...Deno.readDirSync(new URL(`../../${path}/`, import.meta.url))];
  return inside.flatMap(({ name, isDirectory }) => {
    return isDirectory || name.endsWith(".ts") ? filesOf(`${path}/${name}`) : [];
  });
}

systemTest("each file of the reading list, and the example at its end, imports only files listed before it", () => {
  const rows = sectionOf(page(), "Multi-Paxos in 1,500 lines").matchAll(/^\| \[([\w/.]+)\]/gm);
  const listed = [...[...rows].map(([, path]) => `/src/${path}`), "/src/example.ts"];
  assert(listed.includes("/src/chain/chain.ts") && listed.includes("/src/strategies/resolution.ts"));
  for (const [index, path] of listed.entries()) {
    for (const { text } of importsOf(tokensOf(read(path.slice(1)).text))) {
      assert(listed.slice(0, index).includes(new URL(text, `file://${path}`).pathname), `${path} imports ${text}`);
    }
  }
});
