// The fault `corruption`. It follows the liveness phase, because a replica that withdraws in a storm could take the
// last quorum with it.
import { corrupted, isCorrupt } from "../checkers/chain.ts";
import type { Datagram } from "../world/datagram.ts";
import { EARLIER_CLUSTER } from "../world/twin.ts";
import type { Drill } from "./drill.ts";
import { isFlowMessage } from "../../protocol/chunks.ts";

const INSPECTOR = "inspector";
const RULE = "a replica that differs from a majority withdraws until its state file is replaced, and no other does";

/** Time limit for the verdict, in sync intervals. */
const VERDICT_INTERVALS = 15;

/**
 * Corrupts one replica of a healthy cluster, checks that it withdraws also after a restart, and replaces its state
 * file.
 */
export function corruptOneReplica(drill: Drill): void {
  const { world, driver, driver: { hosts } } = drill;
  const host = hosts[world.events % hosts.length]!;
  const { name: node, node: victim } = host;
  if (hosts.length < 3) return;
  const intervalMs = host.options.settings.syncIntervalMs;
  victim!.state.restore(corrupted(victim!.state.save()));
  // Move on to a new instance: each gets only one checksum, and the current one may have been computed before the
  // damage.
  driver.write();
  // A removal that the storm has requested may still be chosen.
  const hasRetired = () => hosts.some(({ retired }) => retired);
  // A snapshot may repair the damage or spread it before anyone notices.
  const hasMoved = () =>
    hasRetired() || hosts.some((other) => isCorrupt(other.node!.state.members.save()) !== (other === host));
  const isJudged = () => hosts.some((other) => other.node!.isOutvoted);
  if (!driver.runUntil(() => hasMoved() || isJudged(), VERDICT_INTERVALS * intervalMs)) {
    return drill.fail(RULE, `node ${node} has another member list than all others, and nobody notices`);
  }
  if (hasMoved()) return;
  driver.runUntil(() => !host.isWriting, intervalMs);
  for (const restarts of [false, true]) {
    if (restarts) { for (const kind of ["crash", "restart"] as const) driver.step({ kind, node }); }
    drill.inspect = victim!.isOutvoted ? (datagram) => checkSilence(drill, node, datagram) : () => {};
    const request = { operation: "get", local: true, requestId: INSPECTOR, timeoutMs: intervalMs } as const;
    host.push({ kind: "request", from: INSPECTOR, request });
    const { clusterId } = victim!.state;
    const message = { type: "sync", instanceNumber: 0, ...(clusterId && { clusterId }) } as const;
    host.push({ kind: "message", from: victim!.peers[0]!, message });
    driver.runUntil(() => false, intervalMs);
    if (hasRetired()) return;
    checkReports(drill, node);
  }
  drill.inspect = () => {};
  for (const kind of ["wipe", "restart"] as const) driver.step({ kind, node });
  if (!driver.runUntil(() => driver.hasConverged(), VERDICT_INTERVALS * intervalMs)) {
    drill.fail(RULE, `node ${node} has a new state file, and is not admitted again`);
  }
}

/** Checks that the node that has withdrawn sends nothing from its state. */
function checkSilence(drill: Drill, outvoted: string, { from, type, content }: Datagram): void {
  if (from !== outvoted) return;
  // A node of an earlier cluster may run under the same name.
  if (content.kind === "peer" && content.message.clusterId === EARLIER_CLUSTER) return;
  const isHarmless = content.kind === "responses"
    ? content.responses.every(({ result }) => result === "refused" || result === "redirected")
    : content.kind === "peer" &&
      (["hello", "conflict", "probe", "position", "position_request"].includes(type) || isFlowMessage(content.message));
  if (!isHarmless) drill.fail(RULE, `node ${from} is outvoted, and still sends from its state: ${type}`);
}

function checkReports(drill: Drill, culprit: string): void {
  for (const { name, node } of drill.driver.hosts) {
    const named = node!.replication.stateChecksums.troubles.map(({ about }) => about ?? "nobody").join(" and ");
    if (named === culprit && node!.hasVote === (name !== culprit)) continue;
    const vote = node!.hasVote ? "votes" : "has no vote";
    drill.fail(RULE, `node ${culprit} is corrupt, but node ${name} ${vote} and names ${named || "nobody"}`);
  }
}
