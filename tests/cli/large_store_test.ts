// What the log, `status` and `doctor` say about a large store.
import { checkSegments, leftoversOf } from "../../src/cli/doctor/inspection.ts";
import { ClusterLog } from "../../src/server/host/cluster_log.ts";
import { nodeLog } from "../../src/server/logs/node_log.ts";
import { findingsOf } from "../../src/client/diagnosis/findings.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import { encodeValue } from "../../src/client/kv/encoding.ts";
import { Health } from "../../src/server/http/health.ts";
import { statusToJson } from "../../src/server/http/json.ts";
import { segmentNames } from "../../src/node/log/files.ts";
import type { PeerMessage } from "../../src/protocol/messages.ts";
import { StateDamage } from "../../src/node/node_state.ts";
import { describeMessage } from "../../src/protocol/describe_messages.ts";
import { readState } from "../../src/system/storage/saved_state.ts";
import { LogDirectories } from "../../src/system/storage/log_directory.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

/** Returns a cluster whose store takes several slices. C is stopped, and has lost its disk. */
function withWipedNode(): VirtualCluster {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of ["A", "B", "C"]) cluster.start(name);
  cluster.run(5000);
  for (const key of ["a", "b"]) cluster.propose("A", "x".repeat(700_000), { key });
  cluster.run(500);
  cluster.wipe("C");
  return cluster;
}

Deno.test("a member that receives the store shows its progress, is not ready, and logs only short lines", async () => {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of ["A", "B", "C"]) cluster.start(name);
  cluster.run(5000);
  cluster.isolate("C");
  for (const key of ["a", "b", "c", "d"]) cluster.propose("A", "x".repeat(700_000), { key });
  cluster.run(500);
  cluster.heal();
  const messages = new Map<string, PeerMessage>();
  let isHeld = true;
  cluster.isLost = (_from, _to, message) => {
    messages.set(`${message.type} ${"slice" in message}`, message);
    return isHeld && message.type === "fetch";
  };
  const node = cluster.node("C");
  assert(cluster.runUntil(() => node.replication.transfer.report !== null && node.execution.health.isInTouch));
  const changes: string[] = [];
  const log = new ClusterLog(node, (change) => changes.push(change));
  log.check();
  assertEquals(changes, []);
  const status = { ...node.execution.health.status(null), voters: ["A", "B", "C"] };
  assertMatch(findingsOf([{ name: "C", status }], {})[0]!.text, /^node C is receiving changes from [AB]: \d+ instance/);
  assertEquals((statusToJson("C", status, null).transfer as { total_keys: number }).total_keys, 4);
  const peers = status.peers.map((peer) => ({ ...peer, answers: false, heardMs: null }));
  const reports = [{ name: "A", status: cluster.node("A").execution.health.status(null) }, {
    name: "C",
    status: { ...status, peers },
  }];
  assertEquals(findingsOf(reports, {}).map(({ kind }) => kind), ["waiting"]);
  const health = new Health({ status: () => Promise.resolve(status) } as unknown as PaxosClient, "C");
  assertEquals([(await health.readyz(false)).status, (await health.healthz()).status], [503, 503]);

  isHeld = false;
  assert(cluster.runUntil(() => node.replication.transfer.report === null));
  log.check();
  assertEquals(changes, ["ready"]);
  assertMatch(describeMessage(messages.get("snapshot true")!), /^snapshot of @\d+, 4 keys in all, carries /);
  for (const format of ["text", "json"] as const) {
    const print = (line: string) => assert(line.length < 3000, line.slice(0, 100));
    const traffic = nodeLog({ name: "C", format, quiet: false, verbose: true, print });
    for (const message of messages.values()) traffic.received("A", message);
  }
});

Deno.test("a wiped member does not call its peers unreachable while it receives the store", () => {
  const cluster = withWipedNode();
  cluster.isLost = (_from, _to, message) => message.type === "fetch";
  cluster.start("C");
  const changes: string[] = [];
  const log = new ClusterLog(cluster.node("C"), (change) => changes.push(change));
  assert(cluster.runUntil(() => cluster.node("C").replication.transfer.report !== null));
  log.check();
  cluster.isLost = (_from, to) => to === "C";
  cluster.run(10_000);
  log.check();
  assertEquals([changes, cluster.node("C").replication.transfer.report?.totalKeys], [[], 2]);
});

Deno.test("a quiet log omits short transfers, and reports a long one at growing intervals and at its end", () => {
  const lines: string[] = [];
  let nowMs = 0;
  const timers = { now: () => nowMs, set: () => null, clear: () => {} };
  const log = nodeLog({ name: "A", format: "text", quiet: true, print: (line) => lines.push(line) }, timers);
  const receive = (slices: number) => {
    const size = { totalKeys: slices, totalBytes: slices * 1e6, instancesBehind: 0 };
    for (let keys = 0; keys < slices; keys++, nowMs += 100) {
      log.event({ kind: "receiving", from: "B", keys, bytes: keys * 1e6, ...size });
    }
    log.event({ kind: "caught_up", from: "B", instanceNumber: 9 });
  };
  receive(9);
  receive(9);
  assertEquals(lines, []);
  receive(20);
  assertEquals(lines, [
    "receiving the store from B: 10 MB of 20 MB (50 %), 10 of 20 keys",
    "caught up from B to instance 9",
  ]);
  receive(36_000);
  assert(lines.length > 10 && lines.length < 50, `${lines.length} lines`);
});

Deno.test("bytes that are valid UTF-8 stay text, unless only base64 fits into an update", () => {
  assertEquals(encodeValue(new Uint8Array(300_000)).binary, undefined);
  assertEquals(encodeValue(new Uint8Array(2 ** 20).fill(65)).binary, undefined);
  assertEquals(encodeValue(new Uint8Array(2 ** 20)).binary, true);
});

Deno.test("kv put refuses text that would fit only as bytes", async () => {
  const quotes = new FakeTerminal(new TextEncoder().encode('"'.repeat(1_000_000)));
  const { code, noted } = await paxos(["kv", "put", "k", "-"], quotes);
  assertEquals(code, 2);
  assertMatch(noted.join(), /too large as text.*--binary/);
});

Deno.test("an empty node redirects clients, reports no peer as down after its transfer, and votes soon after", () => {
  const cluster = withWipedNode();
  cluster.isLost = (from) => from === "C";
  cluster.start("C");
  const write = cluster.propose("C", null, { steps: [{ op: "delete", key: "a" }] });
  cluster.run(100);
  assertMatch(JSON.stringify(write), /has not joined its cluster yet/);

  cluster.isLost = (_from, _to, message) => message.type === "fetch";
  cluster.run(5000);
  const node = cluster.node("C");
  cluster.isLost = (from, _to, { type }) => from === "C" && type === "position_request";
  const answers = cluster.request("C", { operation: "status", reach: true, requestId: "status" });
  cluster.fire("C", "fetch");
  assert(cluster.runUntil(() => node.state.clusterId !== undefined, 300));
  assert(cluster.runUntil(() => node.membership.voter.hasVote, 500));
  cluster.run(400);
  cluster.heal();
  assert(cluster.runUntil(() => answers.length > 0));
  assertEquals(answers[0]?.result === "status" && answers[0].peers.map((peer) => peer.answers), [true, true]);
});

longTest("the commands handle large values, and doctor can read their segments", async () => {
  await using servers = await startStore();
  const run = (input: string, ...args: string[]) =>
    paxos(args, new FakeTerminal(new TextEncoder().encode(input), { PAXOS_CONFIG: `${servers.directory}/paxos.json` }));
  const key = "k".repeat(1024);
  const value = "x".repeat(1_000_000);
  assertEquals((await run(value, "propose", "A", "-", "--key", key, "--timeout", "30s")).code, 0);
  assertEquals((await run(value, "kv", "put", "k", "-", "--timeout", "30s")).code, 0);
  assertEquals((await run(`${value}${value}x`, "kv", "put", "k", "-")).code, 2);
  const client = await servers.client();
  const reads = await Promise.all(Array.from({ length: 10 }, () => client.get({ key, node: "A", timeoutMs: 30_000 })));
  assert(reads.every((found) => found.outcome === "value" && found.value === value));

  const path = servers.stateFile("A");
  while (segmentNames(readState(path)!.state.log!).length === 0) await client.kv.put("k", value);
  await servers.stop("A");
  const log = readState(path)!.state.log!;
  assertEquals([checkSegments(path, log, Infinity), checkSegments(path, log, 0)], [0, segmentNames(log).length]);
  const segment = new LogDirectories(path).pathOf(log.directory, segmentNames(log)[0]!);
  Deno.writeTextFileSync(segment, "{}");
  assertThrows(() => checkSegments(path, log, Infinity), StateDamage);
  Deno.removeSync(segment);
  assertThrows(() => checkSegments(path, log, 0), StateDamage);
  const doctor = async () =>
    JSON.parse((await run("", "doctor", "--json", "--state-dir", servers.directory)).printed[0]!);
  const [finding] = (await doctor()).findings;
  assertMatch(finding.text, /is damaged: its file .* is missing/);
  assertMatch(finding.next, /^start it, and it heals/);
  assertEquals(leftoversOf("A", path, false), []);
  Deno.renameSync(path, `${path}.damaged`);
  assertEquals(leftoversOf("A", path, false), [], "the file may yet be put back");
  await servers.start("A");
  await servers.stop("A");
  const notices = (await doctor()).notices.filter(({ kind }: { kind: string }) => kind === "unused_segments");
  assertEquals(notices.map(({ node }: { node: string }) => node), ["A"]);
  assertMatch(notices[0].next, /rm -r .*A\.\w+\.log/);
});
