import type { Snapshot } from "../../store/chain_state.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Effect } from "../../node/ports.ts";
import type { Violation } from "../world/events.ts";
import { EARLIER_CLUSTER } from "../world/twin.ts";
import type { Checker, Running, Witness } from "./checker.ts";
import type { History } from "./history.ts";
import type { TrueChain } from "./true_chain.ts";

/** The reference chain and the checkers of one cluster. */
export interface CheckedCluster {
  readonly chain: TrueChain;
  readonly checkers: readonly Checker[];
}

type Check = (checker: Checker) => Violation | null | void;

/**
 * Gives each cluster ID its own checkers, because lost disks can lead to several clusters on one network. The checkers
 * of `first` also see the nodes that have no cluster.
 */
export class ClustersChecker implements Checker {
  readonly #clusters = new Map<string | undefined, CheckedCluster>();
  readonly #all: CheckedCluster[];
  #liveId: string | undefined;
  /** The state that each node has saved last. */
  readonly #states = new Map<string, NodeState>();
  /** The clients' requests, which are replayed to the checkers of clusters that appear later. */
  readonly #requests: Check[] = [];
  /** The cluster whose answer arrived in each event. */
  readonly #answers = new Map<number, string | undefined>();

  /** `create` returns a cluster with these initial members, before its instance 0. */
  constructor(
    private readonly first: CheckedCluster,
    private readonly create: (founders: readonly string[]) => CheckedCluster,
    private readonly tolerates: readonly Violation["kind"][] = [],
  ) {
    this.#all = [first];
    this.#liveId = first.chain.latest.snapshot.clusterId;
    if (this.#liveId !== undefined) this.#clusters.set(this.#liveId, first);
  }

  /** The number of clusters so far. */
  get count(): number {
    return this.#clusters.size;
  }

  /** The ID of the latest cluster that a quorum has had on its disks; `undefined` during the first bootstrap. */
  get liveId(): string | undefined {
    return this.#liveId;
  }

  /** The reference chain of that cluster. */
  get liveChain(): TrueChain {
    return this.#clusterOf(this.#liveId).chain;
  }

  /** Records that a client has received this response in this event. */
  arrived({ clusterId }: ClientResponse, event: number): void {
    this.#answers.set(event, clusterId);
  }

  /**
   * Returns the history of each cluster. A write that another one answered may have reached this one too, so its
   * outcome is unknown.
   */
  split(history: History): History[] {
    const unknown = { return: null, outcome: { type: "unknown" } } as const;
    return this.#all.map((cluster) =>
      history.map((one) =>
        this.#clusterOf(this.#answers.get(one.return ?? -1)) === cluster ? one : { ...one, ...unknown }
      )
    );
  }

  requested(request: ClientRequest, nowMs: number): void {
    this.#notifyAll((checker) => checker.requested?.(request, nowMs));
  }

  proposed(value: string): void {
    this.#notifyAll((checker) => checker.proposed?.(value));
  }

  answered(response: ClientResponse): Violation | null {
    return this.#run(this.#clusterOf(response.clusterId), (checker) => checker.answered?.(response));
  }

  sent(name: string, message: PeerMessage): Violation | null {
    return this.#run(this.#clusterOf(message.clusterId), (checker) => checker.sent?.(name, message));
  }

  announced(witness: Witness, effect: Effect, nowMs?: number): Violation | null {
    return this.#run(this.#register(witness.snapshot), (checker) => checker.announced?.(witness, effect, nowMs));
  }

  saved(name: string, state: NodeState): Violation | null {
    return this.#record(name, state, (checker) => checker.saved?.(name, state));
  }

  survived(name: string, state: NodeState): Violation | null {
    return this.#record(name, state, (checker) => checker.survived?.(name, state));
  }

  lost(name: string): void {
    this.#states.delete(name);
    for (const cluster of this.#all) this.#run(cluster, (checker) => checker.lost?.(name));
  }

  /** Checks each cluster's hosts separately, since each cluster may have a master. */
  moment(hosts: Iterable<Running>): Violation | null {
    for (const cluster of this.#all) {
      const isOwn = ({ node }: Running) => node === null || this.#clusterOf(node.state.clusterId) === cluster;
      const own = this.#all.length === 1 ? hosts : [...hosts].filter(isOwn);
      const violation = this.#run(cluster, (checker) => checker.moment?.(own));
      if (violation !== null) return violation;
    }
    return null;
  }

  /** Checks a durable state. Only a storage ID that was never a member may turn to another cluster (M13). */
  #record(name: string, state: NodeState, check: Check): Violation | null {
    const { clusterId, members: { members } } = state.snapshot;
    const before = this.#states.get(name);
    const oldId = before?.snapshot.clusterId;
    if (before?.memory === state.memory && oldId !== undefined && oldId !== clusterId) {
      const message = `node ${name} is a member of the cluster ${oldId}, and takes the state of ${clusterId}`;
      if (before.wasMember) return { kind: "chain", message };
      this.lost(name);
    }
    this.#states.set(name, state);
    const cluster = this.#register(state.snapshot);
    if (clusterId !== this.#liveId && this.#clusters.has(clusterId)) {
      const present = members.filter(({ name, memory }) => {
        const saved = this.#states.get(name);
        return saved?.memory === memory && saved.snapshot.clusterId === clusterId;
      });
      if (2 * present.length > members.length) this.#liveId = clusterId;
    }
    return this.#run(cluster, check);
  }

  /** Returns the cluster of a snapshot. The first one with a new ID still lists the initial members. */
  #register({ clusterId, members: { members } }: Snapshot): CheckedCluster {
    if (clusterId === undefined || clusterId === EARLIER_CLUSTER || this.#clusters.has(clusterId)) {
      return this.#clusterOf(clusterId);
    }
    const names = members.map(({ name }) => name);
    const isFirst = this.#clusters.size === 0 && names.join() === this.first.chain.state.members.names.join();
    const cluster = isFirst ? this.first : this.create(names);
    this.#clusters.set(clusterId, cluster);
    // A single node is its own quorum, and saves instance 0 only with its first value.
    if (names.length === 1) this.#liveId = clusterId;
    if (isFirst) return cluster;
    this.#all.push(cluster);
    for (const request of this.#requests) this.#run(cluster, request);
    return cluster;
  }

  #clusterOf(clusterId: string | undefined): CheckedCluster {
    return this.#clusters.get(clusterId) ?? this.first;
  }

  /** Returns the first violation that is not tolerated, so that a tolerated one does not hide it. */
  #run({ checkers }: CheckedCluster, check: Check): Violation | null {
    let first: Violation | null = null;
    for (const checker of checkers) {
      const violation = check(checker);
      if (violation && !this.tolerates.includes(violation.kind)) first ??= violation;
    }
    return first;
  }

  #notifyAll(request: Check): void {
    this.#requests.push(request);
    for (const cluster of this.#all) this.#run(cluster, request);
  }
}
