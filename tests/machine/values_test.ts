// Values that JSON cannot carry are refused in every interface, and never altered.
import { endWithResult } from "../../src/client/actions/attempt.ts";
import { CallError, PaxosClient } from "../../src/client/client.ts";
import { roundsNumber } from "../../src/common/json.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { Random } from "../../src/machine/define/random.ts";
import { action, claimActions, collection, machine, migrate, Refusal, setTime } from "../../src/machine/machine.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { HttpCluster } from "../server/http/service.ts";
import { MachineCluster } from "./machine_cluster.ts";

const cycle: unknown[] = [];
cycle.push(cycle);

/** By the words that name them in an error. */
const NEVER_JSON: Readonly<Record<string, unknown>> = {
  "NaN": NaN,
  "-Infinity": -Infinity,
  "a Map": new Map([[1, 2]]),
  "a Set": new Set([1]),
  "a Seat": new class Seat {}(),
  "a Uint8Array": new Uint8Array(1),
  "a bigint": 1n,
  "a function": () => 1,
  "a symbol": Symbol(),
  "a cycle": cycle,
};
const ARGUMENTS = [
  ...Object.entries(NEVER_JSON),
  ["a Date", new Date(0)],
  ["undefined", [1, undefined]],
  ["undefined", new Array(1)],
] as const;
const ANSWERS: Readonly<Record<string, unknown>> = { ...NEVER_JSON, "an invalid Date": new Date(NaN) };
/** An embedded node copies a long answer instead of encoding it. */
const PADDING = "x".repeat(1000);

const Box = machine({
  name: "box",
  collections: { items: collection<string, unknown>() },
  actions: { mail: action<unknown>() },
  commands: {
    put: ({ items }, value: unknown = "default") => items.set("a", value),
    putAndAnswer({ items }, name: string) {
      items.set("a", name);
      return { part: ANSWERS[name] };
    },
    refuse(_, name: string) {
      throw new Refusal([ANSWERS[name]]);
    },
    schedule: (_, [name, argument]: [string, unknown?], { now, timers }) => timers.schedule(now, name, argument),
    scheduleOdd: (_, [name, at]: [string, number], { now, timers }) => timers.schedule(now, name, [ARGUMENTS[at]![1]]),
  },
  queries: {
    get: ({ items }) => items.get("a"),
    echo: (_, value: unknown = "default") => value,
    answer: (_, name: string) => ({ PADDING, part: ANSWERS[name] }),
    converted: () => ({ at: new Date(0), list: [undefined], absent: undefined }),
  },
});
const CONVERTED = { at: "1970-01-01T00:00:00.000Z", list: [null] };

Deno.test("a machine without a cluster refuses arguments and answers that JSON would alter, and changes nothing", () => {
  const box = new Box();
  ARGUMENTS.forEach(([name, part], at) => {
    assertThrows(() => box.do("put", { part }), Error, `the argument contains ${name}`);
    assertThrows(() => box.ask("echo", part), Error, `the argument contains ${name}`);
    for (const call of ["put", "mail"]) {
      assertThrows(() => box.do("scheduleOdd", [call, at]), Error, `contains ${name}`);
    }
    assertStringIncludes(endWithResult(["put", part], undefined).error!, `it contains ${name}`);
  });
  for (const name of Object.keys(ANSWERS)) {
    assertThrows(() => box.do("putAndAnswer", name), Error, `the result contains ${name}`);
    assertThrows(() => box.ask("answer", name), Error, `the answer contains ${name}`);
    assertThrows(() => box.do("refuse", name), Error, `the data of a Refusal contains ${name}`);
  }
  assertEquals(box.ask("get"), null);
  assertEquals<unknown>(box.ask("converted"), CONVERTED);
});

Deno.test("a timer takes effect whatever its command returns, because nobody gets that", () => {
  const box = new Box();
  box.do("schedule", ["putAndAnswer", "a Map"]);
  setTime(box, 1);
  assertEquals(box.ask("get"), "a Map");
});

Deno.test("an undefined argument is omitted in a call, an action's result and an old timer", () => {
  const called = new Box();
  const finished = new Box();
  called.do("put", undefined);
  finished.do("schedule", ["mail"]);
  claimActions(finished, "mail")[0]!.finish(["put", undefined]);
  const migrated = migrate(new Box(), { version: 1, timers: [[1, "put", undefined]] });
  setTime(migrated, 1);
  assertEquals([called, finished, migrated].map((box) => box.ask("get")), ["default", "default", "default"]);
  assertEquals([called.ask("echo", undefined), called.ask("echo", null)], ["default", null]);
  assertEquals(endWithResult(["put", undefined], undefined), { command: ["put"] });
});

Deno.test("a call fails and changes nothing if its conversion returns what JSON would alter", () => {
  const cluster = new MachineCluster(machine({
    name: "converting",
    collections: { items: collection<string, unknown>() },
    commands: { a: ({ items }, value: unknown) => items.set("a", value), b: ({ items }) => items.set("a", 1) },
    queries: { count: ({ items }) => items.count() },
    versions: { 2: { calls: { a: { argument: Number }, b: { answer: () => new Set() } } } },
  }));
  for (const value of ['["a","1,000"]@1', '["b"]@1']) assertEquals(cluster.write({ value }).code, "machine_failed");
  assertEquals(cluster.everywhere("count"), 0);
});

systemTest("a client's calls fail if JSON would alter them: alone, in batches, as direct reads and live", async () => {
  await using node = await runNode({ machine: Box, temporary: true, master: true });
  using remote = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
  for (const client of [node.client, remote]) {
    const box = client.connect(Box);
    const fails = async (call: () => Promise<unknown>, kind: string, name: string): Promise<void> => {
      const error = await assertRejects(call, CallError);
      assertEquals(error.kind, kind);
      assertStringIncludes(Object(error.cause).reason, `contains ${name}`);
    };
    await box.do("put", undefined);
    for (const [name, part] of ARGUMENTS) {
      await fails(() => box.do("put", { part }), "argument", name);
      await fails(() => box.ask("echo", part), "argument", name);
      await fails(() => box.watch("echo", part).next(), "argument", name);
    }
    await Promise.all(
      Object.keys(ANSWERS).map(async (name) => {
        await fails(() => box.do("putAndAnswer", name), "bug", name);
        await fails(() => box.ask("answer", name), "bug", name);
        await fails(() => box.watch("answer", name).next(), "bug", name);
      }),
    );
    assertEquals([await box.ask("get"), await box.ask("echo", undefined)], ["default", "default"]);
    assertEquals<unknown>(await box.ask("converted"), CONVERTED);
  }
});

systemTest("a write of a key is refused if JSON would alter its value, condition or lifetime", async () => {
  await using node = await runNode({ temporary: true });
  using remote = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
  for (const client of [node.client, remote]) {
    await client.kv.put("a", "kept");
    for (const odd of [NaN, new Date(0)] as never[]) {
      const outcomes = await Promise.all([
        client.propose(odd, { key: "a" }),
        client.propose("new", { key: "b", expect: odd }),
        client.kv.put("a", odd),
        client.kv.put("a", "new", { ttlMs: odd }),
      ]);
      assertEquals(outcomes.map(({ outcome }) => outcome), Array(4).fill("not_chosen"));
    }
  }
});

Deno.test("a number counts as rounded only if parsing changes its digits, and never within a string", () => {
  const rounded = ["9007199254740993", "-12345678901234567890", "1e999", "9".repeat(400), "1152921504606846976"];
  const exact = ["9007199254740992", `1${"0".repeat(30)}`, "0.12345678901234567890", "1e-999", "1.5E+300"];
  for (const number of [...rounded, ...exact]) {
    for (const text of [number, `["\\\\",${number}]`, `{"a\\"":\n${number}}`]) {
      assertEquals(roundsNumber(text), rounded.includes(number), text);
    }
    assert(!roundsNumber(JSON.stringify([`", ${number}`])));
  }
  const random = new Random(1);
  const doubles = Array.from({ length: 1000 }, (_, at) => (random.unit() + random.unit() / 2 ** 32) * 10 ** (at % 30));
  assert(!roundsNumber(JSON.stringify(doubles)));
});

Deno.test("a node refuses a number that it would round in a command, a worker's result and a repair", () => {
  const cluster = new MachineCluster(Box);
  cluster.command("put", 1);
  const values = [
    '["put",{"id":9007199254740993}]',
    '[["put",2],["put",1e999]]',
    '[".actions.finish",{"name":"mail","results":[{"claim":"a","command":["put",9007199254740993]}]}]',
    JSON.stringify([".repair", { key: "_machine/items/a", value: "[9007199254740993]", expect: "1" }]),
  ];
  for (const value of values) {
    const { code, text } = cluster.write({ value });
    assertEquals([code, text?.includes("would be rounded")], ["argument", true], value);
  }
  assertEquals(cluster.everywhere("get"), 1);
});

systemTest("HTTP refuses a number that would be rounded, in a body and in a query string", async () => {
  await using cluster = await HttpCluster.start({ createMachine: () => new Box() });
  const responses = [
    await fetch(cluster.url("/commands/put"), { method: "POST", body: '{"id":9007199254740993}' }),
    await fetch(cluster.url("/queries/echo?argument=9007199254740993")),
  ];
  for (const response of responses) {
    assertEquals([response.status, (await response.json()).kind], [409, "argument"]);
  }
});
