// `paxos sim --node` with migrations and indexes, with and without `--from`.
import { fromFileUrl } from "@std/path";
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { reportDryRun } from "../../src/cli/sim/dry_run_report.ts";
import { replayCommand } from "../../src/cli/sim/finding.ts";
import { definitionOf } from "../../src/cli/sim/machine_definition.ts";
import { collection, defineMachine, each, type StateMachine } from "../../src/machine/machine.ts";
import { PLAIN } from "../../src/sim/bugs/bug.ts";
import { runStorm } from "../../src/sim/storms/storm.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";

const prices = collection<string, { amount: number }>().index("byAmount", ({ amount }) => [amount]);

function shop(amount: number, changes: object = {}): () => StateMachine {
  const Shop = defineMachine({
    name: "shop",
    migrations: {},
    collections: { prices },
    commands: {
      stock({ prices }) {
        for (const [, price] of prices.byAmount.scan({ before: [0] })) Object(price).amount++;
        prices.set(amount < 0 ? `debt${prices.scan().length}` : "tea", { amount });
      },
    },
    sample: () => ["stock"],
    check: ({ prices }) => prices.scan().every(([key, price]) => price.amount === amount && key !== "debt1"),
    ...changes,
  });
  return () => new Shop();
}

function inCents(convert: (euros: number) => number): () => StateMachine {
  const step = each("prices", ({ amount }: { amount: number }) => ({ amount: convert(amount) }));
  return shop(100, { version: 2, migrations: { 2: step } });
}

function outputOf(createMachine: () => StateMachine, createDeployed?: () => StateMachine): string {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const terminal = { print, note: print } as Terminal;
  reportDryRun(createMachine, fromFileUrl(import.meta.url), terminal, { json: false }, createDeployed);
  return lines.join(" ").replace(/\s+/g, " ");
}

systemTest("the dry run checks a later version, watches what an index returns, and shows only items", () => {
  const output = outputOf(shop(-1, { version: 3 }));
  assertMatch(output, /changes the value of "debt0" in prices/);
  assertMatch(output, /stock stock leaves prices\/debt0 = \S+, prices\/debt1 = \S+ .*check returned false/);
});

systemTest("the dry run finds each kind of mistake in a deploy", () => {
  const negated = collection<string, { amount: number }>().index("byAmount", ({ amount }) => [-amount]);
  const mistakes: readonly (readonly [() => StateMachine, RegExp])[] = [
    [inCents(() => Object().a.b), /: stock upgrade .*the migration of \S+tea has failed.*_test.ts:\d+: The new file/],
    [inCents((euros) => 10 * euros), /: stock upgrade leaves prices\/tea = {"amount":10} .*check returned false/],
    [inCents(() => Math.min(100, Date.now())), /: stock upgrade .*calls Date.now\(\)/],
    [inCents(() => 100 + Math.floor(Math.random())), /: stock upgrade .*calls Math.random\(\)/],
    [shop(100), /: stock upgrade leaves .*check returned false/],
    [shop(100, { version: 2 }), /: upgrade .*a migration is missing/],
    [shop(1, { collections: { prices: prices.index("other", () => [0]) } }), /added without a new version/],
    [shop(1, { collections: { prices: negated } }), /: stock upgrade .*index prices.byAmount has changed/],
  ];
  for (const [createMachine, expected] of mistakes) assertMatch(outputOf(createMachine, shop(1)), expected);
});

longTest("the dry run names the migrations that it has not tested", () => {
  const correct = inCents((euros) => 100 * euros);
  assertMatch(outputOf(correct), /^note: migrations not tested: 2\. .*--from.*found no bugs/);
  assertMatch(outputOf(correct, shop(1)), /^A dry run without a cluster found no bugs/);
});

Deno.test("a storm reports a failing migration", () => {
  const buildOf = (createMachine: () => StateMachine) => ({ createMachine, ...definitionOf(createMachine())! });
  const subject = { ...PLAIN, ...buildOf(inCents(() => Object().a.b)), earlierBuilds: [buildOf(shop(1))] };
  const violations = Array(20).keys().map((seed) => runStorm({ seed, forks: [] }, subject).violation);
  assertEquals(violations.find(Boolean)?.rule, "every migration succeeds");
});

Deno.test("the replay command names the deployed file", () => {
  const job = { bug: null, master: false, nodes: null, nodeFile: "new.ts", fromFile: "old.ts", faults: [] };
  assertEquals(replayCommand(7, job), "paxos sim --seed 7 --node new.ts --from old.ts");
});
