import { nextPageCall } from "../../src/machine/run/call.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import { timerActivity } from "../../src/machine/timers/timer_report.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { Store } from "../../src/store/store.ts";
import { jsonBytes, MAX_DATAGRAM_BYTES } from "../../src/store/limits.ts";
import { keysOfCalls } from "../../src/server/http/access/rights.ts";
import { nodeFindings } from "../../src/server/http/findings.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { MachineCluster, MODES, NAMES } from "./machine_cluster.ts";
import { machineOptions } from "./machines.ts";

const MAIL = machineOptions({
  name: "mail",
  collections: { counts: collection<string, number>() },
  commands: {
    plan(_, [count, inMs, name, argument]: [number, number, string, string?], { now, timers }) {
      return Array.from({ length: count }, () => timers.schedule(now + inMs, name, argument ?? "secret")).at(-1);
    },
    send({ counts }) {
      if (counts.get("sent") === undefined) throw new Error("secret error");
      counts.set("sent", counts.get("sent")! + 1);
    },
    repair: ({ counts }) => counts.set("sent", 0),
    count: ({ counts }, sent: number) => counts.set("sent", sent),
    fail() {
      throw new Error("the customer does not exist any more, so the reminder cannot be sent");
    },
    idle() {},
    cancel: (_, id: string, { timers }) => timers.cancel(id),
  },
  queries: { sent: ({ counts }) => counts.get("sent") },
});
const Mail = machine(MAIL);

const plan = (cluster: MachineCluster, ...what: unknown[]): string => JSON.parse(cluster.command("plan", what).text!);
const statusOf = (cluster: MachineCluster) => cluster.node("B").execution.health.status(null);
const findingsOf = (cluster: MachineCluster) =>
  nodeFindings("B", statusOf(cluster)).filter(({ text }) => text.includes("timer"));

/** Runs a built-in command as `paxos propose` does, and returns the number of timers in each page. */
function pages(cluster: MachineCluster, ...call: unknown[]): number[] {
  const counts: number[] = [];
  for (let value: string | null = JSON.stringify(call); value !== null;) {
    const { text } = cluster.write({ value });
    const { retried, cancelled } = JSON.parse(text!);
    counts.push(retried ?? cancelled);
    value = nextPageCall("command", value, text);
  }
  return counts;
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a failed timer is kept and reported until it is retried, ${mode}`, () => {
    const cluster = new MachineCluster(Mail, { nodeClass });
    const id = plan(cluster, 3, 10, "send");
    plan(cluster, 1, 3_600_000, "send");
    const [{ state, call, error }] = cluster.everywhere(".timers", { id }).timers;
    assertEquals([state, call, error], ["failed", ["send", "secret"], "secret error"]);
    cluster.command("repair");
    cluster.restart(NAMES);
    assertEquals(findingsOf(cluster).map(({ text }) => text), ["3 timers have failed, including calls of send"]);
    assert(!JSON.stringify(statusOf(cluster)).includes("secret"));
    assertEquals([pages(cluster, ".timers.retry", { id }), cluster.everywhere("sent")], [[1], 1]);
    assertEquals([pages(cluster, ".timers.retry", { name: "send" }), cluster.everywhere("sent")], [[2], 3]);
    assertEquals([findingsOf(cluster), pages(cluster, ".timers.cancel", { state: "pending" })], [[], [1]]);
  });

  Deno.test(`timers of a removed command are reported, and can be redirected, ${mode}`, () => {
    const cluster = new MachineCluster(Mail, { nodeClass });
    cluster.command("repair");
    plan(cluster, 2, 8000, "idle");
    const { idle: _, ...commands } = MAIL.commands;
    cluster.Machine = machine({ ...MAIL, commands });
    cluster.restart(NAMES);
    cluster.run(5000);
    cluster.command("repair");
    assertEquals(cluster.everywhere(".timers", { state: "waiting" }).timers.length, 2);
    assertEquals(findingsOf(cluster).map(({ code }) => code), ["missing_command"]);
    assertEquals(pages(cluster, ".timers.retry", { name: "idle", as: "send" }), [2]);
    assertEquals([cluster.everywhere("sent"), findingsOf(cluster)], [2, []]);
  });
}

Deno.test("a command cancels a failed timer, so that no retry runs it", () => {
  const cluster = new MachineCluster(Mail);
  const id = plan(cluster, 2, 10, "send");
  cluster.run(1000);
  assertEquals(cluster.everywhere(".timers", { state: "failed" }).timers.length, 2);
  const cancelled = [cluster.command("cancel", id).text, cluster.command("cancel", id).text];
  cluster.command("repair");
  assertEquals([pages(cluster, ".timers.retry", { name: "send" }), cluster.everywhere("sent")], [[1], 1]);
  assertEquals(cancelled, ["true", "false"]);
});

Deno.test("timers beyond one page are retried once each, and cancelled by name in a full store", () => {
  const cluster = new MachineCluster(Mail);
  plan(cluster, 50, 10, "send", "x".repeat(9000));
  plan(cluster, 50, 3_600_000, "idle", "x".repeat(9000));
  plan(cluster, 1, 3_600_000, "send");
  cluster.run(2000);
  assertEquals(pages(cluster, ".timers.retry", { state: "failed" }), [22, 22, 6]);
  cluster.write({ value: null, steps: [], quota: 1000 });
  assertEquals(pages(cluster, ".timers.cancel", { name: "idle", state: "pending" }).reduce((a, b) => a + b), 50);
  assertEquals(cluster.everywhere(".timers", { state: "pending" }).timers.length, 1);
});

Deno.test("failed timers are never dropped: they wait in a full store, which can still be emptied", () => {
  const cluster = new MachineCluster(Mail);
  const counts = () => {
    cluster.run(20_000);
    const { failed, waiting } = cluster.everywhere(".timers.counts").timers;
    return [failed, waiting];
  };
  plan(cluster, 300, 10, "send");
  plan(cluster, 5, 30_000, "send");
  assertEquals(counts(), [300, 0]);
  assert(cluster.logged("has failed").length < 100);
  cluster.write({ value: null, steps: [], quota: 10_000 });
  assertEquals(counts(), [300, 5]);
  assertEquals(findingsOf(cluster).map(({ code }) => code), ["waiting_timers", "failed_timers"]);
  assertEquals(pages(cluster, ".timers.cancel", { state: "failed" }), [300]);
  assertEquals(counts(), [5, 0]);
});

Deno.test("failed timers do not use the reserve that a full store keeps for commands", () => {
  const cluster = new MachineCluster(Mail);
  cluster.command("repair");
  plan(cluster, 300, 10_000, "fail");
  cluster.write({ value: null, steps: [], quota: cluster.node("A").state.store.bytes });
  cluster.run(30_000);
  assertEquals(findingsOf(cluster).map(({ code }) => code), ["waiting_timers"]);
  assertEquals(cluster.command("count", 1e15).outcome, "chosen");
});

Deno.test("a store that is loaded from disk counts its failed timers", () => {
  const rows = [["_machine/.timers_failed/1", "{}", 1], ["other", "", 1]] as const;
  const written = new Contents();
  written.replay(rows);
  const loaded = new Store();
  loaded.contents.load(written.bytes, (replay) => replay(rows));
  assertEquals(timerActivity(loaded, 0, null, false).timers!.failed, 1);
});

Deno.test("built-in commands refuse unclear selections, and clients cannot call those of the nodes", () => {
  const cluster = new MachineCluster(Mail);
  const refusals = [
    [".timers.cancel", { name: "send" }, 'give the "id"'],
    [".timers.cancel", { state: "all", nmae: "send" }, "must be an object"],
    [".timers.cancel", { state: "lost" }, '"state" must be'],
    [".timers.retry", null, 'give the "id"'],
    [".timers.retry", { state: "all", as: "send" }, '"as" needs'],
    [".timers.retry", { name: "send", as: ".timers.cancel" }, "is no command"],
    [".recurring", [["send", 1]], "is no command"],
  ] as const;
  for (const [name, argument, reason] of refusals) assertStringIncludes(cluster.command(name, argument).text!, reason);
});

Deno.test("calls on timers need the right to the timers, and a redirection also the right to its command", () => {
  assertEquals(keysOfCalls("queries", '[".timers"]'), ["_machine/.timers"]);
  assertEquals(keysOfCalls("commands", ' [ ".timers.c\\u0061ncel"]'), ["_machine/.timers"]);
  assertEquals(keysOfCalls("commands", '[".timers.retry",{"as":"a"}]'), ["_machine/.timers", "_machine/commands/a/"]);
});

Deno.test("a repair needs the right to the whole machine, however it is spelled", () => {
  const calls = [
    ".repair",
    '\n[ ".rep\\u0061ir",{}]',
    '[["a"],["\\u002erepair"]]',
    '[".timers.retry",{"as":".repair"}]',
  ];
  for (const call of calls) assertEquals(keysOfCalls("commands", call).at(-1), "_machine/", call);
});

Deno.test("malformed rows from a restore are reported, and can be cancelled", () => {
  const cluster = new MachineCluster(Mail);
  cluster.command("repair");
  const rows = { ".dropped_timers": "-1", ".timers_failed/1": '{"call":[{"toString":1}],"id":7,"state":"x"}' };
  const steps = Object.entries(rows).map(([key, value]) => ({ op: "set", key: `_machine/${key}`, value } as const));
  cluster.write({ value: null, restores: true, steps });
  cluster.run(2000);
  assertEquals(statusOf(cluster).timers, { failed: 1, dropped: 0, names: ["(invalid)"], waiting: [] });
  assertEquals(pages(cluster, ".timers.cancel", { state: "failed" }), [1]);
});

/** Returns a store that values fill to 84 %, and failed timers to 92 %. */
function crowdedCluster(): MachineCluster {
  const cluster = new MachineCluster(Mail);
  cluster.write({ value: null, steps: [], quota: 100_000 });
  cluster.write({ key: "ballast", value: "x".repeat(84_000) });
  plan(cluster, 10, 10, "send", "x".repeat(700));
  cluster.run(3000);
  assert(statusOf(cluster).usage!.bytes > 90_000);
  return cluster;
}

const isReportedFull = (cluster: MachineCluster) =>
  nodeFindings("B", statusOf(cluster)).some(({ code }) => code === "full_store");

Deno.test("failed timers count towards the quota", () => {
  const cluster = crowdedCluster();
  assert(isReportedFull(cluster));
  assertEquals(cluster.write({ key: "report", value: "x".repeat(13_000) }).outcome, "not_chosen");
  pages(cluster, ".timers.cancel", { state: "failed" });
  assertEquals(cluster.write({ key: "report", value: "x".repeat(13_000) }).outcome, "chosen");
});

Deno.test("an entry full of failed timers fits in a datagram, with their records", () => {
  const cluster = new MachineCluster(Mail);
  plan(cluster, 600, 3000, "fail");
  const from = cluster.node("A").instanceNumber + 1;
  cluster.run(8000);
  assertEquals(statusOf(cluster).timers?.failed, 600);
  const largest = Math.max(...[...cluster.chain].map(([at, entry]) => at < from ? 0 : jsonBytes(entry)));
  assert(largest < MAX_DATAGRAM_BYTES, `${largest} bytes`);
});
