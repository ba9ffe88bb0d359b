// The dry run of `paxos sim --node` finds common state machine bugs and shrinks them to a few commands.
import { dryRun, failureLines } from "../../src/cli/sim/dry_run.ts";
import { collection, type CommandContext, machine } from "../../src/machine/machine.ts";
import type { Replicable } from "../../src/machine/program.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";

/** Defines a state machine over a list of names, with `more` as the command under test. */
function names(more: (names: readonly string[], context: CommandContext) => unknown) {
  return machine({
    name: "names",
    collections: { lists: collection<"names", string[]>() },
    commands: {
      join: ({ lists }, name: string) => lists.set("names", [...lists.get("names") ?? [], name].slice(-5)),
      more: ({ lists }, _: void, context) => more(lists.get("names") ?? [], context),
    },
    sample: (random) => random() < 0.5 ? ["join", random() < 0.5 ? "bob" : "ann"] : ["more"],
  });
}

const Account = machine({
  name: "account",
  collections: { balances: collection<"left", number>() },
  commands: { pay: ({ balances }, sum: number) => balances.set("left", (balances.get("left") ?? 3) - sum) },
  check({ balances }) {
    if (balances.get("left")! < 0) throw new Error(`${balances.get("left")} is left`);
  },
  sample: () => ["pay", 2],
});

const BUGGY_MACHINES: readonly (readonly [machine: new () => Replicable, commands: number, expected: string])[] = [
  [names((names) => names[0]!.length), 1, "TypeError"],
  [Account, 2, "The state machine's check() failed: -1 is left"],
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

Deno.test("the dry run passes a machine that uses clocks and random sources, and counts every command", () => {
  const Machine = names((names, { random, now }) => [names[Math.floor(random() * 5)], now, Math.random(), Date.now()]);
  const { mistake, tallies } = dryRun(() => new Machine());
  assertEquals(mistake, null);
  const join = tallies.get("join")!;
  const more = tallies.get("more")!;
  assertEquals([join.chosen + more.chosen, join.changed, more.changed], [2_000, join.chosen, 0]);
  assertEquals(more.varies, undefined);
  assert(Date.now() > 1.75e12 && Math.random() !== Math.random(), "Date.now or Math.random is still stubbed");
});

Deno.test("the dry run marks a failure as based on guessed commands if the machine defines no sample", () => {
  const Machine = machine({
    name: "numbers",
    collections: { values: collection<"last", number>() },
    commands: { keep: ({ values }, value: number = 0) => values.set("last", value) },
    check: ({ values }) => typeof (values.get("last") ?? 0) === "number",
  });
  const { mistake, isGuessed } = dryRun(() => new Machine());
  assertEquals([mistake?.commands.length, isGuessed], [1, true]);
});
