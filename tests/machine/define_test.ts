import { judgeProposed, judgeValue } from "../../src/client/transport/answers.ts";
import { ComposedCalls, WATCH_QUERY } from "../../src/client/calls/composed.ts";
import type { GetOutcome, ProposeOutcome } from "../../src/client/api/outcomes.ts";
import { defineMachine } from "../../src/machine/machine.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { type Answers, VirtualCluster } from "../support/virtual_cluster.ts";

const Lottery = defineMachine({
  name: "lottery",
  initial: { names: [] as string[], drawn: [] as { name: string; at: number; id: string }[] },
  commands: {
    join(state, name: string) {
      if (state.names.includes(name)) throw new Error(`${name} takes part already`);
      return state.names.push(name);
    },
    draw(state, _argument: undefined, { now, id, random }) {
      const name = state.names[Math.floor(random() * state.names.length)];
      if (name === undefined) throw new Error("nobody takes part");
      state.drawn.push({ name, at: now, id });
      return name;
    },
    clear(state) {
      state.names = [];
    },
    async wait() {
      await Promise.reject(new Error("nobody hears this"));
    },
  },
  queries: {
    has: (state, name: string) => state.names.includes(name),
    age: (state, _argument: undefined, { now }) => now - (state.drawn[0]?.at ?? now),
  },
});

Deno.test("a defined machine runs typed commands and queries without a cluster", () => {
  const lottery = new Lottery();
  const count: number = lottery.do("join", "ann");
  const isIn: boolean = lottery.ask("has", "ann");
  const nothing: null = lottery.do("clear");
  assertEquals([count, isIn, nothing], [1, true, null]);
  assertThrows(() => lottery.do("draw"), Error, "nobody takes part");
  lottery.do("join", "bob");
  assertThrows(() => lottery.do("join", "bob"), Error, "bob takes part already");
  assertEquals([lottery.do("draw"), new Lottery().ask("has", "bob")], ["bob", false]);
  // @ts-expect-error: the argument has another type
  lottery.do("join", 5);
  // @ts-expect-error: there is no such command
  assertThrows(() => lottery.do("leave"), Error, "with one of these names: join, draw, clear, wait");
});

function outcome([answer]: Answers): string | null {
  return answer?.result === "proposed" ? `${answer.outcome}: ${answer.text}` : null;
}

function startCluster() {
  const cluster = new VirtualCluster({
    createMachine: () => new Lottery(),
    wallMs: (name) => name === "B" ? 9e12 : 1e12,
  });
  cluster.run(100);
  const propose = (value: string) => {
    const answers = cluster.propose("A", value);
    cluster.run(100);
    return outcome(answers);
  };
  return { cluster, propose };
}

Deno.test("commands get the same random numbers and time on every node, despite one fast clock", () => {
  const { cluster: { nodes }, propose } = startCluster();
  for (const name of ["ann", "bob", "cid"]) propose(JSON.stringify(["join", name]));
  const winner = /^chosen: "(ann|bob|cid)"$/;
  const winners = Array.from({ length: 9 }, () => propose("draw")!);
  assert(winners.every((outcome) => winner.test(outcome)) && new Set(winners).size > 1, String(winners));
  const [first, ...others] = nodes.map(({ state }) => JSON.stringify(state.save().machine));
  for (const other of others) assertEquals(other, first);
  const { drawn } = JSON.parse(first!) as { drawn: { at: number; id: string }[] };
  assertEquals(new Set(drawn.map(({ id }) => id)).size, 9);
  const times = drawn.map(({ at }) => at);
  assertEquals(times, times.toSorted((a, b) => a - b));
  assert(times[0]! > 1e12 && times.at(-1)! < 1e12 + 10_000, String(times));
});

Deno.test("a list of commands is applied atomically", () => {
  const { cluster: { nodes }, propose } = startCluster();
  assertEquals(propose('[["join","ann"],["join","bob"]]'), "chosen: [1,2]");
  assertEquals(propose('[["join","cid"],["join","ann"]]'), "not_chosen: ann takes part already");
  assertEquals(nodes[1]!.state.read(""), '{"names":["ann","bob"],"drawn":[]}');
});

Deno.test("an invalid command or query is refused with the list of valid names", () => {
  const { cluster, propose } = startCluster();
  for (
    const invalid of ["", "{", "5", "[]", "[[]]", '["constructor"]', '["__proto__",{}]', '["join","a","b"]', "null"]
  ) {
    assertEquals(
      propose(invalid),
      `not_chosen: ${invalid} is no command of this machine: use ["NAME", ARGUMENT] with one of these names: ` +
        "join, draw, clear, wait",
    );
  }
  assertEquals(propose("wait"), "not_chosen: wait must not be async: a command cannot wait");
  const deleted = cluster.propose("A", null);
  const conditional = cluster.propose("A", "draw", { expect: null });
  cluster.run(100);
  assert(
    outcome(deleted)!.includes("deletes nothing") && outcome(conditional)!.includes("neither a key nor a condition"),
  );
  const [answer] = cluster.get("A", { key: '["hass","ann"]', local: true });
  assert(answer?.result === "refused" && answer.reason.includes("with one of these names: has, age"));
  assertEquals(cluster.nodes.length, 3);
});

Deno.test("arguments that could pollute prototypes or overflow the stack are rejected", () => {
  const Settings = defineMachine({
    name: "settings",
    initial: {} as Record<string, Record<string, unknown>>,
    commands: { set: (all, [user, fields]: [string, object]) => void Object.assign(all[user] ??= {}, fields) },
  });
  const settings = new Settings();
  for (const name of [...Object.getOwnPropertyNames(Object.prototype), "__proto__"]) {
    assertThrows(() => settings.do("set", [name, { theme: "dark" }]), Error, "use another name");
    assertThrows(() => settings.do("set", ["ann", { [name]: "dark" }]), Error, "use another name");
  }
  const value = `["set",["ann",${"[".repeat(10_000)}${"]".repeat(10_000)}]]`;
  assertThrows(() => settings.apply({ value }, 1), Error, "nested more than 64 levels");
  settings.do("set", ["ann", { job: "a constructor" }]);
  assertEquals(settings.save(), { ann: { job: "a constructor" } });
});

Deno.test("client.machine() returns typed results for commands and queries", async () => {
  const cluster = startCluster().cluster;
  class Client extends ComposedCalls {
    nodes = ["A"];
    async *watch() {}
    async *[WATCH_QUERY]() {}
    async propose(value: string | null): Promise<ProposeOutcome> {
      const answers = cluster.propose("A", value);
      cluster.run(100);
      return await Promise.resolve(judgeProposed(answers[0]!).value);
    }
    async get({ key = "" }: { key?: string } = {}): Promise<GetOutcome> {
      const answers = cluster.get("A", { key });
      cluster.run(100);
      return await Promise.resolve(judgeValue(answers[0]!).value);
    }
  }
  const lottery = new Client().machine<typeof Lottery>();
  const joined = await lottery.do("join", "ann");
  const count: number | null = joined.outcome === "chosen" ? joined.answer : null;
  const again = await lottery.do("join", "ann");
  const has = await lottery.ask("has", "ann");
  const isIn: boolean | null = has.outcome === "value" ? has.answer : null;
  assertEquals([count, again.outcome, isIn], [1, "not_chosen", true]);
});
