// The files of the project in node_tools_test.ts.
import { read } from "../support/documents.ts";

export function fromGuide(pattern: RegExp): string {
  return pattern.exec(read("src/docs/guides/node-js.md").text)![0];
}

export const SHOP = `import assert from "node:assert";
import { stat } from "node:fs/promises";
import { collection, machine, Refusal } from "@paxos/client/machine";
export default machine({
  name: "shop",
  collections: { items: collection<string, unknown>() },
  commands: {
    put({ items }, item: object) {
      items.set("a", structuredClone(item));
      return item;
    },
    count({ items }) {
      items.set("count", Number(items.get("count") ?? 0) + 1);
      return items.get("count");
    },
    check: () => assert.fail("sold out"),
    refuse() { throw new Refusal({ left: [0] }); },
    wait: (): unknown => stat("."),
  },
  queries: { get: ({ items }) => items.get("a") },
});
`;

/** Returns a test file for Jest or Vitest. */
export function testsFor(runner: "jest" | "vi"): string {
  return `import { ConfigurationError, PaxosClient } from "@paxos/client";
import { runNode } from "@paxos/client/server";
import Shop from "./shop";
const item = { sizes: [{ eu: 42 }] };
let node: Awaited<ReturnType<typeof runNode>>;
beforeAll(async () => { node = await runNode({ temporary: true, machine: Shop, log() {} }); });
afterAll(() => node.stop());
afterEach(() => { ${runner}.useRealTimers(); });

test("a machine stores a clone", () => {
  const shop = new Shop();
  shop.do("put", item);
  expect(shop.ask("get")).toStrictEqual(item);
});
test("a node's answers are plain objects", async () => {
  const shop = node.client.connect(Shop);
  expect(await shop.do("put", item)).toStrictEqual(item);
  expect(await shop.ask("get")).toStrictEqual(item);
  const { data, cause } = Object(await shop.do("refuse").catch((error) => error));
  expect(data).toStrictEqual({ left: [0] });
  expect(cause).toBeInstanceOf(Object);
  for await (const answer of shop.watch("get")) return expect(answer).toStrictEqual(item);
});
test("a node's status is a plain object", async () => {
  const status = await node.client.status("A");
  expect(status).toBeInstanceOf(Object);
});
test("an assertion refuses a command with its message", async () => {
  await expect(node.client.connect(Shop).do("check")).rejects.toMatchObject({ kind: "refusal", message: "sold out" });
});
test("a promise of the runtime is noticed", () => {
  expect(() => new Shop().do("wait")).toThrow("must not be async");
});
test("bytes arrive over the network", async () => {
  const store = await runNode({ temporary: true });
  const client = await PaxosClient.open({ cluster: "embedded", nodes: { A: store.address } });
  try {
    for (const bytes of [Buffer.from([255]), new TextEncoder().encode("x".repeat(5000))]) {
      await client.kv.put("k", bytes);
      expect(Object(await client.kv.get("k")).entry.bytes).toStrictEqual(new Uint8Array(bytes));
    }
  } finally {
    client.close();
    await store.stop();
  }
});
test("a system error keeps its reason", async () => {
  await expect(runNode({ config: "missing.json" })).rejects.toThrow(ConfigurationError);
  await expect(runNode({ stateDir: "shop.ts/state" })).rejects.toThrow(/ENOTDIR, not a directory/);
});
test("a node works with fake timers", async () => {
  ${runner}.useFakeTimers();
  const other = await runNode({ machine: Shop, temporary: true });
  for (const { client } of [other, node]) expect(await client.connect(Shop).do("put", item)).toStrictEqual(item);
  await ${runner}.advanceTimersByTimeAsync(5000);
  expect(await other.client.connect(Shop).do("put", item)).toStrictEqual(item);
  ${runner}.useRealTimers();
  expect(await node.client.connect(Shop).do("put", item)).toStrictEqual(item);
  await other.stop();
});
`;
}

/** Uses every entry point. */
export const SERVICE = `import { PaxosClient } from "@paxos/client";
import { runNode } from "@paxos/client/server";
import Shop from "./shop.ts";
runNode({ machine: Shop, temporary: true }).then(async (node) => {
  const client = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
  console.log(await client.connect(Shop).do("count"));
  await runNode({ config: "missing.json" }).catch(({ name }) => console.log(name));
  client.close();
  await node.stop();
});`;

/** Takes the client's options as JSON. The larger value does not fit into a datagram. */
export const CLIENT = `import { PaxosClient } from "@paxos/client";
const client = await PaxosClient.open(JSON.parse(process.argv[2]));
const lease = await client.acquire("turn");
for (const length of [1, 500_000]) {
  await client.kv.put("k", "x".repeat(length));
  console.log((await client.kv.get("k")).entry.text.length);
}
await lease.release();
client.close();`;

export const ROUTE = `import { edition, getNode } from "../node.js";
import Shop from "../shop.ts";
export async function GET() {
  const { client } = await getNode();
  return Response.json({ edition, answer: await client.connect(Shop).do("count") });
}`;

export const VITE_CONFIG = `const configureServer = (server) => void server.middlewares.use(async (_, response) => {
  const { GET } = await server.ssrLoadModule("/app/route.js");
  response.end(await (await GET()).text());
});
export default { plugins: [{ name: "route", configureServer }] };`;

/** Runs the development server that its arguments name, and edits the module that has started the node. */
export const RELOAD = `import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs from "node:fs";
import { setTimeout } from "node:timers/promises";
const server = spawn(process.argv[2], [...process.argv.slice(3), "--port=3000"], { stdio: ["pipe", 2, 2], detached: true });
async function countIn(edition) {
  for (let attempts = 0; attempts < 600; attempts++, await setTimeout(100)) {
    const write = await fetch("http://127.0.0.1:3000").then((response) => response.json(), () => null);
    if (write?.edition === edition) return write.answer;
  }
}
try {
  assert.equal(await countIn("first"), 1);
  fs.writeFileSync("node.js", fs.readFileSync("node.js", "utf8").replace("first", "second"));
  assert(await countIn("second") > 1);
} finally {
  process.kill(-server.pid, "SIGKILL");
}`;
