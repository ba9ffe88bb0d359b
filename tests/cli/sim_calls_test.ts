// `paxos sim --from` with a new build that has `calls`.
import { boundSampleOf } from "../../src/cli/sim/machine_definition.ts";
import { dryRun, failureLines } from "../../src/cli/sim/dry_run.ts";
import { collection, each, machine } from "../../src/machine/machine.ts";
import type { Replicable } from "../../src/machine/program.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest } from "../permissions.ts";

/** Version 1 has euros, and version 2 has cents. */
function shop(version: 1 | 2, changes: object = {}, calls = {}): () => Replicable {
  const amount = version === 1 ? 1 : 100;
  const Shop = machine({
    name: "shop",
    versions: version === 1 ? {} : { 2: { data: each("prices", (euros: number) => 100 * euros), calls } },
    collections: { prices: collection<string, number>() },
    commands: {
      price: ({ prices }, given: number) => prices.set("tea", given),
      plan: (_, __, { now, timers }) => void timers.schedule(now + 60_000, "price", amount),
    },
    sample: () => ["price", amount],
    check: ({ prices }) => (prices.get("tea") ?? amount) === amount,
    ...changes,
  });
  return () => new Shop();
}

const converting = (price: object, changes: object = {}) => shop(2, changes, { price });
const IN_CENTS = { argument: (euros: number) => 100 * euros };
const PLANNING = { sample: () => ["plan"] };
const failureOf = (create: () => Replicable, deployed = shop(1)): string =>
  failureLines(dryRun(create, deployed).mistake!).join(" ").replace(/\s+/g, " ");

Deno.test("a sampled call states the range of versions in which it has the same meaning", () => {
  const sampleOf = (create: () => Replicable) => boundSampleOf(create())(() => 0, null);
  assertEquals(sampleOf(shop(1)), '["price",1]@1');
  assertEquals(sampleOf(converting(IN_CENTS)), '["price",100]@2');
  assertEquals(sampleOf(converting(IN_CENTS, PLANNING)), '["plan"]@2');
  assertEquals(sampleOf(shop(2, PLANNING, { plan: "same" })), '["plan"]@1-2');
});

Deno.test("the dry run finds a changed call that calls does not list", () => {
  assertMatch(failureOf(shop(2)), /upgrade version 2 converts prices, and does not list price/);
  // Only running this command shows which collection it uses.
  const setTea = (data: Record<string, Map<string, number>>, given: number) => data.prices!.set("tea", given);
  const price = (data: Parameters<typeof setTea>[0], given: number) => setTea(data, given);
  assertMatch(failureOf(shop(2, { commands: { price } })), /upgrade .*does not list price.*nodes would refuse/);
});

Deno.test("the dry run finds a query that calls does not list", () => {
  const queries = { tea: ({ prices }: { prices: Map<string, number> }) => prices.get("tea") };
  assertMatch(failureOf(converting(IN_CENTS, { queries }), shop(1, { queries })), /does not list tea/);
});

Deno.test("the dry run finds a changed call that is listed as the same", () => {
  assertMatch(failureOf(shop(2, {}, { price: "same" })), /upgrade \["price",1\]@1 leaves prices\/tea = 1 .*in calls/);
});

Deno.test("the dry run finds a conversion that is wrong, throws or returns nothing", () => {
  assertMatch(failureOf(converting({ argument: () => 10 })), /@1 leaves prices\/tea = 10 /);
  assertMatch(
    failureOf(converting({ argument: () => Object().a.b })),
    /rejects a call of price .*TypeError.*convert them/,
  );
  assertMatch(failureOf(converting({ argument: () => {} })), /rejects a call of price .*has returned nothing/);
});

longTest("the dry run finds a waiting timer without a conversion", () => {
  assertMatch(failureOf(converting({}), shop(1, PLANNING)), /the timer price 1: .*no conversion.* would wait/);
});

longTest("the dry run counts calls of an old version separately, and allows one without a conversion", () => {
  const converted = dryRun(converting(IN_CENTS), shop(1));
  assertEquals(converted.mistake, null);
  assertEquals(converted.tallies.get("price@1")?.refused, 0);
  const outdated = dryRun(converting({}), shop(1));
  assertEquals(outdated.mistake, null);
  assertEquals(outdated.tallies.get("price@1")?.chosen, 0);
});
