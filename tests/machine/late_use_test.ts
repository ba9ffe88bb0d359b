// Code that a call has left behind. tests/embed/late_write_program.mjs shows what it does to a process.
import { collection, machine, migrate, setTime, type Timers, walk } from "../../src/machine/machine.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { MachineCluster } from "./machine_cluster.ts";

/** Each way to use what the last call has received. */
let uses: (() => unknown)[] = [];

function keep(notes: object, timers?: Timers): void {
  const { byText } = Object(notes);
  const calls = [["get", 1], ["set", 1, "late"], ["delete", 1], ["scan"], ["count"]] as const;
  uses = calls.map(([method, ...given]) => () => Object(notes)[method](...given));
  if (byText) uses.push(byText.scan, byText.count);
  if (timers) uses.push(() => timers.schedule(2e12, "leak"), () => timers.cancel("id"));
}

function assertAllThrow(subject: string): void {
  assertEquals(uses.length >= 5, true);
  for (const use of uses.splice(0)) assertThrows(use, Error, `${subject} has used a collection or the timers after`);
}

const Notes = machine({
  name: "notes",
  collections: { notes: collection<number, string>().index("byText", (text) => [text], { unique: true }) },
  commands: {
    leak: ({ notes }, _: void, { timers }) => keep(notes, timers),
    fail({ notes }) {
      keep(notes);
      throw new Error("refused");
    },
    later: (_, __: void, { now, timers }) => timers.schedule(now + 1, "leak"),
  },
  queries: { peek: ({ notes }) => keep(notes) },
  versions: { 2: { calls: {}, data: walk("notes", ({ notes }, _item, _moment, timers) => keep(notes!, timers)) } },
});

Deno.test("collections, indexes and timers throw once their command, timer, query or migration has ended", () => {
  const notes = migrate(new Notes(), { version: 1, items: { notes: [[1, "old"]] } });
  assertAllThrow("a step of a migration");
  notes.do("leak");
  assertAllThrow("the command leak");
  assertThrows(() => notes.do("fail"), Error, "refused");
  assertAllThrow("the command fail");
  notes.ask("peek");
  assertAllThrow("the query peek");
  notes.do("later");
  setTime(notes, 10);
  assertAllThrow("the command leak");
});

Deno.test("a node tells its host once about a call whose collections are used later", () => {
  const cluster = new MachineCluster(Notes);
  const reported: Error[] = [];
  for (const { state } of cluster.nodes) state.program!.onLateUse = (error) => reported.push(error);
  assertEquals(cluster.command("leak").outcome, "chosen");
  assertAllThrow("the command leak");
  assertEquals(reported.length, 1);
});
