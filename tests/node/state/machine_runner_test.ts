// Faulty state machines must neither crash a node nor make nodes diverge.
import type { Applied, Command, StateMachine } from "../../../src/node/state/state_machine.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import Counter from "../../support/counter.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

/** A machine whose state is one value. */
abstract class Simple<State> implements StateMachine {
  constructor(protected state: State) {}
  abstract apply(command: Command): Applied;
  read(_key: string): string | null {
    return JSON.stringify(this.state);
  }
  save(): unknown {
    return this.state;
  }
  restore(state: unknown): void {
    this.state = state as State;
  }
}

/** Proposes the commands in order, restarts node C before the last one, and asserts that all nodes agree. */
function runWithRestart(createMachine: () => StateMachine, ...values: readonly string[]) {
  const cluster = new VirtualCluster({ createMachine });
  const propose = (value: string) => {
    const answers = cluster.propose("A", value);
    cluster.run(100);
    return outcome(answers);
  };
  const answers = values.slice(0, -1).map(propose);
  cluster.crash("C");
  cluster.start("C");
  cluster.run(2_000);
  answers.push(propose(values.at(-1)!));
  cluster.run(2_000);
  assertEquals(cluster.nodes.length, 3, "all nodes run");
  const [first, ...others] = cluster.nodes.map((node) => ({
    state: JSON.stringify(node.state.save()),
    read: node.state.read(""),
  }));
  for (const other of others) assertEquals(other, first!, "all nodes agree");
  return { cluster, answers, read: first!.read };
}

function outcome([answer]: Answers): string {
  return answer?.result === "proposed" ? `${answer.outcome}: ${answer.text}` : `${answer?.result}`;
}

Deno.test("an exception in apply refuses the command with an engine-independent reason", () => {
  class Parser extends Simple<unknown[]> {
    apply({ value }: Command) {
      this.state.push("begun");
      this.state[this.state.length - 1] = JSON.parse(value!);
      return { applied: true };
    }
  }
  const { cluster, answers, read } = runWithRestart(() => new Parser([]), "1", "{garbage", "2");
  assertEquals(answers, [
    "chosen: null",
    "not_chosen: the state machine has failed with a SyntaxError",
    "chosen: null",
  ]);
  assertEquals(read, "[1,2]");
  assert(cluster.trace.some((line) => line.includes("SyntaxError: ")), "the log has the whole error");
});

Deno.test("a cluster restarts with an accepted command that throws, in protocol versions 1 and 2", () => {
  class Parser extends Simple<unknown[]> {
    apply({ value }: Command) {
      this.state.push(JSON.parse(value!));
      return { applied: true };
    }
  }
  for (const version of [1, 2]) {
    const cluster = new VirtualCluster({ version, createMachine: () => new Parser([]) });
    const value = {
      updates: [{ value: "1", session: [1, "s", 1] as const }, { value: "{", session: [1, "t", 1] as const }],
    };
    const accepted = {
      promisedId: { number: 1, node: "A" },
      acceptedId: { number: 1, node: "A" },
      acceptedValue: value,
    };
    for (const name of ["A", "B", "C"]) {
      cluster.crash(name);
      cluster.disks.set(name, JSON.stringify({ ...JSON.parse(cluster.disks.get(name)!), acceptor: accepted }));
    }
    for (const name of ["A", "B", "C"]) cluster.start(name);
    cluster.run(10_000);
    assertEquals(cluster.nodes.map(({ state }) => state.read("")), ["[1]", "[1]", "[1]"]);
  }
});

Deno.test("a read that throws or rejects is refused without crashing the node", async () => {
  class ThrowingRead extends Simple<number> {
    apply = () => ({ applied: true });
    override read(key: string): string | null {
      if (key === "later") return Promise.reject(new Error("too late")) as unknown as string;
      return key === "" ? "whole" : JSON.parse(key);
    }
  }
  const cluster = new VirtualCluster({ createMachine: () => new ThrowingRead(0) });
  const answers = ["{odd", "later", "5"].map((key) =>
    cluster.request("A", { operation: "get", requestId: key, key, local: false, timeoutMs: 1_000 })
  );
  cluster.run(100);
  await Promise.resolve();
  const [odd, later, five] = answers.map(([answer]) => answer!);
  assert(odd?.result === "refused" && later?.result === "refused" && five?.result === "value");
  assertStringIncludes(odd.reason, 'the state machine cannot read "{odd": SyntaxError');
  assertStringIncludes(later.reason, "read() has returned no text");
  assertEquals([five.value, cluster.nodes.length], ["5", 3]);
});

Deno.test("a command that makes the state unserializable is refused without affecting other commands", () => {
  class BigIntState extends Simple<unknown[]> {
    apply({ value }: Command) {
      this.state.push(value === "big" ? 10n : value);
      return { applied: true };
    }
    override read = () => String(this.state);
  }
  const { answers, read } = runWithRestart(() => new BigIntState([]), "a", "big", "b");
  assertEquals(answers[1], "not_chosen: the state cannot be saved: the state machine has failed with a TypeError");
  assertEquals(read, "a,b");
});

Deno.test("a command is rolled back if apply returns undefined or a promise", async () => {
  class NoResult extends Simple<number> {
    apply() {
      this.state++;
      return undefined as unknown as Applied;
    }
  }
  class AsyncApply extends Simple<number> {
    apply = () => this.#apply() as unknown as Applied;
    async #apply() {
      this.state++;
      await Promise.resolve();
      this.state++;
      throw new Error("nobody waits for this");
    }
  }
  for (const create of [() => new NoResult(0), () => new AsyncApply(0)]) {
    const { cluster, answers } = runWithRestart(create, "x", "y");
    assertEquals(answers, Array(2).fill("not_chosen: the state machine has returned no result"));
    await new Promise((resolve) => setTimeout(resolve));
    cluster.propose("B", "z");
    cluster.run(100);
    assertEquals(cluster.nodes.map((node) => (node.state.save()).machine), [0, 0, 0]);
  }
});

Deno.test("running and restarted nodes agree even if save() loses information", () => {
  class LossySave extends Simple<Map<string, number>> {
    #forgotten = 0;
    apply({ value }: Command) {
      this.state.set(value!, Number(value));
      return { applied: true, result: `${++this.#forgotten} ${[...this.state.keys()]}` };
    }
    override read = () => JSON.stringify([...this.state]);
    override save = () => Object.fromEntries(this.state);
    override restore(state: unknown) {
      this.state = new Map(Object.entries(state as Record<string, number>));
      this.#forgotten = 0;
    }
  }
  const { answers, read } = runWithRestart(() => new LossySave(new Map()), "10", "9", "x", "1");
  assertEquals(answers, ["chosen: 1 10", "chosen: 1 10,9", "chosen: 1 9,10,x", "chosen: 1 9,10,x,1"]);
  assertEquals(read, '[["1",1],["9",9],["10",10],["x",null]]');
});

Deno.test("a read's mutations are invisible to the next command", () => {
  class MutatingRead extends Simple<{ count: number }> {
    apply = () => ({ applied: true, result: String(++this.state.count) });
    override read = () => String(this.state.count += 10);
  }
  const cluster = new VirtualCluster({ createMachine: () => new MutatingRead({ count: 0 }) });
  cluster.propose("A", "x");
  cluster.run(100);
  cluster.node("B").state.read("");
  const answers = cluster.propose("B", "y");
  cluster.run(100);
  assertEquals(outcome(answers), "chosen: 2");
  assertEquals(cluster.nodes.map((node) => node.state.save().machine), Array(3).fill({ count: 2 }));
});

Deno.test("long results reach the client in full unless they exceed a datagram", () => {
  class LongResult extends Simple<number> {
    apply = ({ value }: Command) => ({ applied: true, result: "x".repeat(Number(value)) });
  }
  const cluster = new VirtualCluster({ createMachine: () => new LongResult(0) });
  const answers = ["12000", "12000", "1", "70000"].map((value) => {
    const outcome = cluster.propose("A", value);
    cluster.run(100);
    return outcome[0];
  });
  const lengths = answers.map((answer) => answer?.result === "proposed" ? answer.text?.length : null);
  assertEquals(lengths, [12_000, 12_000, 1, 9_000]);
});

Deno.test("the documented counter stays consistent across nodes after non-numeric input", () => {
  const { answers } = runWithRestart(() => new Counter(), "5", "abc", "2");
  assertEquals(answers, ["chosen: 5", "chosen: NaN", "chosen: 2"]);
});
