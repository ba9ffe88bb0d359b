import { collection, defineMachine, type StateMachine } from "../../src/machine/machine.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineCluster, NAMES } from "./machine_cluster.ts";

type Prices = { prices: Map<string, number> };
const define = (definition: object) =>
  defineMachine(definition as never) as unknown as (new () => StateMachine) & { definition: object };

const KINDS = {
  collections: {
    first: {
      collections: { prices: collection<string, number>() },
      commands: { set: ({ prices }: Prices) => prices.set("opera", 25) },
      queries: { price: ({ prices }: Prices) => prices.get("opera") },
    },
    times: (factor: number) => ({ prices }: Prices) => prices.set("opera", prices.get("opera")! * factor),
  },
  initial: {
    first: {
      initial: { price: 0 },
      commands: { set: (state: { price: number }) => state.price = 25 },
      queries: { price: ({ price }: { price: number }) => price },
    },
    times: (factor: number) => ({ price }: { price: number }) => ({ price: price * factor }),
  },
};

for (const [kind, { first, times }] of Object.entries(KINDS)) {
  const toCents = times(100);
  const V1 = define({ name: "shop", ...first });
  const second = { ...V1.definition, version: 2, previous: V1, upgrade: toCents };
  const V2 = define(second);
  const V3 = define({ ...V2.definition, version: 3, previous: V2, upgrade: times(3) });

  /** Sets a price of 25 in version 1, deploys these machines in turn, and returns the version and the price. */
  const after = (...machines: (new () => StateMachine)[]) => {
    const cluster = new MachineCluster(V1);
    cluster.command("set");
    for (cluster.Machine of machines) {
      cluster.restart(NAMES);
      cluster.run(10_000);
    }
    const { state } = cluster.node("B");
    return [state.runner.version, Number(state.read('["price"]'))];
  };

  Deno.test(`a version that spreads an earlier definition does not repeat its migration (${kind})`, () => {
    assert(V2.definition === second);
    assertEquals(after(define({ ...V2.definition, version: 3, previous: V2 })), [3, 2500]);
    const V4 = define({ ...V2.definition, version: 4, previous: V3 });
    assertEquals(after(V3, V4), [4, 7500]);
    assertEquals(after(define({ ...V4.definition, version: 5, previous: V4 })), [5, 7500]);
  });

  Deno.test(`a rollback repeats no migration of a version that previous no longer reaches (${kind})`, () => {
    const Alone = define({ ...V3.definition, previous: undefined });
    assertEquals(after(V3, define({ ...V2.definition, version: 4, previous: Alone })), [4, 7500]);
  });

  Deno.test(`a migration runs in a later version that names it, and in a copy of its own version (${kind})`, () => {
    assertEquals(after(define({ ...V2.definition, version: 4, previous: V3, upgrade: toCents })), [4, 750_000]);
    assertEquals(after(define(Object.freeze({ ...V2.definition, timeLimitMs: 9000 }))), [2, 2500]);
  });

  Deno.test(`a migration that is taken out of a definition stays out (${kind})`, () => {
    const { upgrade: _, ...rest } = second;
    assertEquals(after(define(rest)), [2, 25]);
  });
}

Deno.test("a migration keeps its source text, and gets the this of its caller", () => {
  function upgrade(this: unknown) {
    return this;
  }
  const { definition } = defineMachine({ name: "shop", version: 2, collections: {}, commands: {}, upgrade });
  assertEquals(String(definition.upgrade), String(upgrade));
  assertEquals(Reflect.apply(definition.upgrade!, "caller", []), "caller");
});
