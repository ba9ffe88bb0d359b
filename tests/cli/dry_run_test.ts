// The dry run of `paxos sim --node` finds common state machine bugs and shrinks them to a few commands.
import { dryRun, failureLines } from "../../src/cli/sim/dry_run.ts";
import { defineMachine } from "../../src/machine/machine.ts";
import type { Command, StateMachine } from "../../src/node/state/state_machine.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import Counter from "../support/counter.ts";

/** Defines a state machine over a list of names, with `more` as the command under test. */
function names(
  more: (names: string[], argument: undefined, context: { random(): number; now: number }) => unknown,
  count: (names: string[]) => number = (names) => names.length,
) {
  return defineMachine({
    name: "names",
    everyNode: true,
    initial: [] as string[],
    commands: { join: (names, name: string) => names.push(name), more },
    queries: { count },
    sample: (random) => random() < 0.5 ? ["join", random() < 0.5 ? "bob" : "ann"] : ["more"],
    check(names) {
      if (names.length > 5_000) throw new Error("too many names");
    },
  });
}

const CorrectMachine = names((names, _, { random, now }) => [names[Math.floor(random() * names.length)], now]);

const BUGGY_MACHINES: readonly (readonly [machine: new () => StateMachine, commands: number, expected: string])[] = [
  [names((names) => names[Math.floor(Math.random() * names.length)]), 4, "called Math.random()"],
  [names((names) => names.push(String(Date.now()))), 1, "called Date.now()"],
  [names((names) => names.push(new Date().toISOString())), 1, "called new Date()"],
  [names((names) => names.push(crypto.randomUUID())), 1, "called crypto.randomUUID()"],
  [names((names) => names.push(NaN as unknown as string) && names.map(String).join()), 2, "must be plain data"],
  [names(() => 0, (names) => names.sort().length), 2, "the query count changes the state"],
  [names((names) => names[0]!.length), 1, "TypeError"],
  [
    defineMachine({
      name: "account",
      initial: { left: 3 },
      commands: { pay: (account, sum: number) => account.left -= sum },
      check({ left }) {
        if (left < 0) throw new Error(`${left} is left`);
      },
      sample: () => ["pay", 2],
    }),
    2,
    "The state machine's check() failed: -1 is left",
  ],
];

Deno.test("the dry run finds each kind of state machine bug and shrinks it to the fewest commands", () => {
  for (const [Machine, commands, expected] of BUGGY_MACHINES) {
    const { mistake, isGuessed } = dryRun(() => new Machine());
    assert(mistake !== null && !isGuessed, expected);
    const lines = failureLines(mistake);
    assertStringIncludes(lines.join("\n"), expected);
    assertEquals(mistake.commands.length, commands, lines.join("\n"));
  }
});

Deno.test("the dry run passes a correct state machine and counts every command", () => {
  const { mistake, tallies } = dryRun(() => new CorrectMachine());
  assertEquals(mistake, null);
  const join = tallies.get("join")!;
  const more = tallies.get("more")!;
  assertEquals([join.chosen + more.chosen, join.changed, more.changed], [2_000, join.chosen, 0]);
  assert(Date.now() > 1.75e12 && Math.random() !== Math.random(), "Date.now or Math.random is still stubbed");
});

Deno.test("the dry run finds a field missing from save(), and marks failures on edge-case input as guessed", () => {
  class IncompleteSave implements StateMachine {
    #calls = 0;
    #last = "";
    apply({ value }: Command) {
      this.#last = value!;
      return { applied: true, result: String(++this.#calls) };
    }
    read = () => this.#last;
    save = () => this.#last;
    restore = (last: unknown) => void (this.#last = last as string);
  }
  const { mistake, isGuessed } = dryRun(() => new IncompleteSave());
  assertEquals([mistake?.commands.length, mistake?.what, isGuessed], [
    2,
    "2, but 1 once the state was saved and restored",
    false,
  ]);
  const counter = dryRun(() => new Counter());
  assertEquals([counter.mistake?.commands.length, counter.isGuessed], [2, true]);
});
