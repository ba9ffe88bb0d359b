// `paxos sim --node` with migrations and indexes, with and without `--from`.
import { fromFileUrl } from "@std/path";
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { reportDryRun } from "../../src/cli/sim/dry_run_report.ts";
import { replayCommand } from "../../src/cli/sim/finding.ts";
import { definitionOf } from "../../src/cli/sim/machine_definition.ts";
import { collection, each, machine } from "../../src/machine/machine.ts";
import { PLAIN } from "../../src/sim/bugs/bug.ts";
import { runStorm } from "../../src/sim/storms/storm.ts";
import type { Replicable } from "../../src/machine/program.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";

const prices = collection<string, { amount: number }>().index("byAmount", ({ amount }) => [amount]);

function shop(amount: number, changes: object = {}): () => Replicable {
  const Shop = machine({
    name: "shop",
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

function inCents(convert: (euros: number) => number, changes: object = {}): () => Replicable {
  const step = each("prices", ({ amount }: { amount: number }) => ({ amount: convert(amount) }));
  return shop(100, { versions: { 2: { data: step, calls: { stock: "same" } } }, ...changes });
}

/** A shop without `check`, and with a further index that no call reads. */
function indexedBy(keyOf: (price: { amount: number }) => [number], changes: object = {}): () => Replicable {
  return shop(2, { collections: { prices: prices.index("other", keyOf) }, check: undefined, ...changes });
}

function firstViolation(
  createMachine: () => Replicable,
  deployed?: () => Replicable,
  mayHaveBugs = false,
  seeds = 20,
) {
  const buildOf = (createMachine: () => Replicable) => ({ createMachine, ...definitionOf(createMachine()) });
  const earlier = deployed && { earlierBuilds: [{ ...buildOf(deployed), mayHaveBugs }] };
  const subject = { ...PLAIN, ...buildOf(createMachine), ...earlier };
  return Array(seeds).keys().map((seed) => runStorm({ seed, forks: [] }, subject).violation).find(Boolean);
}

function outputOf(createMachine: () => Replicable, createDeployed?: () => Replicable): string {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const terminal = { print, note: print } as Terminal;
  reportDryRun(createMachine, fromFileUrl(import.meta.url), terminal, { json: false }, createDeployed);
  return lines.join(" ").replace(/\s+/g, " ");
}

systemTest("the dry run detects a mutated index result in a later version, and reports only stored items", () => {
  const output = outputOf(shop(-1, { versions: { 3: { calls: {} } } }));
  assertMatch(output, /changes the value of "debt0" in prices/);
  assertMatch(output, /stock stock leaves prices\/debt0 = \S+, prices\/debt1 = \S+ .*check returned false/);
});

systemTest("the dry run finds each kind of mistake in a deploy", () => {
  const mistakes: readonly (readonly [() => Replicable, RegExp])[] = [
    [inCents(() => Object().a.b), /: stock upgrade .*the migration of \S+tea has failed.*_test.ts:\d+: The new build/],
    [inCents((euros) => 10 * euros), /: stock upgrade leaves prices\/tea = {"amount":10} .*check returned false/],
    [inCents(() => Math.min(100, Date.now())), /: stock upgrade .*calls Date.now\(\)/],
    [inCents(() => 100 + Math.floor(Math.random())), /: stock upgrade .*calls Math.random\(\)/],
    [shop(100), /: stock upgrade leaves .*check returned false/],
    [shop(100, { versions: { 3: { calls: {} } } }), /: upgrade .*a migration is missing/],
  ];
  for (const [createMachine, expected] of mistakes) assertMatch(outputOf(createMachine, shop(1)), expected);
});

longTest("the dry run names the migrations that it has not tested", () => {
  const correct = inCents((euros) => 100 * euros);
  assertMatch(outputOf(correct), /^note: migrations not tested: 2\. .*--from.*found no bugs/);
  assertMatch(outputOf(correct, shop(1)), /^A dry run without a cluster found no bugs/);
});

longTest("the dry run accepts an index that is added, changed or removed without a version", () => {
  const inverse = collection<string, { amount: number }>().index("byAmount", ({ amount }) => [1 / amount, true]);
  const changed = shop(1, { collections: { prices: inverse.index("other", () => [0]) } });
  assertMatch(outputOf(changed, shop(1)), /^A dry run without a cluster found no bugs/);
  assertMatch(outputOf(shop(1), changed), /^A dry run without a cluster found no bugs/);
});

systemTest("the dry run names an index that uses a clock or a random source, with its line", () => {
  assertMatch(
    outputOf(indexedBy(() => [Math.floor(Math.random())])),
    /: stock the index prices.other calls Math.random\(\), for prices\/tea .*_test.ts:\d+: .*only on the item/,
  );
  assertMatch(outputOf(indexedBy(() => [new Date().getFullYear()])), /the index prices.other calls new Date\(\)/);
  assertMatch(outputOf(indexedBy(() => [Date.now()]), shop(1)), /the index prices.other calls Date.now\(\)/);
});

systemTest("the dry run names an index that reads a variable", () => {
  const expected = /the index prices.other gives another key than before, for prices\/tea .*only on the item/;
  let count = 0;
  assertMatch(outputOf(indexedBy(() => [count++])), expected);
  const stock = ({ prices }: { prices: Map<string, { amount: number }> }): void => {
    count = (prices.get("tea")?.amount ?? 0) + 1;
    prices.set("tea", { amount: count });
  };
  assertMatch(outputOf(indexedBy(() => [count], { commands: { stock } })), expected);
});

systemTest("the dry run blames an index whose key is invalid", () => {
  assertMatch(outputOf(indexedBy(() => [NaN])), /: stock the index prices.other .*NaN.*, for prices\/tea /);
});

longTest("the dry run only warns of an index that makes set refuse an item on purpose", () => {
  const refuse = (): never => {
    throw new Error("too cheap");
  };
  assertMatch(
    outputOf(indexedBy(refuse)),
    /^warning: stock was refused, because the index prices.other .*too cheap.*, for prices\/tea .*found no bugs/,
  );
});

systemTest("the dry run blames an index that throws inside set", () => {
  assertMatch(
    outputOf(indexedBy(() => Object().a.b)),
    /: stock the index prices.other has failed .*, for prices\/tea .*_test.ts:\d+: An index function/,
  );
});

systemTest("the dry run blames a command that catches the error of an index, and fails by itself", () => {
  const stock = ({ prices }: { prices: Map<string, object> }): void => {
    try {
      prices.set("tea", {});
    } catch {
      Object().a.b;
    }
  };
  assertMatch(outputOf(indexedBy(() => [NaN], { commands: { stock } })), /TypeError.*To refuse a command/);
});

longTest("the dry run blames an index that loops inside set", () => {
  const looping = indexedBy(() => {
    for (;;);
  }, { timeLimitMs: 500 });
  assertMatch(outputOf(looping), /: stock the index prices.other was stopped .*, for prices\/tea .*An index function/);
});

const failsOnOldItem = indexedBy(({ amount }) => [amount === 1 ? Object().a.b : amount]);

systemTest("the dry run names an old item on which a new index throws", () => {
  assertMatch(
    outputOf(failsOnOldItem, shop(1)),
    /: stock upgrade the index prices.other has failed .*, for prices\/tea = {"amount":1} .*_test.ts:\d+: .*add a migration.*undefined/,
  );
});

longTest("the dry run names an old item on which a new index loops", () => {
  const looping = indexedBy(({ amount }) => {
    while (amount === 1);
    return [amount];
  });
  assertMatch(outputOf(looping, shop(1)), /: stock upgrade the index prices.other was stopped .*, for prices\/tea/);
});

longTest("the dry run reports a conversion that loops, and restores the globals", () => {
  const looping = inCents(() => {
    for (;;);
  });
  const { now } = performance;
  assertMatch(outputOf(looping, shop(1)), /: stock upgrade it was stopped after/);
  assertEquals(performance.now, now);
});

Deno.test("a storm reports a failing migration", () => {
  assertEquals(firstViolation(inCents(() => Object().a.b), shop(1))?.rule, "every migration succeeds");
  const unindexed = { collections: { prices: collection() } };
  assertEquals(firstViolation(inCents(() => Object().a.b, unindexed), shop(1))?.rule, "every migration succeeds");
});

Deno.test("a storm reports an old item on which a new index throws", () => {
  assertMatch(firstViolation(failsOnOldItem, shop(1))!.message, /the index prices.other has failed on \S+tea/);
});

longTest("a storm reports an impure index function, unless it belongs to the build that is being replaced", () => {
  let count = 0;
  const impure = indexedBy(() => [count++]);
  assertMatch(firstViolation(impure)!.message, /the index prices.other has the entries .* but a full scan/);
  assertMatch(firstViolation(shop(2), impure, false, 3)!.message, /the index prices.other/);
  assertEquals(firstViolation(shop(2), impure, true, 3), undefined);
});

Deno.test("the replay command includes the --from file", () => {
  const job = { bug: null, master: false, nodes: null, nodeFile: "new.ts", fromFile: "old.ts", faults: [] };
  assertEquals(replayCommand(7, job), "paxos sim --seed 7 --node new.ts --from old.ts");
});
