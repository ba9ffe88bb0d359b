// The rehearsal of `paxos sim --node` finds the mistakes that people make, and shows them in a few commands.
import { mistakeLines, rehearse } from "../../src/cli/sim/rehearsal.ts";
import { defineMachine } from "../../src/machine/machine.ts";
import type { Command, StateMachine } from "../../src/node/state/state_machine.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import Counter from "../support/counter.ts";

/** A list of names, with one more command. */
function names(
  more: (names: string[], argument: undefined, moment: { random(): number; now: number }) => unknown,
  count: (names: string[]) => number = (names) => names.length,
) {
  return defineMachine({
    name: "names",
    initial: [] as string[],
    commands: { join: (names, name: string) => names.push(name), more },
    queries: { count },
    sample: (random) => random() < 0.5 ? ["join", random() < 0.5 ? "bob" : "ann"] : ["more"],
    check(names) {
      if (names.length > 5_000) throw new Error("too many names");
    },
  });
}

const sound = names((names, _, { random, now }) => [names[Math.floor(random() * names.length)], now]);

const MISTAKES: readonly (readonly [machine: new () => StateMachine, commands: number, says: string])[] = [
  [names((names) => names[Math.floor(Math.random() * names.length)]), 4, "asked for Math.random()"],
  [names((names) => names.push(String(Date.now()))), 1, "asked for Date.now()"],
  [names((names) => names.push(new Date().toISOString())), 1, "asked for Date.now()"],
  [names((names) => names.push(crypto.randomUUID())), 1, "asked for crypto.randomUUID()"],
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
    "The check of the machine fails: -1 is left",
  ],
];

Deno.test("each mistake of a machine is found, and told in as few commands as it needs", () => {
  for (const [Machine, commands, says] of MISTAKES) {
    const { mistake, isOdd } = rehearse(() => new Machine());
    assert(mistake !== null && !isOdd, says);
    const lines = mistakeLines(mistake);
    assertStringIncludes(lines.join("\n"), says);
    assertEquals(mistake.commands.length, commands, lines.join("\n"));
  }
});

Deno.test("a sound machine passes, and every command is counted", () => {
  const { mistake, tallies } = rehearse(() => new sound());
  assertEquals(mistake, null);
  const [join, more] = [tallies.get("join")!, tallies.get("more")!];
  assertEquals([join.chosen + more.chosen, join.changed, more.changed], [2_000, join.chosen, 0]);
  assert(Date.now() > 1.75e12 && Math.random() !== Math.random(), "clocks and chance are the real ones again");
});

Deno.test("a field that save forgets takes two commands to show, and an odd text is only a hint", () => {
  class Forgetful implements StateMachine {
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
  const { mistake, isOdd } = rehearse(() => new Forgetful());
  assertEquals([mistake?.commands.length, mistake?.what, isOdd], [
    2,
    "2, but 1 once the state was saved and restored",
    false,
  ]);
  const counter = rehearse(() => new Counter());
  assertEquals([counter.mistake?.commands.length, counter.isOdd], [2, true]);
});
