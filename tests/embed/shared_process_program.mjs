// An application that shares its process with a node. Arguments: the package's name, and a directory.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execFileSync } from "node:child_process";
import { open, openSync } from "node:fs";
import process from "node:process";

const [name, directory] = process.argv.slice(2);
const user = new AsyncLocalStorage();
const tenant = new AsyncLocalStorage();
tenant.enterWith(1);

console.log("the first request imports the package and starts the node");
const { start, Machine } = await user.run("first", async () => {
  const { runNode } = await import(`${name}/server`);
  const { collection, machine } = await import(`${name}/machine`);
  const who = () => user.getStore() ?? tenant.getStore() ?? "nobody";
  const calls = { commands: { write: who, enter: () => user.enterWith("eve") }, queries: { read: who } };
  const Machine = machine({ name: "who", collections: { items: collection() }, ...calls });
  const log = ({ kind, text }) => kind === "trouble" && warnings.push(text);
  return { Machine, start: () => runNode({ machine: Machine, stateDir: `${directory}/shared`, log }) };
});
const warnings = [];
const node = await user.run("first", start);
assert.deepEqual(warnings.filter((text) => text.includes("AsyncLocalStorage")), []);

console.log("calls see no request's store, and their callers keep theirs");
const connection = node.client.connect(Machine);
await connection.do("enter");
await Promise.all(["ann", "bob"].map((name) =>
  user.run(name, async () => {
    assert.equal(await connection.do("write"), "nobody");
    assert.equal(await connection.ask("read"), "nobody");
    assert.equal(user.getStore(), name);
  })
));

console.log("the node writes and stops while the application occupies libuv's threads");
const fifo = `${directory}/fifo`;
const hasPool = !("Deno" in globalThis) && process.platform !== "win32";
if (hasPool) {
  execFileSync("mkfifo", [fifo]);
  for (let job = 0; job < 4; job++) open(fifo, "r", () => {});
  for (let count = 0; count < 12; count++) {
    assert.equal((await node.client.kv.put(`page/${count}`, `${count % 10}`.repeat(500_000))).outcome, "chosen");
  }
}
assert.equal(await node.stop(), null);
if (hasPool) {
  const restarted = await start();
  assert((await restarted.client.get({ key: "page/1" })).value === "1".repeat(500_000), "a page is lost");
  await restarted.stop();
  openSync(fifo, "r+");
}
