// `paxos sim --node` with a keyed machine.
import { dryRun, failureLines } from "../../src/cli/sim/dry_run.ts";
import { reportDryRun } from "../../src/cli/sim/dry_run_report.ts";
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { definitionOf } from "../../src/cli/sim/machine_definition.ts";
import { tallyLines } from "../../src/cli/sim/tallies.ts";
import { type Collection, collection, defineMachine, type StateMachine } from "../../src/machine/machine.ts";
import { BRIEF_STORM_MS } from "../../src/sim/faults/fault_profile.ts";
import { replay } from "../../src/sim/shrink/replay.ts";
import { record } from "../../src/sim/shrink/schedule.ts";
import { shrink } from "../../src/sim/shrink/shrink.ts";
import { runStorm, Storm, type Subject } from "../../src/sim/storms/storm.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { withoutStackTraces } from "../support/stack_traces.ts";
import { longTest } from "../permissions.ts";
import { addBallast } from "./ballast.ts";
import { isFetch } from "../../src/node/protocol/sync.ts";

type MachineClass = new () => StateMachine;

function counter(next: (count: number) => number, everyNode = false) {
  return defineMachine({
    name: "counter",
    everyNode,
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
const Single = defineMachine({
  name: "counter",
  initial: { n: 0 },
  commands: { add: (state) => ++state.n },
  sample: () => ["add"],
});

function upgrading(previous: MachineClass, convert: (count: number) => number, everyNode = false): MachineClass {
  const upgrade = ({ counts }: { counts: Collection<"n", number> }, old?: { n: number }) =>
    counts.set("n", convert(old?.n ?? counts.get("n") ?? 0));
  return defineMachine({ ...Correct.definition, version: 2, previous, upgrade, everyNode });
}

function fail(): never {
  throw new Error("too many");
}

function subjectOf(Machine: MachineClass): Subject {
  const { sample, check } = definitionOf(new Machine())!;
  return { createMachine: () => new Machine(), sample, check, nodes: 3, founded: true, stormMs: BRIEF_STORM_MS };
}

/** Fails if the time between two commands is in the range. */
function failingAfter(minMs: number, maxMs: number): MachineClass {
  return defineMachine({
    ...Correct.definition,
    commands: {
      step({ counts }, _: void, { now }) {
        const elapsed = now - counts.get("n")!;
        counts.set("n", elapsed >= minMs && elapsed <= maxMs ? -1 : now);
      },
    },
  });
}

const GENES = { seed: 1, forks: [] };
let outside = 0;

Deno.test("the dry run finds each kind of bug in a keyed machine, with the fewest commands", () => {
  const bugs: readonly (readonly [MachineClass, RegExp])[] = [
    [Negative, /^step step leaves counts\/n = -1 .*the count is negative/],
    [counter(() => Date.now(), true), /^step leaves .*called Date.now\(\)/],
    [counter(() => Math.random(), true), /^step leaves .*called Math.random\(\)/],
    [counter(() => ++outside, true), /^step leaves .*All state must be in the collections/],
    [counter(() => Object().a.b), /^step .*TypeError/],
    [defineMachine({ ...Correct.definition, check: () => false }), /^step .*check returned false/],
    [defineMachine({ ...Correct.definition, check: () => Promise.reject() }), /^step .*check must not be async/],
    [defineMachine({ ...Correct.definition, commands: { async step() {} } }), /^step .*step must not be async/],
    [failingAfter(0, 0), /^step step leaves/],
    [failingAfter(1, 49), /^step \(\d ms later\) step leaves/],
    [failingAfter(3 * 86_400_000, Infinity), /^step \(\d+ d later\) step leaves/],
    [upgrading(Correct, fail), /^upgrade cannot be upgraded to version 2: too many/],
    [upgrading(Correct, (count) => count > 1 ? fail() : count), /^step step upgrade cannot be upgraded/],
    [upgrading(Single, (count) => count > 1 ? fail() : count), /^add add upgrade cannot be upgraded/],
    [upgrading(Single, (count) => -count), /^add upgrade leaves .*the count is negative/],
    [upgrading(Correct, () => Date.now(), true), /^upgrade leaves .*called Date.now\(\)/],
  ];
  for (const [Machine, expected] of bugs) {
    assertMatch(failureLines(dryRun(() => new Machine()).mistake!).join(" ").replace(/ +/g, " ").trim(), expected);
  }
});

Deno.test("the dry run recognizes an async command by its promise, not by the words of a refusal", () => {
  const mistakeOf = (step: () => unknown) => {
    const Machine = defineMachine({
      name: "counter",
      collections: { items: collection<string, unknown>() },
      commands: { step, grow: ({ items }) => addBallast(items) },
    });
    const { mistake, isGuessed, tallies } = dryRun(() => new Machine());
    assert(tallies.get("step")!.refused > 0);
    return mistake && { isGuessed };
  };
  assertEquals(mistakeOf(() => Promise.resolve()), { isGuessed: false });
  const refuse = () => {
    throw new Error("a payment must not be async");
  };
  assertEquals(mistakeOf(refuse), null);
});

Deno.test("a single-object machine passes despite async and false, and its tally explains the refusals", () => {
  using _ = withoutStackTraces();
  const Machine = defineMachine({ ...Single.definition, commands: { async add() {} }, check: () => false });
  const { mistake, tallies } = dryRun(() => new Machine());
  assertEquals(mistake, null);
  assertMatch(tallyLines(tallies)[0]!, /0 chosen.*first refusal: add must not be async/);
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

longTest("correct machines pass: without sample, after a buggy version, and with a state of another shape", () => {
  const { sample: _, ...unsampled } = Correct.definition;
  const Reshaped = defineMachine({
    name: "counter",
    version: 2,
    previous: Single,
    initial: { counts: { n: 0 } },
    upgrade: (counts: { n: number }) => ({ counts }),
    commands: { step: ({ counts }) => ++counts.n },
    sample: (_, { counts }) => ["step", counts.n],
    check: ({ counts }) => assert(counts.n >= 0),
  });
  for (const Machine of [defineMachine(unsampled), upgrading(Negative, Math.abs), Reshaped]) {
    const { mistake, tallies } = dryRun(() => new Machine());
    assertEquals(mistake, null);
    assert(tallies.get("step")!.changed > 1500);
    assertEquals(runStorm(GENES, subjectOf(Machine)).violation, null);
  }
});

Deno.test("storms find a module variable of a keyed machine that runs on every node, and a failing upgrade", () => {
  assertEquals(runStorm(GENES, subjectOf(counter(() => ++outside, true))).violation?.kind, "chain");
  assertStringIncludes(runStorm(GENES, subjectOf(upgrading(Correct, fail))).violation!.message, "version 2: too many");
});

longTest("a storm passes a machine whose state has names that V8's parser would confuse", () => {
  // The objects must not be neighbours in one list for that.
  const twins = (n: number) => [[{ twin: n, "a\\": 1 }], [{ twin: n, 'a"': 1 }]];
  const Machine = defineMachine({
    name: "twins",
    initial: { n: 0, twins: twins(0) },
    commands: { step: (state) => void (state.twins = twins(++state.n)) },
    sample: () => ["step"],
    check: (state) => assertEquals(state.twins, twins(state.n)),
  });
  assertEquals(runStorm(GENES, subjectOf(Machine)).violation, null);
});

longTest("a storm that breaks a keyed machine's invariant shrinks to two commands, and replays", () => {
  const subject = subjectOf(Negative);
  const { schedule } = shrink(record(GENES, subject).schedule, subject)!;
  assertEquals(schedule.events.filter(({ act }) => act.kind === "call").length, 2);
  assertStringIncludes(replay(schedule, subject).violation!.message, "the count is negative");
});

longTest("a storm refills a node in few slices, however many items the machine has written", () => {
  const Large = defineMachine({
    name: "counter",
    version: 2,
    previous: Correct,
    collections: { items: collection<number, number>() },
    commands: { step() {} },
    upgrade({ items }) {
      for (let key = 0; key < 500; key++) items.set(key, 0);
    },
  });
  const cursors = new Set<string>();
  for (let seed = 0; cursors.size === 0 && seed < 50; seed++) {
    const storm: Storm = new Storm({ seed, forks: [] }, { ...subjectOf(Large), restless: true }, () => {
      for (const { content } of storm.world.inFlight.values()) {
        if (content.kind !== "peer" || !isFetch(content.message)) continue;
        for (const cursor of JSON.stringify(content).match(/k_machine\/items[^"]*/) ?? []) cursors.add(cursor);
      }
    });
    assertEquals(storm.run().violation, null);
  }
  assert(cursors.size > 0 && cursors.size < 30, `${cursors.size} slices`);
});
