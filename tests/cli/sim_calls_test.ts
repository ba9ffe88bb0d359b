// `paxos sim --from` with a new file that has `calls`.
import { sampleInDeploy } from "../../src/cli/sim/bound_samples.ts";
import { dryRun, failureLines } from "../../src/cli/sim/dry_run.ts";
import { collection, defineMachine, each, type StateMachine } from "../../src/machine/machine.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest } from "../permissions.ts";

/** Version 1 has euros, and version 2 has cents. */
function shop(version: 1 | 2, changes: object = {}): () => StateMachine {
  const amount = version === 1 ? 1 : 100;
  const Shop = defineMachine({
    name: "shop",
    version,
    migrations: version === 1 ? {} : { 2: each("prices", (euros: number) => 100 * euros) },
    collections: { prices: collection<string, number>() },
    commands: {
      price: ({ prices }, given: number) => prices.set("tea", given),
      plan: (_, __, { now }, timers) => void timers.schedule(now + 60_000, "price", amount),
    },
    sample: () => ["price", amount],
    check: ({ prices }) => (prices.get("tea") ?? amount) === amount,
    ...changes,
  });
  return () => new Shop();
}

const converting = (price: object, changes: object = {}) => shop(2, { calls: { 2: { price } }, ...changes });
const IN_CENTS = { argument: (euros: number) => 100 * euros };
const PLANNING = { sample: () => ["plan"] };
const failureOf = (create: () => StateMachine, deployed = shop(1)): string =>
  failureLines(dryRun(create, deployed).mistake!).join(" ").replace(/\s+/g, " ");

Deno.test("samples are bound only if the new file has calls", () => {
  const sampleOf = (create: () => StateMachine, newest = create) => sampleInDeploy(create(), newest())(() => 0, null);
  assertEquals(sampleOf(shop(1), shop(2)), '["price",1]');
  assertEquals(sampleOf(shop(1), converting(IN_CENTS)), '["price",1]@1');
  assertEquals(sampleOf(converting(IN_CENTS)), '["price",100]@2');
  assertEquals(sampleOf(converting(IN_CENTS, PLANNING)), '["plan"]@1-2');
});

Deno.test("the dry run finds a changed call that calls does not list", () => {
  assertMatch(failureOf(shop(2, { calls: { 2: {} } })), /upgrade \["price",1\]@1 leaves prices\/tea = 1 .*in calls/);
});

Deno.test("the dry run finds a conversion that is wrong, throws or returns nothing", () => {
  assertMatch(failureOf(converting({ argument: () => 10 })), /@1 leaves prices\/tea = 10 /);
  assertMatch(failureOf(converting({ argument: () => Object().a.b })), /@1 .*TypeError.*in calls/);
  assertMatch(failureOf(converting({ argument: () => {} })), /@1 .*has returned nothing/);
});

longTest("the dry run finds a waiting timer without a conversion", () => {
  assertMatch(failureOf(converting({}), shop(1, PLANNING)), /the timer price 1: .*no conversion.* would wait/);
});

longTest("the dry run counts old calls separately, and accepts one that has no conversion", () => {
  const converted = dryRun(converting(IN_CENTS), shop(1));
  assertEquals(converted.mistake, null);
  assertEquals(converted.tallies.get("price@1")?.refused, 0);
  const outdated = dryRun(converting({}), shop(1));
  assertEquals(outdated.mistake, null);
  assertEquals(outdated.tallies.get("price@1")?.chosen, 0);
});
