// Runs commands, pages of migrations and deploys in random order, beside a model that converts everything at once.
import { collection, each, machine, type MigrationStep, walk } from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/define/random.ts";
import { closesMachine, isClosedBy } from "../../src/machine/deploys/layout.ts";
import { Overlay } from "../../src/machine/run/commands/overlay.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { sampledTest } from "../permissions.ts";
import { MachineReplica } from "./machine_replica.ts";

const NAMES = ["a", "b"] as const;
type Name = typeof NAMES[number];

/** A value lists the steps that have converted it, so a missed, repeated or reordered step shows. */
const groupOf = (value: string) => value.length % 4;

function build(migrations: Record<number, MigrationStep[]>, index: string | null) {
  const plain = collection<number, string>();
  const items = plain.index((index ?? "none") as "by", (value) => groupOf(value) === 0 ? undefined : [groupOf(value)]);
  const declared = index === null ? plain as never : items;
  const Machine = machine({
    name: "model",
    versions: Object.fromEntries(Object.entries(migrations).map(([version, data]) => [version, { data, calls: {} }])),
    collections: { a: declared, b: declared },
    commands: {
      set: (db, [name, id, value]: [Name, number, string]) => db[name].set(id, value),
      remove: (db, [name, id]: [Name, number]) => db[name].delete(id),
    },
    queries: {
      all: (db, name: Name) => db[name].scan(),
      indexed: (db, name: Name) => db[name][index as "by"].scan({ reverse: true }),
    },
  });
  return new Machine();
}

function play(random: Random, seen: Set<string>) {
  const model = { a: new Map<number, string>(), b: new Map<number, string>() };
  const migrations: Record<number, MigrationStep[]> = {};
  let index: string | null = "first";
  let replica = new MachineReplica(build(migrations, index));
  const layout = () => replica.data().layout;
  const page = () => replica.apply(replica.page(() => random.chance(0.3)));
  const ask = (...call: unknown[]) => replica.ask(call);
  const step = (): MigrationStep => {
    const name = random.pick(NAMES);
    const mark = String(random.below(1000));
    const walks = random.chance(0.35);
    for (const [id, value] of model[name]) model[name].set(id, value + mark);
    if (!walks) return each(name, (value: string) => value + mark);
    model[name].delete(3);
    const uses = NAMES.filter((other) => other !== name && random.chance(0.3));
    for (const other of uses) for (const [id, value] of model[name]) model[other].set(id, value);
    return walk<string>(name, (db, [id, value]) => {
      if (id === 3) return db[name]!.delete(id);
      for (const target of [name, ...uses]) db[target]!.set(id, value + mark);
    }, random.chance(0.7) ? { uses } : undefined);
  };
  const check = (name: Name) => {
    const all = [...model[name]].sort(([a], [b]) => a - b);
    assertEquals(ask("all", name), all);
    if (index === null) return;
    const indexed = all.filter(([, value]) => groupOf(value) > 0).sort(([, a], [, b]) => groupOf(a) - groupOf(b));
    replica.indexes.finish();
    assertEquals(ask("indexed", name), indexed.reverse());
    if (layout().steps[0]?.kind === "each") seen.add("an index during a conversion");
  };
  page();
  for (let turn = 0; turn < 200; turn++) {
    if (random.chance(0.03)) {
      if (replica.rows.some(([key]) => key.startsWith("_machine/.converted/"))) seen.add("a switch with markers");
      do migrations[Object.keys(migrations).length + 2] = Array.from({ length: random.below(3) }, step); while (
        random.chance(0.3)
      );
      index = random.pick([index, index, "first", "second", null]);
      replica = new MachineReplica(build(migrations, index), replica.rows);
      replica.indexes.finish();
      page();
    }
    if (random.chance(0.4)) page();
    if (layout().steps.some(closesMachine)) continue;
    const name = random.pick(NAMES);
    const id = random.below(20);
    const value = random.chance(0.25) ? null : "x".repeat(random.below(4));
    const write = () => replica.do(value === null ? "remove" : "set", [name, id, value]);
    const { steps } = layout();
    if (isClosedBy(steps, name)) {
      assertThrows(write, Error, `the collection ${name} is being migrated`);
      continue;
    }
    const walkAt = steps.findIndex(({ uses }) => uses);
    const eachAt = steps.findIndex(({ target }) => target === name);
    if (walkAt >= 0 && eachAt >= 0) seen.add(`each ${eachAt < walkAt ? "before" : "after"} a walk`);
    write();
    if (value === null) model[name].delete(id);
    else model[name].set(id, value);
    check(name);
  }
  for (let pages = 0; layout().steps.length > 0; page()) assert(pages++ < 1000, "the migration does not end");
  for (const name of NAMES) check(name);
  const expected = 2 + model.a.size + model.b.size;
  assertEquals(replica.rows.length, expected, "markers are left");
}

sampledTest(
  "calls see complete indexes and each item converted once, for any timing of pages and deploys",
  (scale) => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= scale(6, 40); seed++) play(new Random(seed), seen);
    assertEquals([...seen].sort(), [
      "a switch with markers",
      "an index during a conversion",
      "each after a walk",
      "each before a walk",
    ]);
  },
);

Deno.test("an overlay yields the same rows backwards as forwards", () => {
  const random = new Random(1);
  const { rows } = new MachineReplica(build({}, null)).store;
  const keyOf = (number: number) => `${number}${["", "\uffff", "😀"][number % 3]}`;
  rows.load(Array.from({ length: 1500 }, (_, number) => [keyOf(2 * number), "old", 0]));
  const overlay = new Overlay(rows);
  for (let turn = 0; turn < 30; turn++) {
    overlay.add(Array.from({ length: 50 }, () => [keyOf(random.below(3000)), random.pick(["new", null])]));
    const key = keyOf(random.below(3000));
    assertEquals(
      [...overlay.before(key)].reverse().concat([...overlay.from(key)]).join(),
      [...overlay.from("")].join(),
    );
  }
});
