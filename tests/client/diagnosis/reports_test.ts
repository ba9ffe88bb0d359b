// The findings and summaries derived from status reports taken right after a fault.
import { diagnoseUnresponsive } from "../../../src/cli/doctor/diagnosis.ts";
import type { GetOutcome } from "../../../src/client/client.ts";
import { findingsOf } from "../../../src/client/diagnosis/findings.ts";
import { answersOf, type NodeReport } from "../../../src/client/diagnosis/reports.ts";
import {
  adviceOf,
  missingConfiguration,
  missingMachineFile,
  reasonsToWait,
  summaryOf,
} from "../../../src/client/diagnosis/summary.ts";
import { usageSummary } from "../../../src/client/diagnosis/usage.ts";
import { REACH_MS } from "../../../src/node/status/health.ts";
import { MasterNode, PlainNode } from "../../../src/mod.ts";
import { builtInConfiguration, parseConfiguration } from "../../../src/system/config/configuration.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

const NAMES = ["A", "B", "C"];

/** Requests each node's status, `pauseMs` apart. */
function ask(cluster: VirtualCluster, { reach = true, pauseMs = 0 } = {}): NodeReport[] {
  const asked = NAMES.map((name) => {
    const request = { operation: "status", requestId: `+${name} ${cluster.nowMs}`, reach } as const;
    const answers = cluster.isUp(name) ? cluster.request(name, request) : null;
    cluster.run(pauseMs);
    return { name, answers };
  });
  // A node that gets its cluster ID meanwhile polls a second time.
  cluster.run(3 * REACH_MS);
  return asked.map(({ name, answers }) => {
    const [answer] = answers ?? [];
    assert(answers === null || answer?.result === "status", `node ${name} did not answer`);
    return { name, status: answer?.result === "status" ? answer : null };
  });
}

function texts(cluster: VirtualCluster, pauseMs = 0): string[] {
  return findingsOf(ask(cluster, { pauseMs }), {}).map(({ text }) => text);
}

/** Returns a healthy cluster in which these links, such as `A>B`, have just been cut. */
function cutNow(...links: readonly string[]): VirtualCluster {
  const cluster = new VirtualCluster();
  assertEquals(texts(cluster), []);
  cluster.isLost = (from, to) => links.includes(`${from}>${to}`);
  return cluster;
}

for (const pauseMs of [0, 100, 300]) {
  Deno.test(`a cut link is detected immediately when the nodes are queried ${pauseMs} ms apart`, () => {
    assertEquals(texts(cutNow("A>B"), pauseMs), ["messages from A do not reach B; the other direction works"]);
    assertEquals(texts(cutNow("B>A"), pauseMs), ["messages from B do not reach A; the other direction works"]);
    assertEquals(texts(cutNow("A>B", "B>A"), pauseMs), ["A and B do not reach each other"]);
  });
}

Deno.test("neither a healed link nor a crashed node is reported as a broken link", () => {
  const cluster = cutNow("A>B", "B>A");
  assertEquals(texts(cluster).length, 1);
  cluster.isLost = () => false;
  assertEquals(texts(cluster), []);
  cluster.crash("C");
  assertEquals(texts(cluster), ["node C does not answer"]);
  assertEquals(summaryOf(ask(cluster)), ["quorum: yes, 2 of 3 members vote and 2 are needed"]);
});

/** Returns the reports as seen by a client that cannot reach the named nodes. */
function cutOff(reports: readonly NodeReport[], ...names: string[]): NodeReport[] {
  return reports.map((report) => names.includes(report.name) ? { name: report.name, status: null } : report);
}

Deno.test("the reports of the members decide the quorum, even if the client is cut off (A4)", () => {
  const cluster = new VirtualCluster();
  const yes = "quorum: yes, 3 of 3 members vote and 2 are needed";
  assertEquals(summaryOf(cutOff(ask(cluster), "B", "C")), [yes]);

  // Two nodes are up, but partitioned from each other.
  cluster.crash("C");
  cluster.isLost = () => true;
  assertEquals(summaryOf(ask(cluster)), [
    "quorum: no, as far as A and B can see: 2 of 3 members vote, but none of them reaches a majority",
  ]);
  cluster.start("C");
  assertEquals(summaryOf(ask(cluster)), [
    "quorum: no, 3 of 3 members vote, but none of them reaches a majority, so no value can be chosen",
  ]);
});

Deno.test("state loss on a majority of the members is reported", () => {
  const cluster = new VirtualCluster();
  const lose = (name: string) => {
    cluster.crash(name);
    cluster.disks.delete(name);
    cluster.start(name);
  };
  cluster.crash("A");
  lose("B");
  assertEquals(texts(cluster), [
    "node A does not answer",
    "node B has no vote yet and waits to be admitted; no answer from A",
  ]);
  lose("C");
  cluster.start("A");
  cluster.run(3000);
  assertEquals(texts(cluster), [
    "B and C have lost their state, so the other members have no quorum that could admit them again",
  ]);
});

Deno.test("restarted members that cannot vote yet are not reported as having lost their state", () => {
  const cluster = new VirtualCluster({ recalls: true });
  for (const name of NAMES) cluster.crash(name);
  for (const name of ["B", "C"]) cluster.start(name);
  const kinds = findingsOf(ask(cluster, { reach: false }), {}).map(({ kind }) => kind);
  assertEquals(kinds, ["unreachable", "waiting", "waiting"]);
});

Deno.test("reasonsToWait suspects large packets if a node answers only the ping", () => {
  assertEquals(reasonsToWait([{ name: "A", status: null, answersPing: true }]), [
    "waiting: the network may drop large packets; `paxos doctor` says what to do",
  ]);
});

Deno.test("reasonsToWait names an unresponsive master", () => {
  const cluster = new VirtualCluster({ nodeClass: MasterNode });
  cluster.runUntil(() => cluster.masters.length === 1);
  const [master] = cluster.masters;
  assertEquals(reasonsToWait(ask(cluster, { reach: false })), []);
  cluster.crash(master!);
  const reasons = reasonsToWait(ask(cluster, { reach: false }));
  assertEquals(reasons[0], `waiting: 1 of 3 nodes does not answer (${master})`);
  assertEquals(reasons.filter((reason) => reason.includes(`the lease of ${master}`)).length, 1);
});

Deno.test("status distinguishes key leases from the master's lease", () => {
  for (const [nodeClass, ending] of [[MasterNode, /, 0 key leases$/], [PlainNode, /, 0 leases$/]] as const) {
    const cluster = new VirtualCluster({ nodeClass });
    cluster.run(5000);
    cluster.propose(cluster.masters[0] ?? "A", "v", { key: "k" });
    cluster.run(100);
    assertMatch(usageSummary(answersOf(ask(cluster)))[0]!, ending);
  }
});

Deno.test("a missing configuration file is reported only if no default node responds", () => {
  const silent = NAMES.map((name) => ({ name, status: null }));
  assertMatch(missingConfiguration(silent, builtInConfiguration)!, /found no configuration .* --config FILE$/);
  assertEquals(missingConfiguration(ask(new VirtualCluster()), builtInConfiguration), null);
});

const SILENCE = { outcome: "unknown", reason: "no answer from C" } as const;

Deno.test("doctor blames neither the configuration nor the secret for a node that is only busy", () => {
  const address = { transport: "udp", hostname: "127.0.0.1", port: 1234 } as const;
  const running = {
    port: "in use",
    isLocked: true,
    process: null,
    state: "usable",
    why: null,
    hasLease: false,
  } as const;
  const evidence = { reports: [], stateDir: "", options: {}, secretFile: "paxos.secret" };
  const kindAfter = (read: GetOutcome) =>
    diagnoseUnresponsive({ ...running, name: "C", address, read, answersUnauthenticated: false }, evidence).kind;
  assertEquals(
    kindAfter({ outcome: "refused", cause: "busy", reason: "node C is still receiving the store" }),
    "waiting",
  );
  assertEquals(kindAfter({ outcome: "value", value: null } as GetOutcome), "waiting");
  assertEquals(kindAfter(SILENCE), "hangs");
  assertEquals(kindAfter({ outcome: "refused", cause: "refused", reason: "another cluster" }), "other_configuration");
});

Deno.test("a node that waits for admission does not make doctor advise starting members that are only busy", () => {
  const cluster = new VirtualCluster();
  for (const name of NAMES) cluster.crash(name);
  cluster.disks.delete("C");
  cluster.start("C", { join: true });
  cluster.run(5000);
  const reports = ask(cluster);
  const adviceIf = (kind: "waiting" | "not_running") =>
    findingsOf(reports, {}, (node) => ({ kind, node, text: "", next: "" })).find(({ node }) => node === "C")!.next;
  assertMatch(adviceIf("not_running"), /^start the other members/);
  assertMatch(adviceIf("waiting"), /look again/);
});

Deno.test("for an unresponsive remote node, doctor suggests running doctor on its host", () => {
  const address = { transport: "udp", hostname: "10.0.0.7", port: 1234 } as const;
  const inspection = {
    port: "elsewhere",
    isLocked: false,
    process: null,
    state: "none",
    why: null,
    hasLease: false,
  } as const;
  const seen = { ...inspection, name: "C", address, read: SILENCE, answersUnauthenticated: false };
  const evidence = { reports: [], stateDir: "", options: { config: "/etc/paxos/paxos.json" }, secretFile: undefined };
  assertEquals(diagnoseUnresponsive(seen, evidence).next, "on that host: paxos doctor --config /etc/paxos/paxos.json");
});

Deno.test("configuration advice reports outdated members, and how to bootstrap again", () => {
  const cluster = new VirtualCluster();
  const configuration = (more: object) => {
    const nodes = Object.fromEntries(["A", "B", "D"].map((host, i) => [host, { host, port: i + 1 }]));
    return parseConfiguration(JSON.stringify({ cluster: "test", nodes, ...more }), "paxos.json");
  };
  assertEquals(adviceOf(ask(cluster), configuration({})), [
    "paxos.json is out of date: C (C) is missing, A is at A now, B is at B now, D is not a member",
  ]);
  const lost = new VirtualCluster({ founded: false });
  for (const name of NAMES) lost.start(name, { join: true });
  assertEquals(adviceOf(ask(lost), configuration({ join: true })), [
    "no node has any data: start them with their volumes; if all disks are lost, stop all nodes and run this on the " +
    "host of A only: paxos recover A --from BACKUP --config paxos.json",
    'all nodes wait to be admitted; to create a new cluster, remove "join" from paxos.json',
  ]);
  assertEquals(
    findingsOf(ask(lost), {}).map(({ kind, node }) => `${kind} ${node}`),
    NAMES.map((name) => `waiting ${name}`),
  );
});

Deno.test("if only some new nodes have join, doctor gives only the advice of the node without it", () => {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of NAMES) cluster.start(name, { join: name !== "A" });
  cluster.run(5000);
  const reports = ask(cluster);
  assertEquals(findingsOf(reports, {})[0]!.next, 'if the cluster is new, restart B, C without "join"');
  const nodes = Object.fromEntries(NAMES.map((host, i) => [host, { host, port: i + 1 }]));
  const configuration = parseConfiguration(JSON.stringify({ cluster: "test", nodes, join: true }), "paxos.json");
  assertEquals(adviceOf(reports, configuration).map((line) => line.split(":")[0]), ["no node has any data"]);
});

Deno.test("the advice follows a diagnostic's code, and otherwise is that of the node", () => {
  const [first, ...others] = ask(new VirtualCluster());
  const adviceFor = (fields: object) => {
    const status = {
      ...first!.status!,
      troubles: [{ kind: "other", about: "B", text: "reworded", ...fields } as const],
    };
    return findingsOf([{ name: "A", status }, ...others], {})[0]!.next;
  };
  assertMatch(adviceFor({ code: "outvoted" }), /^stop node B and move its state file away/);
  assertMatch(adviceFor({ code: "separate_clusters" }), /^find out which cluster has your data/);
  assertEquals(adviceFor({ code: "unknown", next: "upgrade node B" }), "upgrade node B");
  assertEquals(adviceFor({ code: "unknown" }), "read the log of node B");
});

Deno.test("the advice for a stopped node includes --node, unless the configuration names the machine", () => {
  const cluster = new VirtualCluster();
  const machine = { name: "seats", version: 1, next: null, lacking: [] };
  const plain = ask(cluster);
  const running = plain.map(({ name, status }) => ({ name, status: { ...status!, machine } }));
  const stopped = [{ kind: "not_running" }] as const;
  assertEquals(
    missingMachineFile(running, stopped, builtInConfiguration),
    '`paxos serve` also needs --node with the file of the state machine "seats"',
  );
  assertEquals(missingMachineFile(running, stopped, { ...builtInConfiguration, node: "seats.ts" }), null);
  assertEquals(missingMachineFile(running, [{ kind: "unreachable" }], builtInConfiguration), null);
  assertEquals(missingMachineFile(plain, stopped, builtInConfiguration), null);
});
