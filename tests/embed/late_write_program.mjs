// An application without error handlers, whose commands leave writes behind. Argument: the package's name.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const [name, directory, role] = process.argv.slice(2);

if (role === undefined) {
  console.log("late writes are printed, and only an error of the application ends the process");
  const importMap = new URL("../../src/npm_import_map.json", import.meta.url);
  const flags = "Deno" in globalThis ? ["run", "-A", `--import-map=${importMap}`] : [];
  const args = [...flags, fileURLToPath(import.meta.url), name, directory, "application"];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 60_000 });
  assert.equal(stdout.trim(), "0 notes", stderr);
  for (const command of ["awaits", "wraps", "defers", "hides"]) {
    const line = new RegExp(`Node A: the command ${command} has used a collection.*late_write_program`, "g");
    assert.equal(stderr.match(line)?.length, 1, stderr);
  }
  assert.match(stderr, /the application's own/);
  assert.equal(status, 1);
} else {
  const { runNode } = await import(`${name}/server`);
  const { collection, machine } = await import(`${name}/machine`);
  const setLater = async (notes, id) => notes.set(id, await "text");
  const commands = {
    awaits: ({ notes }) => [1, 2, 3].forEach((id) => setLater(notes, id)),
    wraps: ({ notes }) => void setLater(notes, 1).catch((cause) => Promise.reject(new Error("wrapped", { cause }))),
    defers: ({ notes }) => void setTimeout(() => notes.delete(1)),
    hides: ({ notes }) => void setLater(notes, 1).catch(() => {}),
  };
  const queries = { count: ({ notes }) => notes.count() };
  const Notes = machine({ name: "notes", collections: { notes: collection() }, commands, queries });
  const node = await runNode({ machine: Notes, stateDir: `${directory}/late` });
  const notes = node.client.connect(Notes);
  for (const command in commands) await notes.do(command);
  // Timers fire in order, so that of `defers` has fired afterwards.
  await sleep(1);
  console.log(`${await notes.ask("count")} notes`);
  Promise.reject(new Error("the application's own"));
}
