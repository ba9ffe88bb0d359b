import { dryRun, failureLines } from "../../src/cli/sim/dry_run.ts";
import { collection, machine, setTime, type Timers } from "../../src/machine/machine.ts";
import { COMMAND_RESERVE_BYTES } from "../../src/store/limits.ts";
import { clientRequest } from "../../src/protocol/wire/client_shapes.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../assert.ts";
import Holds from "./examples/holds.ts";
import { InterruptingCluster, MachineCluster, MODES, NAMES, spend, START_MS } from "./machine_cluster.ts";
import { machineOptions } from "./machines.ts";
import { queryState } from "../support/queries.ts";

const ALARMS = machineOptions({
  name: "alarms",
  timeLimitMs: 300,
  collections: { rung: collection<[number, string], string>() },
  commands: {
    set: (_, [inMs, name, argument]: [number, string, unknown?], { now, timers }) =>
      timers.schedule(now + inMs, name, argument),
    cancel: (_, id: string, { timers }) => timers.cancel(id),
    ring: ({ rung }, label: string, { now, id }) => rung.set([now, id], label),
    grow: ({ rung }, size: number, { now, id }) => rung.set([now, id], "x".repeat(size)),
    again: (_, __, { now, timers }) => timers.schedule(now, "again"),
    fail(_, __, { now, timers }) {
      timers.schedule(now + 1, "ring", "from a failed command");
      throw new Error("out of order");
    },
    loop: () => spend(Infinity),
    dawdle: () => spend(20),
    sweep: ({ rung }) => spend(rung.scan().length === 0 ? Infinity : 0),
    now: (_, __, { now }) => now,
  },
  queries: {
    labels: ({ rung }) => rung.scan().map(([, label]) => label.slice(0, 30)),
    times: ({ rung }) => rung.scan().map(([[now]]) => now),
  },
});
const Alarms = machine(ALARMS);

/** A timer that is always due takes an instance per round trip, so a faster link would only add instances. */
const BUSY_LATENCY_MS = 20;

const timersOf = (cluster: MachineCluster) =>
  [...cluster.nodes[0]!.state.store.rows.withPrefix("_machine/.timers/")].length;

Deno.test("setTime runs the timers that are due, in order, unless they were cancelled", () => {
  const alarms = new Alarms();
  const ids = [[20, "c"], [10, "a"], [10, "b"], [15, "never"], [21, "d"]]
    .map(([inMs, label]) => alarms.do("set", [inMs as number, "ring", label]));
  assertEquals([alarms.do("cancel", ids[3]!), alarms.do("cancel", ids[3]!)], [true, false]);
  alarms.do("again");
  setTime(alarms, 20);
  assertEquals(alarms.ask("labels"), ["a", "b", "c"]);
  assertEquals(alarms.do("cancel", ids[0]!), false);
});

Deno.test("a hold on a seat expires, and a purchase does not", () => {
  const seats = new Holds();
  for (const seat of ["1A", "1B"]) seats.do("hold", { seat, guest: "Ann", forMs: 1000 });
  seats.do("buy", { seat: "1B", guest: "Ann" });
  setTime(seats, 1000);
  assertEquals(seats.ask("guest", "1A"), null);
  assertEquals(seats.ask("guest", "1B"), "Ann");
});

Deno.test("setTime removes a timer that fails, runs the others, and throws", () => {
  const alarms = new Alarms();
  alarms.do("set", [1, "fail"]);
  alarms.do("set", [2, "ring", "a"]);
  assertThrows(() => setTime(alarms, 5), Error, 'the timer ["fail"] has failed: out of order');
  setTime(alarms, 100);
  assertEquals(alarms.ask("labels"), ["a"]);
});

Deno.test("an invalid timer refuses the command that schedules it", () => {
  const schedule = (...call: Parameters<Timers["schedule"]>) => () =>
    new (machine({
      ...ALARMS,
      commands: { ...ALARMS.commands, run: (_, __: void, { timers }) => timers.schedule(...call) },
    }))().do("run");
  assertThrows(schedule(NaN, "ring"), Error, "the time of a timer is NaN");
  const late = new Alarms();
  setTime(late, START_MS);
  assertThrows(() => late.do("set", [60_000 - START_MS, "ring"]), Error, "the time of a timer is 60000: use Unix");
  assertThrows(schedule(1e15, "ring"), Error, "use Unix milliseconds");
  assertThrows(schedule(1, "wring"), Error, "is no command of this machine");
  assertThrows(schedule(1, "ring", new Map()), Error, "the argument of a timer or action contains a Map");
  assertThrows(schedule(1, "ring", "x".repeat(10_000)), Error, "more than 10000 bytes");
});

Deno.test("the dry run runs timers, and reports one that fails", () => {
  const sampling = (name: string) => {
    const Machine = machine({
      ...ALARMS,
      // The dry run measures real time, which a crowded host stretches.
      timeLimitMs: 120_000,
      sample: () => ["set", [1000, name, name === "ring" ? "a".repeat(500) : "a"]],
    });
    return dryRun(() => new Machine());
  };
  assert(sampling("ring").tallies.get("ring")!.changed > 50);
  assertMatch(failureLines(sampling("fail").mistake!).join(" "), /later\) +the timer fail "a": refused: out of order/);
});

Deno.test("a client cannot send the update of a timer", () => {
  const update = { value: "ring", session: [0, "s", 1], timer: "_machine/rung/a" };
  assertEquals(
    clientRequest({ operation: "propose", requestId: "r", timeoutMs: 1, update }),
    ".update.timer is unknown",
  );
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a timer runs once and on time, across a failover and restarts, ${mode}`, () => {
    const cluster = new MachineCluster(Alarms, { nodeClass });
    const ids = [1000, 6000, 20_000].map((inMs) => cluster.command("set", [inMs, "ring", String(inMs)]).text!);
    cluster.run(1500);
    const [first = "A"] = cluster.masters;
    cluster.crash(first);
    cluster.run(6000);
    cluster.restart(NAMES);
    cluster.run(10_000);
    assertEquals(cluster.everywhere("labels"), ["1000", "6000", "20000"]);
    assertEquals(timersOf(cluster), 0);
    const late = cluster.everywhere("times").map((now: number, index: number) =>
      now - parseInt(JSON.parse(ids[index]!))
    );
    assert(late.every((ms: number) => ms >= 0 && ms < 200), String(late));
  });

  Deno.test(`a timer runs over high-latency links, ${mode}`, () => {
    const cluster = new MachineCluster(Alarms, { nodeClass, latencyMs: 100 });
    cluster.command("set", [1000, "ring", "a"]);
    cluster.run(3000);
    assertEquals(cluster.everywhere("labels"), ["a"]);
  });

  Deno.test(`timers that fill every entry starve no client, ${mode}`, () => {
    const cluster = new MachineCluster(Alarms, { nodeClass });
    cluster.write({ value: JSON.stringify(new Array(400).fill(["set", [500, "dawdle"]])) });
    cluster.run(600);
    assertEquals(cluster.command("ring", "a").outcome, "chosen");
    assert(timersOf(cluster) > 300, `${timersOf(cluster)} timers are left`);
  });

  Deno.test(`a node that has lost its disk is admitted although a timer is always due, ${mode}`, () => {
    const cluster = new MachineCluster(Alarms, { nodeClass, latencyMs: BUSY_LATENCY_MS });
    cluster.command("again");
    const name = NAMES.findLast((name) => !cluster.masters.includes(name))!;
    cluster.wipe(name);
    cluster.restart([name]);
    assert(cluster.node(name).hasVote);
  });

  Deno.test(`a timer that always schedules itself again starves no client, ${mode}`, () => {
    const cluster = new MachineCluster(Alarms, { nodeClass, latencyMs: BUSY_LATENCY_MS });
    cluster.command("again");
    const startMs = cluster.nowMs;
    for (let count = 0; count < 10; count++) assertEquals(cluster.command("ring", "a").outcome, "chosen");
    assert(cluster.nowMs - startMs < 3000, `${cluster.nowMs - startMs} ms`);
  });
}

Deno.test("an idle cluster chooses no entries while its only timer is an hour away", () => {
  const cluster = new MachineCluster(Alarms);
  cluster.command("set", [3_600_000, "ring", "a"]);
  const { size } = cluster.chain;
  cluster.run(60_000);
  assertEquals(cluster.chain.size, size);
});

Deno.test("timers that throw or loop are logged, and one whose command is missing waits for its return", () => {
  const cluster = new InterruptingCluster(Alarms);
  for (const name of ["fail", "loop", "grow", "ring"]) cluster.command("set", [10_000, name, "a"]);
  const { grow: _, ...commands } = ALARMS.commands;
  cluster.Machine = machine({ ...ALARMS, commands });
  cluster.restart(NAMES);
  cluster.run(11_000);
  assertEquals(cluster.everywhere("labels"), ["a"]);
  assertEquals(timersOf(cluster), 1);
  const log = cluster.logged("has failed").join("\n");
  for (const reason of [/"fail","a".*out of order/, /"loop".*after 300 ms/]) assertMatch(log, reason);
  cluster.Machine = Alarms;
  cluster.restart(NAMES);
  assertEquals(cluster.everywhere("labels"), ["a", ""]);
  assertEquals(timersOf(cluster), 0);
});

Deno.test("a timer that meets a full store blocks nothing else, and runs once there is space", () => {
  const cluster = new MachineCluster(Alarms);
  cluster.write({ value: null, steps: [], quota: 100_000 });
  cluster.write({ key: "ballast", value: "x".repeat(60_000) });
  cluster.command("set", [100, "grow", 50_000]);
  cluster.command("set", [200, "ring", "later"]);
  cluster.run(1000);
  assertEquals(cluster.command("ring", "client").outcome, "chosen");
  assertEquals(timersOf(cluster), 1);
  const { size } = cluster.chain;
  cluster.run(20_000);
  assert(cluster.chain.size - size <= 6, `${cluster.chain.size - size} instances`);
  assertEquals(cluster.logged('the timer ["grow",50000] waits for space').length, 3);
  cluster.write({ key: "ballast", value: null });
  cluster.run(6000);
  assertEquals(cluster.everywhere("labels"), ["later", "client", "x".repeat(30)]);
  assertEquals(timersOf(cluster), 0);
});

Deno.test("timers in a full store are tried at a low rate, and run beside a periodic one once there is space", () => {
  const cluster = new MachineCluster(Alarms);
  cluster.write({ value: JSON.stringify(new Array(50).fill(["set", [2000, "grow", 500]])) });
  cluster.write({ key: "ballast", value: "x".repeat(40_000 + COMMAND_RESERVE_BYTES) });
  cluster.write({ value: null, steps: [], quota: 40_000 });
  cluster.run(4000);
  const { size } = cluster.chain;
  cluster.run(30_000);
  assertEquals(timersOf(cluster), 50);
  assert(cluster.chain.size - size <= 200, `${cluster.chain.size - size} instances`);
  cluster.delayMs = () => BUSY_LATENCY_MS;
  cluster.submit({ key: "ballast", value: null });
  assertEquals(cluster.command("again").outcome, "chosen");
  assertEquals(timersOf(cluster), 51);
  assert(cluster.runUntil(() => timersOf(cluster) === 1, 7000));
});

Deno.test("a timer that fits after space is freed overtakes those that still do not fit", () => {
  const cluster = new MachineCluster(Alarms);
  cluster.write({ key: "ballast", value: "x".repeat(10_000 + COMMAND_RESERVE_BYTES) });
  cluster.write({
    value: JSON.stringify([...new Array(50).fill(["set", [100, "grow", 20_000]]), ["set", [100, "grow", 2000]]]),
  });
  cluster.write({ value: null, steps: [], quota: 10_000 });
  cluster.run(3000);
  assertEquals(timersOf(cluster), 51);
  cluster.write({ key: "ballast", value: null });
  assert(cluster.runUntil(() => timersOf(cluster) === 50, 11_000));
});

Deno.test("a timer still runs although a client's identical command exceeded the time limit", () => {
  const cluster = new InterruptingCluster(Alarms);
  assertEquals(cluster.command("sweep").outcome, "not_chosen");
  cluster.command("ring", "a");
  cluster.command("set", [10, "sweep"]);
  cluster.run(1000);
  assertEquals(timersOf(cluster), 0);
  assertEquals(cluster.logged("has failed"), []);
});

Deno.test("a backlog of endless timers leaves the nodes and other timers most of the time", () => {
  const cluster = new InterruptingCluster(Alarms);
  cluster.write({ value: JSON.stringify(new Array(100).fill(["set", [10, "loop"]])) });
  cluster.command("set", [20, "ring", "a"]);
  assert(cluster.runUntil(() => queryState(cluster.node("A").state, '["labels"]') !== "[]", 2000));
  cluster.run(11_000);
  // Three in a row, and then one in eleven times the limit. The first two of these six runs leave their timers a
  // second try.
  assertEquals(timersOf(cluster), 96);
});

Deno.test("a timer waits while a restore has closed the machine", () => {
  const cluster = new MachineCluster(Alarms);
  cluster.command("set", [1000, "ring", "a"]);
  const header = cluster.node("A").state.store.read("_machine/")!;
  const setHeader = (value: string) =>
    cluster.write({ value: null, restores: true, steps: [{ op: "set", key: "_machine/", value }] });
  setHeader("comparing");
  const { size } = cluster.chain;
  cluster.run(5000);
  assertEquals(cluster.chain.size, size);
  assertEquals(timersOf(cluster), 1);
  setHeader(header);
  assertEquals(cluster.everywhere("labels"), ["a"]);
});

/** Returns how far the cluster time advances in a second of commands. */
function advance(cluster: MachineCluster): number {
  const endMs = cluster.nowMs + 1000;
  const first = Number(cluster.command("now").text);
  let last = first;
  while (cluster.nowMs < endMs) {
    const now = Number(cluster.command("now").text);
    assert(now >= last);
    last = now;
  }
  return last - first;
}

Deno.test("the cluster time keeps advancing after a majority's clocks jump back, until they catch up", () => {
  let aheadMs = 0;
  const cluster = new MachineCluster(Alarms, { wallMs: (name) => START_MS + (name === "C" ? 0 : aheadMs) });
  aheadMs = 12_000;
  cluster.run(4000);
  cluster.command("set", [8000, "ring", "a"]);
  aheadMs = 0;
  cluster.run(4000);
  assertEquals(Math.round(advance(cluster) / 50), 19);
  assertEquals(cluster.logged("ahead of the members' clocks").length, 3);
  cluster.restart(NAMES);
  assertEquals(cluster.everywhere("labels"), ["a"]);
  cluster.run(250_000);
  assert(Math.abs(Number(cluster.command("now").text) - START_MS - cluster.nowMs) < 50);
});

Deno.test("the cluster time advances with one slow clock while a node is down", () => {
  const cluster = new MachineCluster(Alarms, { wallMs: (name) => START_MS - (name === "B" ? 3_600_000 : 0) });
  cluster.command("now");
  cluster.crash("C");
  cluster.run(10_000);
  assertEquals(Math.round(advance(cluster) / 50), 19);
});
