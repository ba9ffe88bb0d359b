// A master that stops hands its lease over.
import { LEAVE } from "../../../../src/node/strategies/lease/leadership_transfer.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { withMaster } from "../../../support/masters.ts";

Deno.test("a stopping master transfers its lease, and the successor writes in one round trip (L11)", () => {
  const { cluster, master } = withMaster();
  cluster.fire(master, LEAVE);
  const beganMs = cluster.nowMs;
  const isHandedOver = () => cluster.masters.length === 1 && cluster.masters[0] !== master;
  assert(cluster.runUntil(isHandedOver, 100));
  // The ticket request, the accept and the decision.
  assertEquals(cluster.nowMs - beganMs, 5);
  cluster.crash(master);
  cluster.run(2);
  const answer = cluster.propose(cluster.masters[0]!, "x");
  cluster.run(2);
  assertEquals(answer.map(({ result }) => result), ["proposed"]);
});

Deno.test("a successor that misses the handover message acquires its own lease, without overlapping masters", () => {
  const { cluster, master } = withMaster();
  cluster.isLost = (_from, _to, message) => "ticket" in message && message.type === "accept";
  cluster.fire(master, LEAVE);
  const isHandedOver = () => cluster.masters.length === 1 && cluster.masters[0] !== master;
  assert(cluster.runUntil(isHandedOver, 100));
});

Deno.test("a master transfers its lease although a renewal is chosen during the handover", () => {
  const { cluster, master } = withMaster();
  cluster.saveMsOf.set(master, 10);
  cluster.propose(master, "x");
  cluster.run(50);
  const node = cluster.node(master);
  cluster.isLost = (_from, _to, message) => message.type === "accepted";
  assert(cluster.runUntil(() => node.paxos.proposer.accept?.value.lease !== undefined, 2000));
  cluster.fire(master, LEAVE);
  cluster.run(30);
  cluster.isLost = () => false;
  assert(cluster.runUntil(() => cluster.masters.length === 1 && cluster.masters[0] !== master, 200));
});
