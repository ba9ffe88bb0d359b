// The master prepares once, for all instances that follow.
import { StableProposer } from "../../../src/paxos/strategies/single_round_trip.ts";
import { assert, assertEquals } from "../../assert.ts";
import { accept, id, nack, prepare, promise } from "../instance/ids.ts";
import { entry } from "../../support/alone.ts";
import { withMaster } from "../../support/masters.ts";
import { formatMessage, formatResult } from "../../support/story.ts";
import type { VirtualCluster } from "../../support/virtual_cluster.ts";

/** A proposer whose ID a quorum has promised. */
function leader(): StableProposer<unknown> {
  const proposer = new StableProposer("A", 2);
  proposer.prepare();
  for (const name of ["A", "B"]) proposer.receivePromise(name, promise("1.A"));
  return proposer;
}

Deno.test("a proposer reuses the ID that a quorum promised in an earlier instance (S4)", () => {
  const led = new StableProposer("A", 2);
  const unled = new StableProposer("A", 2);
  led.continueFrom(leader());
  unled.continueFrom(new StableProposer("A", 2));
  assertEquals([led.propose(entry("x")), unled.propose(entry("x"))], [accept("1.A", entry("x")), null]);
});

Deno.test("a proposer that has seen a higher ID must run phase 1 again (L9)", () => {
  const before = leader();
  const after = leader();
  before.observe(id("1.B"));
  const next = new StableProposer("A", 2);
  const later = new StableProposer("A", 2);
  next.continueFrom(before);
  later.continueFrom(after);
  later.observe(id("1.B"));
  assertEquals([next.propose(entry("x")), later.propose(entry("x"))], [null, null]);
  assertEquals(later.prepare(), prepare("2.A"));
});

/** A cluster with a master, and a log of later requests with one line per broadcast. */
function tracedCluster(): { cluster: VirtualCluster; master: string; sent: string[] } {
  const { cluster, master } = withMaster();
  const sent: string[] = [];
  cluster.isLost = (_from, _to, message) => {
    const text = formatMessage(message).split(" ").slice(0, 3).join(" ");
    if (["prepare", "accept"].includes(message.type) && !sent.includes(text)) sent.push(text);
    return false;
  };
  return { cluster, master, sent };
}

Deno.test("the master gets a value chosen in one round trip, without a prepare", () => {
  const { cluster, master, sent } = tracedCluster();
  for (const value of ["x", "y"]) {
    const told = cluster.propose(master, value);
    cluster.run(2);
    assertEquals(told.length, 1);
  }
  assert(sent.length === 2 && sent.every((text) => text.startsWith("accept")), sent.join(", "));
});

Deno.test("the master runs phase 1 again after a membership change (M6)", () => {
  const { cluster, master, sent } = tracedCluster();
  cluster.start("D", { join: true });
  assert(cluster.runUntil(() => cluster.node("D").membership.voter.hasVote, 2000));
  const changed = sent.length;
  cluster.propose(master, "x");
  cluster.run(10);
  cluster.propose(master, "y");
  cluster.run(10);
  assertEquals(sent.slice(changed).map((text) => text.split(" ")[0]), ["prepare", "accept", "accept"]);
});

Deno.test("after a nack the master prepares a higher ID and reuses it in later instances (L9)", () => {
  const { cluster, master, sent } = tracedCluster();
  const { proposalId } = cluster.node(master).paxos.proposer;
  const refusal = {
    ...nack(`${proposalId!.number}.${master}`, "7.Z"),
    instanceNumber: cluster.node(master).instanceNumber,
  };
  cluster.send(cluster.node(master).peers[0]!, master, refusal);
  cluster.run(5);
  const told = ["x", "y"].map((value) => {
    const answers = cluster.propose(master, value);
    cluster.run(20);
    return answers.map(formatResult)[0]?.split(" ")[0];
  });
  assertEquals([told, sent.map((text) => text.split(" ").slice(0, 2).join(" "))], [
    ["chosen", "chosen"],
    [`prepare 8.${master}`, `accept 8.${master}`, `accept 8.${master}`],
  ]);
});
