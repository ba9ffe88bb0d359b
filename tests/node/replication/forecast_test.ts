// Conditional writes that are sure to fail share an entry, and fencing tokens still rise (C5 in safety.md).
import { collection, machine } from "../../../src/machine/machine.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { PlainNode } from "../../../src/mod.ts";
import { PendingUpdates } from "../../../src/node/replication/pending_updates.ts";
import type { EntryDraft } from "../../../src/store/entry.ts";
import { footprintOf, Forecast } from "../../../src/node/replication/conflicts.ts";
import type { Step } from "../../../src/store/steps.ts";
import { assert, assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { MachineCluster, MODES, spend } from "../../machine/machine_cluster.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { type Command, randomCommand, Replica, set } from "../../store/replica.ts";
import { converted } from "../../support/operations.ts";
import { isConditional } from "../../../src/store/conditions.ts";
import type { Update } from "../../../src/store/operations.ts";

const transaction = (...steps: Step[]): Command => ({ value: null, steps });
const acquire = (lease: string, key = "lock") => set(key, "", { lease, acquire: true });

function entryOf({ state }: Replica, commands: readonly Command[]): readonly Update[] {
  const proposals = new PendingUpdates();
  proposals.forecast = () => new Forecast(state.store);
  commands.forEach((command, index) =>
    proposals.addForwarded(converted({ ...command, session: [0, `${index}`, 1] }), 9)
  );
  return proposals.nextEntry(state.members)!.updates!;
}

function withHeldLock(): Replica {
  const replica = new Replica();
  assertEquals(replica.run({ op: "grant", lease: "holder" }, { op: "grant", lease: "other" }, acquire("holder")), "ok");
  return replica;
}

const LOSERS = {
  "a stale revision": transaction(set("lock", "", { ifRevision: 1 })),
  "another value": { key: "lock", value: "", expect: "x" },
  "a held lock": transaction(acquire("other")),
  "a held lock and a new lease": transaction({ op: "grant", lease: "new" }, acquire("new")),
  "an ended lease": transaction(acquire("ended", "free")),
  "a lost lock as their guard": transaction({ op: "check", key: "lock", ifLease: "other" }, set("data")),
};

for (const [name, loser] of Object.entries(LOSERS)) {
  Deno.test(`writes with ${name} share an entry`, () => {
    assertEquals(entryOf(withHeldLock(), [loser, loser, loser]).length, 3);
  });
}

Deno.test("writes with a stale revision share an entry even after a plain write to their key", () => {
  const stale = LOSERS["a stale revision"];
  assertEquals(entryOf(withHeldLock(), [{ key: "lock", value: "" }, stale, stale]).length, 3);
});

Deno.test("a write after a failing conditional write to its key waits for the next entry, as do later ones", () => {
  const loser = LOSERS["another value"];
  assertEquals(entryOf(withHeldLock(), [loser, loser, { key: "lock", value: "x" }, loser]).length, 2);
});

Deno.test("a lock's release overtakes queued contenders unless it would fail, but never its holder's writes", () => {
  const order = (...commands: Command[]) => entryOf(withHeldLock(), commands).map(({ session }) => session[1]).join();
  const contender = LOSERS["a held lock"];
  const releaseBy = (ifLease: string) => transaction(set("lock", "", { ifLease }));
  const guarded = transaction({ op: "check", key: "lock", ifLease: "holder" }, set("data"));
  assertEquals(order(...new Array(1000).fill(contender), releaseBy("holder"), contender), "1000");
  assertEquals(order(contender, guarded, releaseBy("holder")), "1");
  assertEquals(order(transaction(acquire("holder")), releaseBy("holder")), "0");
  assertEquals(order(contender, releaseBy("other")), "0,1");
  assertEquals(order(contender, transaction(set("lock", "x".repeat(100), { ifLease: "holder" }))), "0");
});

Deno.test("a condition on a state machine's key is not predicted to fail, because a timer can run first", () => {
  const guarded = transaction({ op: "check", key: "_machine/jobs/1", ifExists: true }, set("data"));
  assertEquals(entryOf(new Replica(), [guarded, guarded]).length, 1);
});

sampledTest(
  "no write succeeds after a conditional one to its key, whichever updates of a random entry are dropped",
  (scale) => {
    const random = new Random(124);
    const replica = new Replica();
    let shared = 0;
    const rounds = scale(400, 3000);
    for (let round = 0; round < rounds; round++) {
      const commands = Array.from({ length: 12 }, () => randomCommand(random, replica));
      const entry = entryOf(replica, commands);
      const leases = replica.store.leases.list.filter(() => random.chance(0.2));
      const expired = leases.map(({ id, revision }) => [id, revision] as const);
      const fenced = new Set();
      const kept = entry.filter(() => random.chance(0.9)).map(({ session }) => commands[Number(session[1])]!);
      for (const { operation, kind } of replica.apply(kept, { expired })) {
        const { keys, written } = footprintOf(operation as Update);
        assert(kind !== "applied" || !written.some((key) => fenced.has(key)), `round ${round}`);
        if (written.some((key) => fenced.has(key))) shared++;
        for (const key of isConditional(operation as Update) ? keys : []) fenced.add(key);
      }
    }
    assert(shared > rounds / 3, `${shared}`);
  },
);

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a race of 20 conditional writes has one winner and takes two entries, ${mode}`, () => {
    const cluster = new VirtualCluster({ nodeClass });
    cluster.run(5000);
    const calls = Array.from(
      { length: 20 },
      (_, n) => cluster.propose(cluster.masters[0] ?? "A", `${n}`, { key: "k", expect: null }),
    );
    assert(cluster.runUntil(() => calls.every((answers) => answers.length > 0)));
    const answers = calls.flat().filter((answer) => answer.result === "proposed");
    assertEquals(answers.filter(({ outcome }) => outcome === "chosen").length, 1);
    assertEquals(new Set(answers.map(({ instanceNumber }) => instanceNumber)).size, 2);
  });
}

Deno.test("writes predicted to fail are batched anew if a slow command delays them to a later instance", () => {
  const Slow = machine({
    name: "slow",
    timeLimitMs: 5000,
    collections: { items: collection<string, number>() },
    commands: { work: (_, ms: number) => spend(ms) },
  });
  const cluster = new MachineCluster(Slow);
  for (let call = 0; call < 30; call++) cluster.command("work", 0);
  cluster.run(2000);
  const calls = [1, 2].map(() => cluster.propose("A", "open", { key: "k", expect: "open" }));
  cluster.propose("A", '["work",1000]');
  cluster.run(100);
  // Node A is still running the command, so its peers decide the instance.
  cluster.propose("B", "open", { key: "k" });
  assert(cluster.runUntil(() => calls.every((answers) => answers.length > 0)));
  const answers = calls.flat().filter((answer) => answer.result === "proposed");
  assertEquals(answers.map(({ outcome }) => outcome), ["chosen", "chosen"]);
  assertEquals(new Set(answers.map(({ instanceNumber }) => instanceNumber)).size, 2);
});

/** Proposes its entry again after a peer has won the instance. */
class RepeatingNode extends PlainNode {
  #kept: EntryDraft | null = null;

  override nextEntry(): EntryDraft | null {
    if (this.#kept?.updates?.length !== this.replication.proposals.size) this.#kept = super.nextEntry();
    return this.#kept;
  }
}

/** Proposes all pending updates, the newest first. */
class ReversingNode extends PlainNode {
  override nextEntry(): EntryDraft | null {
    const entry = super.nextEntry();
    return entry?.updates
      ? { ...entry, updates: this.replication.proposals.all.map(({ update }) => update).reverse() }
      : entry;
  }
}

for (const [nodeClass, opener] of [[RepeatingNode, "B"], [ReversingNode, "A"]] as const) {
  Deno.test(`fencing tokens differ if a strategy invalidates the forecast, as ${nodeClass.name} does`, () => {
    const cluster = new VirtualCluster({ nodeClass });
    cluster.run(5000);
    cluster.isolate("A");
    const calls = [1, 2].map(() => cluster.propose("A", "open", { key: "k", expect: "open" }));
    cluster.propose(opener, "open", { key: "k" });
    cluster.run(100);
    cluster.heal();
    assert(cluster.runUntil(() => calls.every((answers) => answers.length > 0)));
    const answers = calls.flat().filter((answer) => answer.result === "proposed");
    assertEquals(answers.map(({ outcome }) => outcome), ["chosen", "chosen"]);
    assertEquals(new Set(answers.map(({ instanceNumber }) => instanceNumber)).size, 2);
  });
}
