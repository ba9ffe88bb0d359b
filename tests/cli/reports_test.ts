// What the nodes of a cluster say right after something has broken, and what the command line makes of it.
import { explainSilence } from "../../src/cli/doctor/silence.ts";
import { findingsOf } from "../../src/cli/shared/findings.ts";
import type { NodeReport } from "../../src/cli/shared/reports.ts";
import { adviceOf, missingConfiguration, reasonsToWait, summaryOf } from "../../src/cli/shared/summary.ts";
import { REACH_MS } from "../../src/service/health.ts";
import type { VersionReport } from "../../src/node/requests.ts";
import { MasterNode } from "../../src/mod.ts";
import { builtInConfiguration, parseConfiguration } from "../../src/config/configuration.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";

const NAMES = ["A", "B", "C"];

/** Asks all nodes, each a while after the one before it. */
function ask(cluster: VirtualCluster, { reach = true, pauseMs = 0 } = {}): NodeReport[] {
  const asked = NAMES.map((name) => {
    const request = { operation: "status", requestId: `+${name} ${cluster.nowMs}`, reach } as const;
    const answers = cluster.isUp(name) ? cluster.request(name, request) : null;
    cluster.run(pauseMs);
    return { name, answers };
  });
  cluster.run(2 * REACH_MS);
  return asked.map(({ name, answers }) => {
    const [answer] = answers ?? [];
    assert(answers === null || answer?.result === "status", `node ${name} did not answer`);
    return { name, status: answer?.result === "status" ? answer : null };
  });
}

function texts(cluster: VirtualCluster, pauseMs = 0): string[] {
  return findingsOf(ask(cluster, { pauseMs }), {}).map(({ text }) => text);
}

/** All nodes have just heard of each other, and from now on these ways are cut. */
function cutNow(...ways: readonly string[]): VirtualCluster {
  const cluster = new VirtualCluster();
  assertEquals(texts(cluster), []);
  cluster.isLost = (from, to) => ways.includes(`${from}>${to}`);
  return cluster;
}

for (const pauseMs of [0, 100, 300]) {
  Deno.test(`a cut is seen in the first answer after it, when the nodes are asked ${pauseMs} ms apart`, () => {
    assertEquals(texts(cutNow("A>B"), pauseMs), ["what A sends does not reach B; the other way is open"]);
    assertEquals(texts(cutNow("B>A"), pauseMs), ["what B sends does not reach A; the other way is open"]);
    assertEquals(texts(cutNow("A>B", "B>A"), pauseMs), ["A and B do not reach each other"]);
  });
}

Deno.test("a connection that is open again is not called broken, and a node that is down cuts none", () => {
  const cluster = cutNow("A>B", "B>A");
  assertEquals(texts(cluster).length, 1);
  cluster.isLost = () => false;
  assertEquals(texts(cluster), []);
  cluster.crash("C");
  assertEquals(texts(cluster), ["node C does not answer"]);
  assertEquals(summaryOf(ask(cluster)), ["quorum: yes, 2 of 3 members vote and 2 are needed"]);
});

/** The same reports for a client that does not reach these nodes. */
function cutOff(reports: readonly NodeReport[], ...names: string[]): NodeReport[] {
  return reports.map((report) => names.includes(report.name) ? { name: report.name, status: null } : report);
}

Deno.test("the reports of the members decide the quorum, even if the client is cut off", () => {
  const cluster = new VirtualCluster();
  const yes = "quorum: yes, 3 of 3 members vote and 2 are needed";
  assertEquals(summaryOf(cutOff(ask(cluster), "B", "C")), [yes]);
  // Nodes of the first release say only who has answered.
  const first = ask(cluster).map(({ name, status }) => {
    const { voters: _, ...rest } = status!;
    return { name, status: rest };
  });
  assertEquals(summaryOf(cutOff(first, "B", "C")), [yes]);

  // Two nodes live, and drop what the other sends.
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

Deno.test("a node with an old program is named: first because the others wait for it, and then because it is left behind", () => {
  const reports = (rules: VersionReport) =>
    ask(new VirtualCluster()).map(({ name, status }) => {
      const { rules: _, ...first } = status!;
      return { name, status: name === "C" ? first : { ...first, rules } };
    });
  const during = reports({ version: 1, next: 2, lacking: ["C"] });
  assertEquals(findingsOf(during, {}), []);
  assertEquals(summaryOf(during)[1], "rules: version 1; version 2 counts as soon as C has the newest program, too");
  const [finding, ...others] = findingsOf(reports({ version: 2, next: null, lacking: ["C"] }), {});
  assertEquals([finding?.node, others], ["C", []]);
  assert(finding?.text.startsWith("the program of node C is too old"));
  assert(finding?.next.endsWith("paxos serve C"));
});

Deno.test("when most members have lost their state, that is said, and what to do with what is left", () => {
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
  assertEquals(texts(cluster), ["B and C have lost their state, so this cluster can never choose a value again"]);
});

Deno.test("members that have just started again and have no vote yet have not lost their state", () => {
  const cluster = new VirtualCluster({ recalls: true });
  for (const name of NAMES) cluster.crash(name);
  for (const name of ["B", "C"]) cluster.start(name);
  const kinds = findingsOf(ask(cluster, { reach: false }), {}).map(({ kind }) => kind);
  assertEquals(kinds, ["unreachable", "waiting", "waiting"]);
});

Deno.test("whoever waits is told for whom: silent nodes, a master that is gone, a lease that may stand", () => {
  const cluster = new VirtualCluster({ nodeClass: MasterNode });
  cluster.runUntil(() => cluster.masters.length === 1);
  const [master] = cluster.masters;
  assertEquals(reasonsToWait(ask(cluster, { reach: false })), []);
  cluster.crash(master!);
  const reasons = reasonsToWait(ask(cluster, { reach: false }));
  assertEquals(reasons[0], `waits: 1 of 3 nodes does not answer (${master})`);
});

Deno.test("when nobody answers and no configuration was found, that is said: the cluster may be another one", () => {
  const silent = NAMES.map((name) => ({ name, status: null }));
  assertMatch(missingConfiguration(silent, builtInConfiguration)!, /found no configuration .* --config FILE$/);
  assertEquals(missingConfiguration(ask(new VirtualCluster()), builtInConfiguration), null);
});

Deno.test("a silent node on another machine has to be examined there, with the same configuration", () => {
  const address = { transport: "udp", hostname: "10.0.0.7", port: 1234 } as const;
  const examination = {
    port: "elsewhere",
    isLocked: false,
    process: null,
    state: "none",
    why: null,
    hasLease: false,
  } as const;
  const seen = { ...examination, name: "C", address, refusal: null, answersUnsealed: false };
  const evidence = { reports: [], stateDir: "", options: { config: "/etc/paxos/paxos.json" }, secretFile: undefined };
  assertEquals(explainSilence(seen, evidence).next, "on that machine: paxos doctor --config /etc/paxos/paxos.json");
});

Deno.test("a file that is out of date is named, and how to found a cluster again", () => {
  const cluster = new VirtualCluster();
  const configuration = (more: object) => {
    const nodes = Object.fromEntries(["A", "B", "D"].map((host, i) => [host, { host, port: i + 1 }]));
    return parseConfiguration(JSON.stringify({ cluster: "test", nodes, ...more }), "paxos.json");
  };
  assertEquals(adviceOf(ask(cluster), configuration({})), [
    "paxos.json is out of date: C (C) is missing, A is at A now, B is at B now, D is not a member",
    'all members are known: put "join": true into paxos.json, the same file for all machines',
  ]);
  const lost = new VirtualCluster({ founded: false });
  for (const name of NAMES) lost.start(name, { join: true });
  assertEquals(adviceOf(ask(lost), configuration({ join: true })), [
    'all nodes wait to be admitted; to found a new cluster, give paxos.json a new "cluster" and no "join"',
  ]);
  assertEquals(
    findingsOf(ask(lost), {}).map(({ kind, node }) => `${kind} ${node}`),
    NAMES.map((name) => `waiting ${name}`),
  );
});
