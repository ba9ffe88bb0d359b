import { collection, machine } from "../../src/machine/machine.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../assert.ts";
import type { Answers } from "../support/virtual_cluster.ts";
import { CallError } from "../../src/client/client.ts";
import { systemTest } from "../permissions.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { MachineCluster } from "./machine_cluster.ts";

const Lottery = machine({
  name: "lottery",
  collections: {
    names: collection<string, true>(),
    drawn: collection<number, { name: string; at: number; id: string }>(),
  },
  commands: {
    join({ names }, name: string) {
      if (names.get(name)) throw new Error(`${name} takes part already`);
      names.set(name, true);
      return names.count();
    },
    draw({ names, drawn }, _argument: undefined, { now, id, random }) {
      const [name] = names.scan()[Math.floor(random() * names.count())] ?? [];
      if (name === undefined) throw new Error("nobody takes part");
      drawn.set(drawn.count(), { name, at: now, id });
      return name;
    },
    clear({ names }) {
      for (const [name] of names.scan()) names.delete(name);
    },
    wait: (): unknown => Promise.reject(new Error("nobody hears this")),
  },
  queries: {
    has: ({ names }, name: string) => names.get(name) ?? false,
    draws: ({ drawn }) => drawn.scan().map(([, draw]) => draw),
  },
});

Deno.test("a machine runs typed commands and queries without a cluster", () => {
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
  const cluster = new MachineCluster(Lottery, { wallMs: (name) => name === "B" ? 9e12 : 1e12 });
  const propose = (value: string) => {
    const answers = cluster.propose("A", value);
    cluster.run(100);
    return outcome(answers);
  };
  return { cluster, propose };
}

Deno.test("commands get their own IDs and random numbers, and the right time despite one fast clock", () => {
  const { cluster, propose } = startCluster();
  for (const name of ["ann", "bob", "cid"]) propose(JSON.stringify(["join", name]));
  const winner = /^chosen: "(ann|bob|cid)"$/;
  const winners = Array.from({ length: 9 }, () => propose("draw")!);
  assert(winners.every((outcome) => winner.test(outcome)) && new Set(winners).size > 1, String(winners));
  const drawn: { at: number; id: string }[] = cluster.everywhere("draws");
  assertEquals(new Set(drawn.map(({ id }) => id)).size, 9);
  const times = drawn.map(({ at }) => at);
  assertEquals(times, times.toSorted((a, b) => a - b));
  assert(times[0]! > 1e12 && times.at(-1)! < 1e12 + cluster.nowMs, String(times));
});

Deno.test("a list of commands is applied atomically", () => {
  const { cluster, propose } = startCluster();
  assertEquals(propose('[["join","ann"],["join","bob"]]'), "chosen: [1,2]");
  assertEquals(propose('[["join","cid"],["join","ann"]]'), "not_chosen: ann takes part already");
  assertEquals(["ann", "bob", "cid"].map((name) => cluster.everywhere("has", name)), [true, true, false]);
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
  assert(answer?.result === "refused" && answer.reason.includes("with one of these names: has, draws"));
  assertEquals(cluster.nodes.length, 3);
});

Deno.test("an argument that could overflow the stack is rejected", () => {
  const value = `["join",${"[".repeat(10_000)}${"]".repeat(10_000)}]`;
  assertThrows(() => new Lottery().apply({ value }, 1), Error, "nested more than 64 levels");
});

systemTest("a connection returns typed results for commands and queries", async () => {
  await using node = await runNode({ machine: Lottery, temporary: true });
  const lottery = node.client.connect(Lottery);
  const count: number = await lottery.do("join", "ann");
  await assertRejects(() => lottery.do("join", "ann"), CallError, "ann takes part already");
  const isIn: boolean = await lottery.ask("has", "ann");
  assertEquals([count, isIn], [1, true]);
});
