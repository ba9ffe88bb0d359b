// Members may run `Values` beside a subclass, so the direct writer and the adapter must agree.
import { Random } from "../../../src/machine/random.ts";
import type { Entry } from "../../../src/node/state/entry.ts";
import { MIN_QUOTA_BYTES } from "../../../src/node/state/limits.ts";
import { NEWEST_VERSION } from "../../../src/node/state/rules.ts";
import { SubclassWriter } from "../../../src/node/machine/older/replicated/subclass_writer.ts";
import { type NamedValue, Values } from "../../../src/node/state/values.ts";
import { assert, assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { type Command, randomCommand, Replica, set } from "./replica.ts";
import { OlderKinds } from "../../../src/node/machine/older/replicated/older_kinds.ts";

class Unchanged extends Values {}

class Reading extends Values {
  override read = (key: string): string | null => super.read(key);
}

/** Needs checkpoints, so a cluster never gives it a quota. */
class Saving extends Reading {
  override save = (): readonly NamedValue[] => super.save();
}

function anyCommand(random: Random, replica: Replica): Command {
  if (random.chance(0.8)) return randomCommand(random, replica);
  const key = random.pick(["", "a", "b", "*"]);
  const value = "x".repeat(random.chance(0.05) ? 300_000 : random.pick([0, 600]));
  const expectInstance = random.pick([0, replica.state.machine.decidedBy!(key) ?? 1]);
  return { value, ...(key !== "" && { key }), ...(random.chance(0.5) && { expectInstance }) };
}

/** Returns JSON, because the order of fields is replicated too. */
function effectOf(replica: Replica, commands: readonly Command[], entry: Entry): string {
  const { state, store, instanceNumber } = replica;
  const results = replica.apply(commands, entry).map(({ update: _, ...result }) => result);
  const listing = state.store && state.list({ key: "a", prefix: true }, Infinity, instanceNumber);
  const changes = [...store.history.since(instanceNumber)];
  return JSON.stringify([results, state.save(), store.contents.digest, changes, state.announced, listing]);
}

for (let version = 1; version <= NEWEST_VERSION; version++) {
  sampledTest(`both writers give the same results, changes and digests under protocol version ${version}`, (scale) => {
    const kinds = new Set<string | null>();
    const entries = scale(60, 150);
    // Odd seeds get a quota, and those from 6 on an upgrade.
    for (const seed of scale([0, 1, 6, 7], [0, 1, 2, 3, 4, 5, 6, 7])) {
      const random = new Random(seed);
      const direct = new Replica(version);
      const hasQuota = seed % 2 === 1;
      const machines = [new Unchanged(), hasQuota ? new Reading() : new Saving()];
      const adapted = machines.map((machine) => new Replica(version, machine));
      // Protocol version 3 gives a customized subclass the store only if it replaces a plain `Values`.
      for (const { state } of adapted) state.restore(direct.state.save());
      for (let at = 0; at < entries; at++) {
        const commands = Array.from({ length: random.below(4) }, () => anyCommand(random, direct));
        // A short run may not draw a value that is too large.
        if (at === 10) commands.push({ key: "a", value: "x".repeat(300_000) });
        const overdue = direct.store.leases.list.filter(() => random.chance(0.1));
        const entry: Entry = {
          expired: overdue.map(({ id, revision }) => [id, revision]),
          ...(hasQuota && at >= 20 && { quota: MIN_QUOTA_BYTES }),
          ...(seed >= 6 && at === entries / 2 && { version: NEWEST_VERSION }),
        };
        const expected = effectOf(direct, commands, entry);
        for (const other of adapted) {
          assertEquals(effectOf(other, commands, entry), expected, `seed ${seed}, entry ${at}`);
        }
        for (const { code } of JSON.parse(expected)[0]) kinds.add(code ?? "applied");
      }
    }
    for (const kind of ["applied", "step", "mismatch", "machine", "values_full"]) assert(kinds.has(kind), kind);
  });
}

Deno.test("only a subclass of Values gets the slower writer", () => {
  const countWriters = (machine: Values) => {
    const { writerFor } = OlderKinds.prototype;
    let count = 0;
    OlderKinds.prototype.writerFor = function (current) {
      const writer = writerFor.call(this, current);
      if (writer instanceof SubclassWriter) count++;
      return writer;
    };
    try {
      assertEquals(new Replica(NEWEST_VERSION, machine).run(set("k")), "ok");
    } finally {
      OlderKinds.prototype.writerFor = writerFor;
    }
    return count;
  };
  assertEquals(countWriters(new Values()), 0);
  assert(countWriters(new Unchanged()) > 0);
});

Deno.test("a method that a program replaces on a running Values is not bypassed", () => {
  for (const patch of [{ apply: () => ({ applied: false }) }, { refusal: () => "no" }]) {
    const replica = new Replica();
    assertEquals(replica.run(set("k")), "ok");
    Object.assign(replica.state.machine, patch);
    assertEquals(replica.run(set("k")), "refused");
  }
});
