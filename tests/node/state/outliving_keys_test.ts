import { type Effect, PlainNode } from "../../../src/mod.ts";
import type { Applied, Command } from "../../../src/node/state/state_machine.ts";
import type { GrantStep, Step } from "../../../src/node/state/store/steps.ts";
import { type NamedValue, Values } from "../../../src/node/state/values.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { transact } from "../service/store_requests.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { Replica, set } from "./replica.ts";

/** The key says what happens to its deletion. */
class Keeping extends Values {
  override apply(command: Command, instanceNumber: number): Applied {
    const key = command.value === null ? command.key : null;
    if (key === "thrown") throw new Error("never");
    if (key === "refused") return { applied: false, result: "use HOST:PORT" };
    return key === "ignored" ? { applied: true } : super.apply(command, instanceNumber);
  }
}

class Saving extends Keeping {
  override save(): readonly NamedValue[] {
    if (this.read("needs") !== null && this.read(this.read("needs")!) === null) throw new Error("dangling");
    return super.save();
  }
}

const REVOKE: Step = { op: "revoke", lease: "l" };
const REASONS = [
  ["ignored", "accepted its deletion but kept it"],
  ["refused", "refused its deletion (use HOST:PORT)"],
  ["thrown", "threw at its deletion (never)"],
];

function leased(machine: Values, version = 4, grant: Partial<GrantStep> = {}): Replica {
  const replica = new Replica(version, machine);
  replica.state.restore(new Replica(version).state.save());
  const steps = ["deleted", "ignored", "refused", "thrown"].map((key) => set(key, "", { lease: "l" }));
  assertEquals(replica.run({ op: "grant", lease: "l", ...grant }, ...steps), "ok");
  return replica;
}

const warningsOf = ({ state }: Replica) =>
  [...state.runner.warnings.join("\n").matchAll(/"(.+?)".*? Values (.+?)(?:; |\. Let)/g)].map((match) =>
    match.slice(1)
  );

Deno.test("each key that outlives an expiry or a revocation gets one warning with the reason", () => {
  for (const Machine of [Keeping, Saving]) {
    for (const end of [(replica: Replica) => replica.expire("l"), (replica: Replica) => replica.run(REVOKE)]) {
      const replica = leased(new Machine());
      end(replica);
      assertEquals(warningsOf(replica), REASONS);
      replica.apply([]);
      assertEquals(warningsOf(replica), []);
    }
  }
});

Deno.test("an expiry that cannot be saved warns of its keys, and does not repeat the warnings of other leases", () => {
  const replica = leased(new Saving());
  replica.run({ op: "grant", lease: "m" }, set("needed", "", { lease: "m" }), set("needs", "needed"));
  replica.apply([], { expired: replica.store.leases.list.map(({ id, revision }) => [id, revision]) });
  assertEquals(warningsOf(replica), [...REASONS, [
    "needed",
    "failed after its deletion (the state cannot be saved: dangling)",
  ]]);
});

Deno.test("no warning follows a rolled-back revocation, a lease that only releases, or protocol version 3", () => {
  const cases: [Replica, Step[], string][] = [
    [leased(new Keeping()), [REVOKE, REVOKE], "no_lease"],
    [leased(new Saving()), [REVOKE, set("needs", "deleted")], "refused"],
    [leased(new Keeping(), 4, { behavior: "release" }), [REVOKE], "ok"],
    [leased(new Keeping(), 3), [REVOKE], "ok"],
  ];
  for (const [replica, steps, outcome] of cases) {
    assertEquals([replica.run(...steps), warningsOf(replica)], [outcome, []]);
  }
});

Deno.test("a node logs the key that has outlived its lease", () => {
  const logged: string[] = [];
  class Logging extends PlainNode {
    override takeEffects(): Effect[] {
      const effects = super.takeEffects();
      for (const effect of effects) if (effect.kind === "trouble") logged.push(effect.text);
      return effects;
    }
  }
  const cluster = new VirtualCluster({ nodes: ["A"], nodeClass: Logging, createMachine: () => new Keeping() });
  transact(cluster, { op: "grant", lease: "l", ttlMs: 100 }, set("refused", "", { lease: "l" }));
  cluster.run(1000);
  assertEquals(logged.length, 1);
  assertStringIncludes(logged[0]!, 'the key "refused" has outlived lease l');
});

Deno.test("many outliving keys are all named in a few bounded lines, even if their reasons differ", () => {
  const keys = Array.from({ length: 1000 }, (_, index) => `k${1000 + index}`);
  for (const [quotesKey, maxLines] of [[false, 3], [true, 20]] as const) {
    class Refusing extends Values {
      protected override refusal({ key, value }: Command): string | null {
        return value === null ? `keep ${quotesKey ? key : "it"}` : null;
      }
    }
    const replica = new Replica(4, new Refusing());
    replica.run({ op: "grant", lease: "l" });
    for (const key of keys) replica.run(set(key, "", { lease: "l" }));
    replica.expire("l");
    const { warnings } = replica.state.runner;
    assertEquals([...warnings.join().match(/k\d+(?=")/g)!], keys);
    assert(warnings.length <= maxLines && warnings.every(({ length }) => length <= 8000));
  }
});
