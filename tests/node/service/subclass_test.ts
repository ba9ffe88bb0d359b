// Subclasses of `Values` keep the whole store, and every write passes through them.
import { ChainState } from "../../../src/node/apply/chain_state.ts";
import type { Update } from "../../../src/node/state/entry.ts";
import { Members } from "../../../src/node/state/members.ts";
import type { Applied, Command } from "../../../src/node/state/state_machine.ts";
import type { Step } from "../../../src/node/state/store/steps.ts";
import { type NamedValue, Values } from "../../../src/node/state/values.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { expect, list, proposal, send, timeoutMs, transact } from "./store_requests.ts";

class Guarded extends Values {
  protected override refusal(command: Command): string | null {
    if (command.value === "throw") throw new Error("thrown");
    return command.key === "fixed" && this.read("*")!.includes('"fixed"') ? "it is fixed" : super.refusal(command);
  }
}

class Observer extends Values {
  readonly seen: string[] = [];
  override apply(command: Command, instanceNumber: number): Applied {
    this.seen.push(`${command.key}=${command.value}`);
    return super.apply(command, instanceNumber);
  }
}

/** Overrides everything, and changes nothing. */
class Wrapper extends Observer {
  override read = (key: string) => super.read(key);
  override decidedBy = (key: string) => super.decidedBy(key);
  override save = () => super.save();
  override restore = (state: unknown) => super.restore(state);
}

/** Counts writes in a state of its own, and stores text in capitals. */
class Counting extends Values {
  #count = 0;
  override apply(command: Command, instanceNumber: number): Applied {
    this.#count++;
    const { applied, result } = super.apply(
      { ...command, value: command.value?.toUpperCase() ?? null },
      instanceNumber,
    );
    if (command.value === "throw") throw new Error("thrown");
    return { applied, result: result ?? `write ${this.#count}` };
  }
  override read(key: string): string | null {
    if (key === "*") {
      return JSON.stringify({ ...JSON.parse(super.read(key)!), hidden: undefined, count: `${this.#count}` });
    }
    return key === "count" ? `${this.#count}` : key === "hidden" ? null : super.read(key);
  }
  override save(): readonly NamedValue[] {
    return { rows: super.save(), count: this.#count } as never;
  }
  override restore(state: unknown): void {
    const { rows, count } = state as { rows: unknown; count: number };
    super.restore(rows);
    this.#count = count;
  }
}

function restart(cluster: VirtualCluster, name: string, machineClass: typeof Values, newestVersion?: number): void {
  cluster.crash(name);
  cluster.start(name, { createMachine: () => new machineClass(), ...(newestVersion && { newestVersion }) });
}

function assertAgree(cluster: VirtualCluster): void {
  cluster.run(2000);
  for (const { state } of cluster.nodes) assertEquals(state.save(), cluster.node("A").state.save());
}

const set = (key: string, value: string, more = {}): Step => ({ op: "set", key, value, ...more });
const contents = (cluster: VirtualCluster) => list(cluster, "").rows.map(([key, value]) => `${key}=${value}`);
const write = (cluster: VirtualCluster, key: string, value: string) =>
  expect(cluster, "proposed", send(cluster, proposal({ key, value })));

for (const machineClass of [Guarded, Observer, Wrapper]) {
  for (const version of [3, 4]) {
    Deno.test(`${machineClass.name} can replace Values node by node, and back, under protocol version ${version}`, () => {
      const cluster = new VirtualCluster({ version });
      for (const name of "ABC") restart(cluster, name, Values, version);
      for (const [turn, name] of [..."CBACBA"].entries()) {
        restart(cluster, name, turn < 3 ? machineClass : Values, version);
        cluster.run(2000);
        const lease = `l${turn}`;
        const steps = [{ op: "grant", lease, ttlMs: 300 }, set(lease, name, { lease }), set("f", name)] as const;
        assertEquals(transact(cluster, ...steps).outcome, "chosen");
        assertEquals(
          transact(cluster, set("f", "no"), { op: "check", key: "none", ifExists: true }).failure,
          "missing",
        );
        for (const value of ["1", "2"]) send(cluster, proposal({ key: "plain", value }));
        assertAgree(cluster);
        assertEquals([contents(cluster), cluster.node(name).state.version], [[`f=${name}`, "plain=2"], version]);
      }
    });
  }
}

Deno.test("a subclass sees plain writes, steps, revocations and expiry", () => {
  const cluster = new VirtualCluster({ nodes: ["A"], createMachine: () => new Observer() });
  write(cluster, "a", "1");
  for (const lease of ["b", "c"]) transact(cluster, { op: "grant", lease, ttlMs: 100 }, set(lease, "2", { lease }));
  transact(cluster, { op: "revoke", lease: "b" }, { op: "delete", key: "a", prefix: true });
  cluster.run(200);
  assertEquals((cluster.node("A").state.machine as Observer).seen, ["a=1", "b=2", "c=2", "b=null", "a=null", "c=null"]);
});

Deno.test("a refusal stops a transaction, and makes the end of a lease release the key instead of deleting it", () => {
  const ends = [(cluster: VirtualCluster) => cluster.run(200), (cluster: VirtualCluster) => {
    assertEquals(transact(cluster, { op: "revoke", lease: "l" }).outcome, "chosen");
  }];
  for (const end of ends) {
    const cluster = new VirtualCluster({ createMachine: () => new Guarded() });
    transact(
      cluster,
      { op: "grant", lease: "l", ttlMs: 100 },
      ...["f", "fixed"].map((key) => set(key, "v", { lease: "l" })),
    );
    const refused = [{ op: "delete", key: "f", prefix: true }, set("f", "throw")] as const;
    assertEquals(refused.map((step) => transact(cluster, step).text), ["it is fixed", "thrown"]);
    end(cluster);
    assertEquals(list(cluster, "").rows.map(([key, , , , , attributes]) => [key, attributes]), [["fixed", undefined]]);
    assertEquals(expect(cluster, "leases", send(cluster, { operation: "leases", timeoutMs })).leases, []);
  }
});

Deno.test("a subclass's own state, results and reads work with transactions, and failures undo that state", () => {
  const cluster = new VirtualCluster({ createMachine: () => new Counting() });
  assertEquals(write(cluster, "a", "x").text, "write 1");
  const from = cluster.node("A").instanceNumber;
  const batch = ["y", "throw", "z"].map((value) => send(cluster, proposal({ key: "b", value })));
  assertEquals(batch.map((sent) => expect(cluster, "proposed", sent).text), ["write 2", "thrown", "write 3"]);
  const { updates } = expect(cluster, "updates", send(cluster, { operation: "watch", key: "b", from, timeoutMs }));
  assertEquals(updates.map(([, value]) => value).at(-1), "Z");
  assert(!JSON.stringify(updates).includes("THROW"));
  assertEquals(transact(cluster, set("a", "lost"), set("b", "", { ifValue: "z" })).failure, "mismatch");
  transact(cluster, { op: "grant", lease: "l", ttlMs: 500 }, set("c", "t", { lease: "l" }), set("hidden", "h"));
  assertStringIncludes(transact(cluster, set("d", "aa==", { binary: true })).text!, "does not store the key");
  assertEquals(contents(cluster), ["a=X", "b=Z", "c=T", "count=5"]);
  restart(cluster, "B", Counting);
  assertAgree(cluster);
  assertEquals(contents(cluster), ["a=X", "b=Z", "count=6"]);
  const plain = new VirtualCluster().node("A");
  assertStringIncludes(plain.machines.refusalOf(cluster.node("A").state.save())!, "subclass of Values");
});

Deno.test("a subclass whose save drops a key's lease is refused that write, and takes all others", () => {
  class Short extends Values {
    override save(): readonly NamedValue[] {
      return super.save().map(([key, value, instanceNumber]) => [key, value, instanceNumber]);
    }
  }
  const cluster = new VirtualCluster({ createMachine: () => new Short() });
  const leased = transact(cluster, { op: "grant", lease: "l", ttlMs: 100 }, set("a", "1", { lease: "l" }));
  assertStringIncludes(leased.text!, "keep each row whole");
  assertEquals([transact(cluster, set("b", "2")).outcome, write(cluster, "c", "3").outcome], ["chosen", "chosen"]);
  assertAgree(cluster);
  assertEquals([contents(cluster), cluster.node("A").state.store!.leases.size], [["b=2", "c=3"], 0]);
});

Deno.test("a subclass's own state has a size limit, and can shrink again", () => {
  class Hoarding extends Values {
    hoard = "";
    override apply({ value }: Command): Applied {
      this.hoard = value === null ? "" : this.hoard + value;
      return { applied: true };
    }
    override save = () => [[this.hoard]] as never;
    override restore = (state: unknown) => void (this.hoard = (state as string[][])[0]![0]!);
  }
  const state = new ChainState(new Members([]), new Hoarding());
  state.apply({ version: 4 }, 0);
  const values = ["x".repeat(200_000), "x".repeat(200_000), null, "x".repeat(200_000)];
  const outcomes = values.map((value, at) => state.apply({ updates: [{ value, session: [0, "s", at] }] }, at + 1)[0]!);
  assertEquals(outcomes.map(({ applied }) => applied), [true, false, true, true]);
  assertEquals(state.announced, [["", values[3]!, 4, 0]], "watchers hear of a write that changes no row");
});

Deno.test("a cluster that mixes Values with a subclass skips protocol version 3, and waits for a member without 4", () => {
  const cluster = new VirtualCluster({ version: 2 });
  restart(cluster, "B", Values, 3);
  restart(cluster, "C", Observer);
  cluster.run(10_000);
  assertEquals(write(cluster, "a", "1").outcome, "chosen");
  assertEquals(cluster.node("A").upgrade.report, { version: 2, next: 4, lacking: ["B"] });
  const refusal = expect(cluster, "refused", send(cluster, proposal({ value: null, steps: [] })));
  assertStringIncludes(refusal.reason, "protocol version 4, and the cluster is at version 2: start or upgrade B");
  restart(cluster, "B", Values);
  cluster.run(10_000);
  assertEquals(transact(cluster, set("b", "2")).outcome, "chosen");
  assertAgree(cluster);
});

Deno.test("a cluster that came to protocol version 3 with a subclass keeps its state, and gains the store with 4", () => {
  const cluster = new VirtualCluster({ version: 2, createMachine: () => new Counting() });
  for (const name of "ABC") restart(cluster, name, Counting, 3);
  cluster.run(10_000);
  for (const name of "ABC") {
    assertEquals(cluster.node("A").state.save().customValues, true);
    assertEquals(expect(cluster, "refused", send(cluster, proposal({ value: null, steps: [] }))).cause, "unsupported");
    write(cluster, name, "v");
    restart(cluster, name, Counting);
    cluster.run(10_000);
  }
  assertEquals(transact(cluster, set("D", "w")).outcome, "chosen");
  assertEquals(contents(cluster), ["A=V", "B=V", "C=V", "D=W", "count=4"]);
  assertAgree(cluster);
});

/** Applies each command in an instance of its own, under protocol version 4. */
function replicaOf(machine: Values) {
  const state = new ChainState(new Members([]), machine);
  let at = 0;
  state.apply({ version: 4 }, at++);
  const run = (command: Omit<Update, "session">) =>
    state.apply({ updates: [{ ...command, session: [0, "s", at] }] }, at++)[0]!;
  const expire = (id: string) => state.apply({ expired: [[id, state.store!.leases.get(id)!.revision]] }, at++);
  return { state, run, expire, transact: (...steps: Step[]) => run({ value: null, steps }) };
}

Deno.test("conditions and prefix deletions see the keys that a subclass keeps elsewhere", () => {
  class OwnMap extends Values {
    map: Record<string, string> = {};
    override apply({ key = "", value }: Command): Applied {
      if (value === null) delete this.map[key];
      else this.map[key] = value;
      return { applied: true };
    }
    override read = (key: string) => key === "*" ? JSON.stringify(this.map) : this.map[key] ?? null;
    override save = () => this.map as never;
    override restore = (state: unknown) => void (this.map = state as never);
  }
  const { state, transact } = replicaOf(new OwnMap());
  transact(set("a1", "x"), set("b", "y"));
  const conditions = [{ ifExists: false }, { ifValue: "other" }, { ifRevision: 2048 }, { ifValue: "x" }];
  assertEquals(conditions.map((more) => transact(set("a1", "z", more)).applied), [false, false, false, true]);
  transact({ op: "delete", key: "a", prefix: true });
  assertEquals(state.read("*"), '{"b":"y"}');
});

Deno.test("a write that a subclass makes with restore is rolled back if it does not fit", () => {
  class Importing extends Values {
    override apply({ key = "", value }: Command, instanceNumber: number): Applied {
      this.restore([...this.save(), [key, value, instanceNumber]]);
      return { applied: true };
    }
  }
  const { state, run } = replicaOf(new Importing());
  assertEquals(["a", "b"].map((key) => run({ key, value: "x".repeat(200_000) }).applied), [true, false]);
  assertEquals(state.store!.rows.size, 1);
});

Deno.test("an expiry jams no subclass, whether it overfills that state or makes it unsavable", () => {
  class Archiving extends Values {
    archive = "";
    override apply(command: Command, instanceNumber: number): Applied {
      if (command.value === null) this.archive = command.key === "bad" ? "bad" : "x".repeat(400_000);
      return super.apply(command, instanceNumber);
    }
    override save(): readonly NamedValue[] {
      if (this.archive === "bad") throw new Error("cannot save");
      return [super.save(), this.archive] as never;
    }
    override restore(state: unknown): void {
      super.restore((state as unknown[])[0]);
      this.archive = (state as string[])[1]!;
    }
  }
  const { state, transact, expire } = replicaOf(new Archiving());
  for (const lease of ["bad", "large", "live"]) transact({ op: "grant", lease }, set(lease, "", { lease }));
  expire("bad");
  const { rows, history } = state.store!;
  const [, changes] = history.since(history.latest).next().value![0];
  assertEquals([rows.get("bad")![5], changes.filter(Array.isArray)], [undefined, [rows.get("bad")]]);
  expire("large");
  assertEquals([state.read("large"), transact({ op: "renew", lease: "live" }).applied], [null, true]);
});

Deno.test("a key that read masks is masked in a read of that key, and whole in a list as in a read of all values", () => {
  class Masking extends Values {
    override read = (key: string) => key === "secret" ? "***" : super.read(key);
  }
  const { state, transact } = replicaOf(new Masking());
  transact(set("secret", "pw"), set("", "unnamed"));
  const values = (key: string, prefix: boolean) =>
    state.list({ key, prefix }, Infinity, 2).items.map(([, value]) => value);
  assertEquals([values("secret", false), values("", true)], [["***"], ["unnamed", "pw"]]);
});

Deno.test("a key that read hides or refuses still exists, and can be written without a condition", () => {
  class Hiding extends Values {
    override read(key: string): string | null {
      if (key === "refused") throw new Error("write-only");
      return key === "hidden" ? null : super.read(key);
    }
  }
  const { transact } = replicaOf(new Hiding());
  for (const key of ["hidden", "refused"]) {
    const steps = [
      set(key, "v"),
      set(key, "w", { ifExists: false }),
      set(key, "w", { ifValue: "v" }),
      { op: "delete", key } as const,
    ];
    assertEquals(steps.map((step) => transact(step).applied), [true, false, false, true]);
  }
});

Deno.test("a restore within a write sets the order of the rows, unless the write is rolled back", () => {
  class Reversing extends Values {
    override apply(command: Command, instanceNumber: number): Applied {
      this.restore(this.save().toReversed());
      return super.apply(command, instanceNumber);
    }
  }
  const { state, run, transact } = replicaOf(new Reversing());
  for (const key of "abc") run({ key, value: "" });
  assertEquals(transact(set("d", ""), { op: "check", key: "e", ifExists: true }).applied, false);
  assertEquals([state.store!.rows.list.map(([key]) => key), state.store!.rows.size], [["b", "a", "c"], 3]);
});

Deno.test("a read that throws tells its caller the message, but nothing that the error wraps", () => {
  const cause = { card: "4111" };
  for (const thrown of [new Error("unreadable", { cause }), new TypeError("unreadable", { cause }), cause]) {
    class Failing extends Values {
      override read(key: string): string | null {
        if (key === "secret") throw thrown;
        return super.read(key);
      }
    }
    const cluster = new VirtualCluster({ createMachine: () => new Failing() });
    const answers = cluster.request("A", {
      operation: "get",
      requestId: "+r",
      key: "secret",
      local: true,
      timeoutMs: 1000,
    });
    assert(cluster.runUntil(() => answers.length > 0));
    const text = JSON.stringify(answers);
    assertStringIncludes(text, thrown === cause ? "has refused it" : "unreadable");
    assert(!text.includes("4111"), text);
  }
});
