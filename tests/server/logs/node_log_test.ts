import type { LeaseEvent } from "../../../src/node/ports.ts";
import { Drops } from "../../../src/server/host/drops.ts";
import { LogWriter } from "../../../src/server/logs/log_writer.ts";
import { type LogStyle, nodeLog } from "../../../src/server/logs/node_log.ts";
import { BURST_LINES, FILE_LINES, PERIOD_LINES } from "../../../src/server/logs/log_budget.ts";
import { assert, assertEquals } from "../../assert.ts";
import { FakeSystem } from "../../system/platform/fake_system.ts";
import { ClusterLog } from "../../../src/server/host/cluster_log.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { entryOf } from "../../support/operations.ts";

/** Returns the log output for a sample of node events. */
function tell(format: "text" | "json", quiet: boolean): string[] {
  const lines: string[] = [];
  const log = nodeLog({ name: "A", format, quiet, verbose: !quiet, print: (line) => lines.push(line) });
  log.event({ kind: "listening", name: "A", address: "127.0.0.1:1", statePath: "/s/A.json", instanceNumber: 3 });
  if (log.showsMessages) {
    log.sent("B", { type: "sync", instanceNumber: 3 });
    log.received("127.0.0.1:9", { operation: "open", requestId: "a\n\x1b[31mb" });
  }
  log.event({
    kind: "chosen",
    instanceNumber: 3,
    entry: entryOf({ value: "a\nb", session: [0, "s", 1] }),
    results: [],
  });
  log.event({ kind: "caught_up", instanceNumber: 9, from: "B" });
  log.event({ kind: "lease", change: "granted", holder: "B", forMs: 2000 });
  log.event({ kind: "lease", change: "renewed", holder: "B", forMs: 2000 });
  log.event({ kind: "trouble", text: "the moon is full" });
  log.event({ kind: "dropped", counts: new Map([["malformed", 2], ["late", 1]]) });
  log.event({ kind: "stopped", name: "A" });
  return lines;
}

const START = "node A listens on 127.0.0.1:1, keeps its state in /s/A.json and is at instance 3";
const MASTER = "node B is master, for 2.0 s unless it renews its lease";
const END = ["trouble: the moon is full", "dropped: 2 malformed, 1 late", "node A has stopped"];

Deno.test("the text log prints one escaped line per event, and --quiet omits messages and decisions", () => {
  assertEquals(tell("text", false), [
    START,
    '-> B sync {"instanceNumber":3}',
    '<- 127.0.0.1:9 open {"requestId":"a\\n\\u001b[31mb"}',
    "chosen 3 a\\nb",
    "caught up from B to instance 9",
    MASTER,
    "node B renewed its lease, for 2.0 s",
    ...END,
  ]);
  assertEquals(tell("text", true), [START, MASTER, ...END]);
});

Deno.test("the JSON log prints one timestamped object per line", () => {
  const objects = tell("json", false).map((line) => JSON.parse(line));
  for (const { time, node } of objects) assertEquals([new Date(time).toISOString(), node], [time, "A"]);
  assertEquals(objects.slice(0, 3).map(({ time: _, node: _node, ...rest }) => rest), [
    { event: "listening", address: "127.0.0.1:1", state_path: "/s/A.json", instance_number: 3 },
    { event: "sent", to: "B", message: { type: "sync", instanceNumber: 3 } },
    { event: "received", from: "127.0.0.1:9", message: { operation: "open", requestId: "a\n\x1b[31mb" } },
  ]);
});

Deno.test("failed log writes are counted and reported by the next successful one", async () => {
  let isFull = true;
  const written: string[] = [];
  const writer = new LogWriter((text) => {
    if (!isFull) written.push(text);
    return Promise.resolve(!isFull);
  });
  for (const line of ["a", "b"]) writer.print(line);
  assertEquals(await writer.flush(1000), 2);
  writer.print("c");
  assertEquals(await writer.flush(1000), 3);
  isFull = false;
  writer.print("d");
  assertEquals(await writer.flush(1000), 0);
  assertEquals(written, ["3 lines could not be printed\nd\n"]);
});

Deno.test("a stalled log reader does not block the node", async () => {
  const writer = new LogWriter(() => new Promise(() => {}));
  for (let line = 0; line < 20_000; line++) writer.print(String(line));
  assertEquals(await writer.flush(1), 20_000, "nothing of it is known to have arrived");
});

function busyLog(style: Partial<LogStyle>) {
  const lines: string[] = [];
  const system = new FakeSystem();
  const log = nodeLog({ name: "A", format: "text", quiet: false, print: (line) => lines.push(line), ...style }, system);
  const send = (count: number) => {
    for (let i = 0; i < count; i++) {
      log.sent("B", { type: "prepare", instanceNumber: i, proposalId: { number: 1, node: "A" } });
    }
  };
  return { lines, system, log, send };
}

Deno.test("the log rate-limits a busy node and counts omitted lines, but never omits diagnostics", () => {
  const { lines, system, log, send } = busyLog({});
  send(BURST_LINES + 7);
  log.event({ kind: "trouble", text: "the moon is full" });
  log.event({ kind: "caught_up", instanceNumber: 9, from: "B" });
  system.run(1000);
  assertEquals(lines.splice(0).slice(BURST_LINES), [
    "trouble: the moon is full",
    "caught up from B to instance 9",
    "... and 7 more messages; --verbose prints all",
  ]);
  send(PERIOD_LINES + 2);
  log.event({ kind: "stopped", name: "A" });
  assertEquals(lines.slice(PERIOD_LINES), ["... and 2 more messages; --verbose prints all", "node A has stopped"]);
  assertEquals(system.waiting.size, 0);
});

Deno.test("message logging to a file is capped unless --verbose is given", () => {
  const linesOf = (style: Partial<LogStyle>) => {
    const { lines, system, send } = busyLog(style);
    for (let second = 1; second <= 1000; second++) {
      send(50);
      system.nowMs = second * 1000 - 1;
      system.run(second * 1000);
    }
    return lines.length;
  };
  assert(linesOf({ isPersistent: true }) < FILE_LINES + 1000);
  assert(linesOf({}) > 1000 * PERIOD_LINES);
  assertEquals(linesOf({ isPersistent: true, verbose: true }), 50_000);
});

Deno.test("the text log hides heartbeats, lease renewals and routine drops, and the JSON log keeps them", () => {
  const linesOf = (style: Partial<LogStyle>) => {
    const { lines, log } = busyLog(style);
    const proposalId = { number: 1, node: "B" };
    const entry = { lease: { node: "B", memory: "m" } };
    log.event({ kind: "lease", change: "granted", holder: "B", forMs: 2000 });
    log.sent("B", { type: "sync", instanceNumber: 3 });
    log.received("B", { type: "accept", instanceNumber: 3, proposalId, value: entry });
    log.event({ kind: "lease", change: "renewed", holder: "B", forMs: 2000 });
    log.event({ kind: "chosen", instanceNumber: 3, entry, results: [] });
    const drops = new Drops((counts, routine) => log.event({ kind: "dropped", counts, routine }), {
      set() {},
      cancel() {},
    });
    drops.count("prepare: this node may not vote for its sender now", true);
    drops.flush();
    const write = entryOf({ value: "x", session: [0, "s", 1] });
    log.received("B", { type: "accept", instanceNumber: 4, proposalId, value: { ...entry, ...write } });
    return lines.length;
  };
  assertEquals([linesOf({}), linesOf({ verbose: true }), linesOf({ format: "json" })], [2, 7, 7]);
});

Deno.test("both log formats report a renewal that reveals a new master, and JSON still calls it a renewal", () => {
  for (const format of ["text", "json"] as const) {
    const { lines, log } = busyLog({ format, quiet: true });
    const changes = ["renewed B", "renewed B", "renewed C", "lost A", "renewed C", "expired C", "renewed C"];
    for (const [change, holder] of changes.map((text) => text.split(" ") as [LeaseEvent["change"], string])) {
      log.event({ kind: "lease", change, holder, forMs: 2000 });
    }
    const pattern = format === "text" ? /^node (.) is master/ : /"change":"renewed","master_uid":"(.)"/;
    assertEquals(lines.map((line) => pattern.exec(line)?.[1] ?? "-"), ["B", "C", "-", "-", "C"]);
  }
});

Deno.test("the text log cuts long values and batches in messages", () => {
  const { lines, log } = busyLog({});
  const update = { key: "k", value: "x".repeat(1000), expect: "a\n", session: [0, "s", 1] } as const;
  log.received("client", { operation: "propose", update, timeoutMs: 1, requestId: "r" });
  const value = entryOf(...Array.from({ length: 50 }, () => update));
  log.sent("B", { type: "accept", instanceNumber: 0, proposalId: { number: 1, node: "A" }, value });
  assertEquals(lines[0], `<- client request to set k = "${"x".repeat(24)}"... if the value is "a\\n"`);
  assert(lines[1]!.startsWith('-> B accept 1.A @0 k = "x') && lines[1]!.length < 170, lines[1]);
});

Deno.test("the log does not format a message that it omits", () => {
  for (const format of ["text", "json"] as const) {
    const { log, send } = busyLog({ format });
    send(BURST_LINES);
    log.sent("client", {
      ...{
        result: "value",
        instanceNumber: 1,
        nodeInstanceNumber: 2,
        read: "local",
        requestId: "r",
        node: "A",
      } as const,
      get value(): string {
        throw new Error("the value was read");
      },
    });
  }
});

Deno.test("the JSON log omits no decision", () => {
  const { lines, log } = busyLog({ format: "json" });
  for (let i = 0; i < 3 * BURST_LINES; i++) log.event({ kind: "chosen", instanceNumber: i, entry: {}, results: [] });
  assertEquals(lines.length, 3 * BURST_LINES);
});

Deno.test("an idle node logs readiness, unreachable peers, and the loss and return of its quorum", () => {
  const cluster = new VirtualCluster();
  const changes: string[] = [];
  const log = new ClusterLog(cluster.node("A"), (change) => changes.push(change));
  const run = () => {
    for (let i = 0; i < 40; i++) {
      cluster.run(250);
      log.check();
    }
    return changes.splice(0).sort();
  };
  assertEquals(run(), ["ready"]);
  cluster.isolate("A");
  assertEquals(run(), ["peer_unreachable", "peer_unreachable", "quorum_lost"]);
  cluster.heal();
  assertEquals(run(), ["peer_back", "peer_back", "quorum_regained"]);
  const memory = cluster.node("C").membership.voter.storageId;
  cluster.request("A", { operation: "remove", requestId: "r", member: "C", memory, timeoutMs: 5000 });
  assertEquals(run(), ["members"]);
});

/** Starts a node whose configuration lists `listed`, and returns what it logs about members until it votes. */
function membersLoggedBy(cluster: VirtualCluster, name: string, listed: string): string[] {
  cluster.start(name, { join: true, founders: new Map([...listed].map((name) => [name, name])) });
  const lines: string[] = [];
  const log = new ClusterLog(cluster.node(name), (change, text) => change === "members" && lines.push(text));
  assert(cluster.runUntil(() => (log.check(), cluster.node(name).membership.voter.hasVote), 30_000));
  return lines;
}

Deno.test("a new node logs no removal of itself or another future member that its configuration lists", () => {
  for (const listed of ["ABCD", "ABCDE"]) {
    const cluster = new VirtualCluster();
    cluster.run(5000);
    const lines = membersLoggedBy(cluster, "D", listed);
    assertEquals(lines.slice(-1), ["the members are A, B, C, D: D joined"]);
    assertEquals(lines.filter((line) => line.includes("was removed")), []);
  }
});

Deno.test("a new node logs the removal of a former member that its configuration still lists", () => {
  const cluster = new VirtualCluster();
  cluster.run(5000);
  const memory = cluster.node("C").membership.voter.storageId;
  cluster.request("A", { operation: "remove", requestId: "r", member: "C", memory, timeoutMs: 5000 });
  cluster.run(5000);
  const removals = membersLoggedBy(cluster, "D", "ABCDE").join("\n").match(/\w+ was removed/g);
  assertEquals(removals, ["C was removed"]);
});

Deno.test("a log line is written even if it is printed just as the previous write ends", async () => {
  for (let ticks = 0; ticks < 10; ticks++) {
    let written = "";
    const writer = new LogWriter((text) => Promise.resolve(Boolean(written += text)));
    writer.print("first");
    for (let tick = 0; tick < ticks; tick++) await null;
    writer.print("second");
    await writer.flush(60_000);
    assertEquals(written, "first\nsecond\n", `after ${ticks} ticks`);
  }
});
