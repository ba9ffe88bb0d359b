import { FollowingNode } from "../../src/mod.ts";
import { Bandwidth } from "../../src/sim/world/bandwidth.ts";
import { type ClusterOptions, VirtualCluster } from "./virtual_cluster.ts";

/** A cluster with flow control whose hosts have uplinks of 5 Mbit/s. */
export class SlowCluster extends VirtualCluster {
  readonly links = new Bandwidth(625);

  constructor(options: ClusterOptions = {}) {
    super({ nodeClass: FollowingNode, hasFlowControl: () => true, ...options });
    let queuedMs: number | null = null;
    this.isLost = (from, to, message) => (queuedMs = this.links.delayMs(from, to, message, this.nowMs)) === null;
    this.delayMs = () => queuedMs! + (options.latencyMs ?? 1);
    this.saveMs = 2;
    this.run(8000);
    this.links.sent.clear();
  }

  /** Returns the master, or else the given node. */
  at(name: string): string {
    return this.masters[0] ?? name;
  }

  /** The most bytes that have crossed one link. */
  get busiest(): number {
    return Math.max(...this.links.sent.values());
  }

  /**
   * Writes one byte at each voter in turn until the condition holds. Returns how long that took, and the slowest write.
   */
  writeUntil(condition: () => boolean, limitMs = 60_000) {
    const startMs = this.nowMs;
    let slowestMs = 0;
    let tookMs = Infinity;
    const isDone = () => (tookMs === Infinity && condition() && (tookMs = this.nowMs - startMs), tookMs < Infinity);
    for (let turn = 0; !isDone() && this.nowMs - startMs < limitMs; turn++) {
      const newest = Math.max(...this.nodes.map(({ instanceNumber }) => instanceNumber));
      const voters = this.nodes.filter((node) => node.membership.voter.hasVote && node.instanceNumber >= newest - 1);
      const sinceMs = this.nowMs;
      const answers = this.propose(this.at(voters[turn % voters.length]!.name), "1");
      this.runUntil(() => (isDone(), answers.length > 0));
      slowestMs = Math.max(slowestMs, isChosen(answers) ? this.nowMs - sinceMs : Infinity);
      this.runUntil(isDone, 60);
    }
    return { tookMs, slowestMs };
  }
}

export function isChosen(answers: readonly object[]): boolean {
  return answers.some((answer) => "outcome" in answer && answer.outcome === "chosen");
}
