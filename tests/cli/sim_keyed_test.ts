// `paxos sim --node` with a state machine.
import { dryRun, failureLines } from "../../src/cli/sim/dry_run.ts";
import { reportDryRun } from "../../src/cli/sim/dry_run_report.ts";
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { definitionOf, optionsOf } from "../../src/cli/sim/machine_definition.ts";
import { tallyLines } from "../../src/cli/sim/tallies.ts";
import {
  collection,
  type CommandsOf,
  machine,
  type MachineDefinition,
  type Schema,
} from "../../src/machine/machine.ts";
import { BRIEF_STORM_MS } from "../../src/sim/faults/fault_profile.ts";
import { replay } from "../../src/sim/shrink/replay.ts";
import { record } from "../../src/sim/shrink/schedule.ts";
import { shrink } from "../../src/sim/shrink/shrink.ts";
import { runStorm, Storm, type Subject } from "../../src/sim/storms/storm.ts";
import type { Replicable } from "../../src/machine/program.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { addBallast } from "./ballast.ts";

type MachineClass = new () => Replicable;
type Counts = typeof Correct.definition.collections;

function counter(next: (count: number) => number) {
  return machine({
    name: "counter",
    collections: { counts: collection<"n", number>() },
    commands: { step: ({ counts }) => counts.set("n", next(counts.get("n") ?? 0)) },
    sample: () => ["step"],
    check({ counts }) {
      if (counts.get("n")! < 0) throw new Error("the count is negative");
    },
  });
}

const Correct = counter((count) => count + 1);
const Negative = counter((count) => count === 1 ? -1 : count + 1);

/** Returns `Correct` with some other options. */
function variant(changes: Partial<MachineDefinition<Schema, CommandsOf<Counts>, object>>): MachineClass {
  return machine({ ...optionsOf(Correct.definition), ...changes } as never);
}

function subjectOf(Machine: MachineClass): Subject {
  const { sample, check } = definitionOf(new Machine());
  return { createMachine: () => new Machine(), sample, check, nodes: 3, founded: true, stormMs: BRIEF_STORM_MS };
}

/** Fails if the time between two commands is in the range. */
function failingAfter(minMs: number, maxMs: number): MachineClass {
  return variant({
    commands: {
      step({ counts }, _: void, { now }) {
        const elapsed = now - counts.get("n")!;
        counts.set("n", elapsed >= minMs && elapsed <= maxMs ? -1 : now);
      },
    },
  });
}

const GENES = { seed: 1, forks: [] };

Deno.test("the dry run finds each kind of bug, with the fewest commands", () => {
  const bugs: readonly (readonly [MachineClass, RegExp])[] = [
    [Negative, /^step step leaves counts\/n = -1 .*the count is negative/],
    [counter(() => Object().a.b), /^step .*TypeError/],
    [variant({ check: () => false }), /^step .*check returned false/],
    [variant({ check: () => Promise.reject() }), /^step .*check must not be async/],
    [variant({ commands: { async step() {} } }), /^step .*step must not be async/],
    [failingAfter(0, 0), /^step step leaves/],
    [failingAfter(1, 49), /^step \(\d ms later\) step leaves/],
    [failingAfter(3 * 86_400_000, Infinity), /^step \(\d+ d later\) step leaves/],
  ];
  for (const [Machine, expected] of bugs) {
    assertMatch(failureLines(dryRun(() => new Machine()).mistake!).join(" ").replace(/ +/g, " ").trim(), expected);
  }
});

Deno.test("the dry run recognizes an async command by its promise, not by the words of a refusal", () => {
  const mistakeOf = (step: () => unknown) => {
    const Machine = machine({
      name: "counter",
      collections: { items: collection<string, unknown>() },
      commands: { step, grow: ({ items }) => addBallast(items) },
    });
    const { mistake, isGuessed, tallies } = dryRun(() => new Machine());
    assertMatch(tallyLines(tallies)[0]!, /0 chosen.*first refusal: .*must not be async/);
    return mistake && { isGuessed };
  };
  assertEquals(mistakeOf(() => Promise.resolve()), { isGuessed: false });
  const refuse = () => {
    throw new Error("a payment must not be async");
  };
  assertEquals(mistakeOf(refuse), null);
});

Deno.test("a storm gives the reason for a failed check before the items", () => {
  assertMatch(runStorm(GENES, subjectOf(Negative)).violation!.message, /^the count is negative; .* counts\/n = -1/);
});

Deno.test("with --seed, a bug that the dry run finds is only a note", () => {
  const notes: string[] = [];
  const terminal = {
    note(text: string) {
      notes.push(text);
    },
  } as Terminal;
  assertEquals(reportDryRun(() => new Negative(), "/m.ts", terminal, { json: true, seed: "6" }), null);
  assertMatch(notes.join(), /even without a cluster.*the count is negative/s);
});

longTest("a correct machine without sample passes", () => {
  const { sample: _, ...options } = optionsOf(Correct.definition);
  const Machine = machine(options as never);
  const { mistake, tallies } = dryRun(() => new Machine());
  assertEquals(mistake, null);
  assert(tallies.get("step")!.changed > 1500);
  assertEquals(runStorm(GENES, subjectOf(Machine)).violation, null);
});

longTest("a storm passes a machine whose state has names that V8's parser would confuse", () => {
  // The objects must not be neighbours in one list for that.
  const twins = (n: number) => [[{ twin: n, "a\\": 1 }], [{ twin: n, 'a"': 1 }]];
  const Machine = machine({
    name: "twins",
    collections: { items: collection<"last", { n: number; twins: unknown }>() },
    commands: {
      step({ items }) {
        const n = (items.get("last")?.n ?? 0) + 1;
        items.set("last", { n, twins: twins(n) });
      },
    },
    sample: () => ["step"],
    check({ items }) {
      for (const [, item] of items.scan()) assertEquals(item.twins, twins(item.n));
    },
  });
  assertEquals(runStorm(GENES, subjectOf(Machine)).violation, null);
});

longTest("a storm that breaks a machine's invariant shrinks to two commands, and replays", () => {
  // Other storms may send both commands in one batch.
  const subject = { ...subjectOf(Negative), bare: true };
  const { schedule } = shrink(record(GENES, subject).schedule, subject)!;
  assertEquals(schedule.events.filter(({ act }) => act.kind === "call").length, 2);
  assertStringIncludes(replay(schedule, subject).violation!.message, "the count is negative");
});

longTest("a storm transfers the store to a node in few messages, however many items it has", () => {
  const Large = machine({
    name: "counter",
    collections: { items: collection<number, number>() },
    commands: {
      fill({ items }) {
        if (items.get(0) !== undefined) return;
        for (let key = 0; key < 500; key++) items.set(key, 0);
      },
    },
    sample: () => ["fill"],
  });
  const cursors = new Set<string>();
  for (let seed = 0; cursors.size === 0 && seed < 50; seed++) {
    const storm: Storm = new Storm({ seed, forks: [] }, { ...subjectOf(Large), restless: true }, () => {
      for (const { content } of storm.world.inFlight.values()) {
        if (content.kind !== "peer" || content.message.type !== "fetch") continue;
        for (const cursor of JSON.stringify(content).match(/k_machine\/items[^"]*/) ?? []) cursors.add(cursor);
      }
    });
    assertEquals(storm.run().violation, null);
  }
  assert(cursors.size > 0 && cursors.size < 30, `${cursors.size} slices`);
});
