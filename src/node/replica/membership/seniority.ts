// Takes the later of two clusters with one name out of a load balancer, which would spread writes over both.
//
// The earlier cluster sends a claim, and only while it has a majority, so what is left of a dead one has no effect.
// The times of the bootstraps come from wall clocks, so the member lists must show the same order. A claim affects
// only readiness, and lapses unless it is repeated.
import { type Diagnostic, diagnostic, DIAGNOSTIC_INTERVALS } from "../../protocol/diagnostic.ts";
import { FALLBACK_GAP } from "../../protocol/instance_numbers.ts";
import type { Hello, SyncMessage } from "../../protocol/messages.ts";
import { positionSync } from "../../protocol/sync.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import { isEarlierCluster, type StorageIdentity } from "../storage_id.ts";

/** @internal */
export class Seniority {
  /** The last claim that this node has accepted, and the cluster to which this node then belonged. */
  #claim: { readonly from: string; readonly atMs: number; readonly clusterId: string | undefined } | null = null;

  constructor(
    private readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
    private readonly hearsMajority: () => boolean,
  ) {}

  /** Returns the claim for a node of the cluster with that ID, if this cluster is the earlier one. */
  claimTo(name: string, theirs: string | undefined): Pick<SyncMessage, "senior"> {
    const { clusterId, members } = this.node.state;
    if (!isEarlierCluster(clusterId, theirs) || !this.hearsMajority()) return {};
    const seat = members.find(name);
    return { senior: { address: this.own.address, ...(seat?.memory && { admittedAt: seat.address }) } };
  }

  /** Handles a message from a node of another cluster. */
  hearForeign(from: string, theirs: string, { senior }: SyncMessage): void {
    const { env, state: { clusterId, members } } = this.node;
    if (senior === undefined || !isEarlierCluster(theirs, clusterId)) return;
    // Either this cluster was bootstrapped without the sender, or this node has left a seat in the sender's.
    const seat = members.find(from);
    const isLater = seat
      ? seat.memory === null && seat.address === senior.address
      : senior.admittedAt === this.own.address;
    if (!isLater) return;
    const { yieldsTo } = this.tell();
    this.#claim = { from, atMs: env.now(), clusterId };
    if (this.tell().yieldsTo !== undefined && yieldsTo === undefined) this.heartbeats.renew();
  }

  /** Keeps a claim from lapsing. A busy node sends no syncs, and heartbeats to a node that seems silent back off. */
  stayInTouch(name: string, theirs: string | undefined): void {
    const { out, instanceNumber, peers } = this.node;
    if (!peers.includes(name)) return;
    const claim = this.claimTo(name, theirs);
    if (claim.senior) out.send(name, { ...positionSync(instanceNumber), ...claim });
    if (name === this.tell().yieldsTo) this.heartbeats.ask(name);
  }

  /** Returns the heartbeat field for the members that have not met the claimant. They do not pass it on. */
  tell(): Pick<Hello, "yieldsTo"> {
    const { env, instanceNumber, settings: { syncIntervalMs }, state } = this.node;
    // A joining node may since have turned to the claimant's cluster, and must not take that one out of service.
    if (this.#claim?.clusterId !== state.clusterId) return {};
    // A restore skips at least this far, and shows that the operator wants this cluster.
    if (this.#claim === null || instanceNumber >= FALLBACK_GAP) return {};
    return env.now() - this.#claim.atMs < DIAGNOSTIC_INTERVALS * syncIntervalMs ? { yieldsTo: this.#claim.from } : {};
  }

  get troubles(): Diagnostic[] {
    const { name, peers } = this.node;
    const senior = [this.tell(), ...peers.map((peer) => this.heartbeats.of(peer))].find((one) => one?.yieldsTo)
      ?.yieldsTo;
    if (senior === undefined) return [];
    const text = `node ${name} is not ready, because node ${senior} serves an earlier cluster of the same name`;
    const next =
      "compare their data; then stop the nodes of the later cluster, rename their state files, which hold the only copy of what was " +
      `written to it, and start them with --join; to keep it instead, stop all nodes of the cluster of ${senior}`;
    return [diagnostic("later_cluster", name, text, next)];
  }
}
