// A master that stops hands its lease over.
import { LEAVE } from "../../../src/strategies/lease/leadership_transfer.ts";
import { assert, assertEquals } from "../../assert.ts";
import { withMaster } from "../../support/masters.ts";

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

Deno.test("a successor that misses its ticket acquires its own lease, without overlapping masters", () => {
  const { cluster, master } = withMaster();
  cluster.isLost = (_from, _to, message) => "ticket" in message && message.type === "accept";
  cluster.fire(master, LEAVE);
  const isHandedOver = () => cluster.masters.length === 1 && cluster.masters[0] !== master;
  assert(cluster.runUntil(isHandedOver, 100));
});
