// State machines with mistakes: no node ends, and no two nodes differ.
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

/** Gives these commands to node A, one after the other, starts node C again, and gives it one more. */
function tried(createMachine: () => StateMachine, ...values: readonly string[]) {
  const cluster = new VirtualCluster({ createMachine });
  const say = (value: string) => {
    const answers = cluster.propose("A", value);
    cluster.run(100);
    return told(answers);
  };
  const answers = values.slice(0, -1).map(say);
  cluster.crash("C");
  cluster.start("C");
  cluster.run(2_000);
  answers.push(say(values.at(-1)!));
  cluster.run(2_000);
  assertEquals(cluster.nodes.length, 3, "all nodes run");
  const [first, ...others] = cluster.nodes.map((node) => ({
    state: JSON.stringify(node.state.save()),
    read: node.state.sessions.read(""),
  }));
  for (const other of others) assertEquals(other, first!, "all nodes agree");
  return { cluster, answers, read: first!.read };
}

function told([answer]: Answers): string {
  return answer?.result === "proposed" ? `${answer.outcome}: ${answer.text}` : `${answer?.result}`;
}

Deno.test("a command that apply cannot parse is refused, and the text does not depend on the engine", () => {
  class Parser extends Simple<unknown[]> {
    apply({ value }: Command) {
      this.state.push("begun");
      this.state[this.state.length - 1] = JSON.parse(value!);
      return { applied: true };
    }
  }
  const { cluster, answers, read } = tried(() => new Parser([]), "1", "{garbage", "2");
  assertEquals(answers, [
    "chosen: null",
    "not_chosen: the state machine has failed with a SyntaxError",
    "chosen: null",
  ]);
  assertEquals(read, "[1,2]");
  assert(cluster.trace.some((line) => line.includes("SyntaxError: ")), "the log has the whole error");
});

Deno.test("a cluster that the first release has left with such a command starts again, by the old rules too", () => {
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
    assertEquals(cluster.nodes.map(({ state }) => state.sessions.read("")), ["[1]", "[1]", "[1]"]);
  }
});

Deno.test("a key that read cannot parse is refused, and a promise that fails ends nothing", async () => {
  class Picky extends Simple<number> {
    apply = () => ({ applied: true });
    override read(key: string): string | null {
      if (key === "later") return Promise.reject(new Error("too late")) as unknown as string;
      return key === "" ? "whole" : JSON.parse(key);
    }
  }
  const cluster = new VirtualCluster({ createMachine: () => new Picky(0) });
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

Deno.test("a state that is no JSON is refused, and the commands beside it count", () => {
  class Big extends Simple<unknown[]> {
    apply({ value }: Command) {
      this.state.push(value === "big" ? 10n : value);
      return { applied: true };
    }
    override read = () => String(this.state);
  }
  const { answers, read } = tried(() => new Big([]), "a", "big", "b");
  assertEquals(answers[1], "not_chosen: the state cannot be saved: the state machine has failed with a TypeError");
  assertEquals(read, "a,b");
});

Deno.test("an apply that returns nothing, or a promise, has changed nothing", async () => {
  class Silent extends Simple<number> {
    apply() {
      this.state++;
      return undefined as unknown as Applied;
    }
  }
  class Later extends Simple<number> {
    apply = () => this.#apply() as unknown as Applied;
    async #apply() {
      this.state++;
      await Promise.resolve();
      this.state++;
      throw new Error("nobody waits for this");
    }
  }
  for (const create of [() => new Silent(0), () => new Later(0)]) {
    const { cluster, answers } = tried(create, "x", "y");
    assertEquals(answers, Array(2).fill("not_chosen: the state machine has returned no result"));
    await new Promise((resolve) => setTimeout(resolve));
    cluster.propose("B", "z");
    cluster.run(100);
    assertEquals(cluster.nodes.map((node) => (node.state.save()).machine), [0, 0, 0]);
  }
});

Deno.test("a state that JSON changes, and a field that save forgets, are on every node as after a restart", () => {
  class Odd extends Simple<Map<string, number>> {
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
  const { answers, read } = tried(() => new Odd(new Map()), "10", "9", "x", "1");
  assertEquals(answers, ["chosen: 1 10", "chosen: 1 10,9", "chosen: 1 9,10,x", "chosen: 1 9,10,x,1"]);
  assertEquals(read, '[["1",1],["9",9],["10",10],["x",null]]');
});

Deno.test("a read that changes the state changes nothing for the next command", () => {
  class Nosy extends Simple<{ count: number }> {
    apply = () => ({ applied: true, result: String(++this.state.count) });
    override read = () => String(this.state.count += 10);
  }
  const cluster = new VirtualCluster({ createMachine: () => new Nosy({ count: 0 }) });
  cluster.propose("A", "x");
  cluster.run(100);
  cluster.node("B").state.sessions.read("");
  const answers = cluster.propose("B", "y");
  cluster.run(100);
  assertEquals(told(answers), "chosen: 2");
  assertEquals(cluster.nodes.map((node) => node.state.save().machine), Array(3).fill({ count: 2 }));
});

Deno.test("long results do not push out the sessions of others, and the longest still reach their client", () => {
  class Wordy extends Simple<number> {
    apply = ({ value }: Command) => ({ applied: true, result: "x".repeat(Number(value)) });
  }
  const cluster = new VirtualCluster({ createMachine: () => new Wordy(0) });
  const answers = ["12000", "12000", "1", "70000"].map((value) => {
    const told = cluster.propose("A", value);
    cluster.run(100);
    return told[0];
  });
  const lengths = answers.map((answer) => answer?.result === "proposed" ? answer.text?.length : null);
  assertEquals(lengths, [12_000, 12_000, 1, 9_000]);
});

Deno.test("the documents' counter, given a word, is the same on every node", () => {
  const { answers } = tried(() => new Counter(), "5", "abc", "2");
  assertEquals(answers, ["chosen: 5", "chosen: NaN", "chosen: 2"]);
});
