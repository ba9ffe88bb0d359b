import type { MemberList } from "../../node/state/members.ts";
import type { PeerMessage } from "../../node/protocol/messages.ts";
import type { NodeState } from "../../node/replica/node_state.ts";
import type { Effect } from "../../node/replica/ports.ts";
import type { ClientRequest, ClientResponse } from "../../node/protocol/requests.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Running, Witness } from "./checker.ts";
import type { History } from "./history.ts";
import { textOf, type TrueChain } from "./true_chain.ts";

type Notification = (checker: Checker, cluster: string) => unknown;

/** A node's stay in a bootstrapped cluster, under one storage ID. */
interface Stay {
  readonly cluster: string;
  readonly storageId: string;
  readonly wasAdmitted: boolean;
}

/**
 * Checks several clusters on one network, each with its own checkers. Nodes configured with different initial members
 * may bootstrap separately during a partition. No vote or state may cross between their clusters.
 */
export class ApartChecker implements Checker {
  /** The cluster to which each node belongs, named by its initial members. */
  #clusters = new Map<string, string>();
  /** The bootstrapped cluster that each node has saved. Once admitted there, it must never enter another. */
  #entered = new Map<string, Stay>();
  /** Maps each serialized member list to the cluster that sent it. */
  #origins = new Map<string, string>();
  /** Maps each cluster ID to its cluster. */
  #clustersById = new Map<string | undefined, string>();
  /** Each node's member list after the previous event. */
  #lists = new Map<string, MemberList>();
  #checkers = new Map<string, readonly Checker[]>();
  /** Client proposals and heartbeats, which are replayed to the checkers of clusters that appear later. */
  #common: Notification[] = [];
  #chains = new Map<string, TrueChain>();
  /** The nodes that have not entered a cluster yet. */
  #outside: Set<string>;
  /** The cluster whose answer arrived in each event. */
  #answers = new Map<number, string>();
  /** The clusters that have decided something. */
  readonly founded: Set<string> = new Set();

  /**
   * `files` has the initial members that each node begins with. `createCheckers` returns the reference chain and the
   * checkers of a cluster with these initial members.
   */
  constructor(
    files: ReadonlyMap<string, readonly string[]>,
    readonly createCheckers: (founders: readonly string[]) => { chain: TrueChain; checkers: readonly Checker[] },
  ) {
    this.#outside = new Set(files.keys());
    for (const [name, founders] of files) this.#clusters.set(name, founders.join());
  }

  /** The chain of the only cluster, once every node has entered it. */
  get commonChain(): TrueChain | undefined {
    return this.founded.size === 1 && this.#outside.size === 0 ? this.#chains.get([...this.founded][0]!) : undefined;
  }

  /** Records that a client has received an answer from this node in this event. */
  arrived(name: string, event: number): void {
    this.#answers.set(event, this.#clusters.get(name)!);
  }

  /**
   * Returns the history of each cluster. A write that another one answered may have reached this one too, so its
   * outcome is unknown.
   */
  split(history: History): History[] {
    if (this.founded.size <= 1) return [history];
    const unknown = { return: null, outcome: { type: "unknown" } } as const;
    return [...this.founded].map((cluster) =>
      history.map((one) => this.#answers.get(one.return ?? -1) === cluster ? one : { ...one, ...unknown })
    );
  }

  /** A node that has lost its disk is in no cluster. */
  lost(name: string): void {
    this.#entered.delete(name);
    for (const checker of [...this.#checkers.values()].flat()) checker.lost?.(name);
  }

  /** Passes a response to the checkers of its sender's cluster. */
  answered(response: ClientResponse): Violation | null {
    return this.#check(response.node, (checker) => checker.answered?.(response));
  }

  /** Passes a message to the checkers of the cluster in which it was written. Its sender may have turned since. */
  sent(name: string, message: PeerMessage): Violation | null {
    const cluster = this.#clustersById.get(message.clusterId) ?? this.#clusters.get(name)!;
    if (message.type === "snapshot" && message.instanceNumber > 0) {
      this.#origins.set(textOf(message.snapshot.members), cluster);
    }
    return this.#check(name, (checker) => checker.sent?.(name, message), cluster);
  }

  /** A node that catches up before it has decided anything enters the cluster of the peer. */
  announced(witness: Witness, effect: Effect, nowMs?: number): Violation | null {
    const { name } = witness;
    if (effect.kind === "caught_up") {
      // Identify the cluster by the snapshot's member list if possible, because the sender may have lost its disk since
      // it sent it.
      const other = this.#origins.get(textOf(witness.snapshot.members)) ?? this.#clusters.get(effect.from)!;
      const own = this.#entered.get(name)?.cluster;
      if (own !== undefined && own !== other) {
        const message = `node ${name} of the cluster of ${own} takes the state of the one of ${other}`;
        return { kind: "chain", message };
      }
      this.#clusters.set(name, other);
    }
    if (effect.kind === "chosen") this.founded.add(this.#clusters.get(name)!);
    return this.#check(name, (checker) => checker.announced?.(witness, effect, nowMs));
  }

  /** Checks a state that has become durable. */
  saved(name: string, state: NodeState): Violation | null {
    this.#assignCluster(name, state);
    return this.#check(name, (checker) => checker.saved?.(name, state));
  }

  /** Checks a state that was saved before a crash. */
  survived(name: string, state: NodeState): Violation | null {
    this.#assignCluster(name, state);
    return this.#check(name, (checker) => checker.survived?.(name, state));
  }

  /**
   * Records the node's cluster from a saved state, because it may crash after saving a decision or snapshot and before
   * announcing it.
   */
  #assignCluster(name: string, { instanceNumber, snapshot, memory: storageId }: NodeState): void {
    if (instanceNumber === 0) return;
    const cluster = this.#origins.get(textOf(snapshot.members)) ?? this.#clusters.get(name)!;
    this.#clusters.set(name, cluster);
    this.founded.add(cluster);
    if (snapshot.clusterId !== undefined) this.#clustersById.set(snapshot.clusterId, cluster);
    this.#outside.delete(name);
    const isListed = snapshot.members.members.some(({ memory }) => memory === storageId);
    const stay = this.#entered.get(name);
    const isSameId = stay?.storageId === storageId;
    if (stay !== undefined && stay.cluster !== cluster) {
      // A storage ID belongs to one cluster (M13). `announced` reports any other change.
      if (stay.wasAdmitted || (isSameId && !isListed)) return;
      this.lost(name);
    }
    this.#entered.set(name, { cluster, storageId, wasAdmitted: isListed || (isSameId && stay.wasAdmitted) });
  }

  /** Checks each cluster's hosts separately, since each cluster may have a master. */
  moment(hosts: Iterable<Running>): Violation | null {
    const all = [...hosts];
    for (const host of all) this.#followConfiguration(host);
    for (const [cluster, checkers] of this.#checkers) {
      const own = all.filter(({ name }) => this.#clusters.get(name) === cluster);
      for (const checker of checkers) {
        const violation = checker.moment?.(own);
        if (violation) return violation;
      }
    }
    return null;
  }

  /** Until it learns a decision, a node belongs to the cluster in its configuration. */
  #followConfiguration({ name, node }: Running): void {
    const members = node?.state.members;
    if (members === undefined || members.save() === this.#lists.get(name)) return;
    this.#lists.set(name, members.save());
    if (node!.state.clusterId === undefined) this.#clusters.set(name, members.names.join());
  }

  /** Records a proposal in every cluster, since a client may contact any node. */
  requested(request: ClientRequest, nowMs: number): void {
    this.#notifyAll((checker) => checker.requested?.(request, nowMs));
  }

  proposed(value: string): void {
    this.#notifyAll((checker) => checker.proposed?.(value));
  }

  #notifyAll(notify: Notification): void {
    this.#common.push(notify);
    for (const [cluster, checkers] of this.#checkers) for (const checker of checkers) notify(checker, cluster);
  }

  #check(
    name: string,
    check: (checker: Checker) => Violation | null | void,
    cluster: string = this.#clusters.get(name)!,
  ): Violation | null {
    let checkers = this.#checkers.get(cluster);
    if (checkers === undefined) {
      const created = this.createCheckers(cluster.split(","));
      this.#chains.set(cluster, created.chain);
      this.#checkers.set(cluster, checkers = created.checkers);
      for (const notify of this.#common) for (const checker of checkers) notify(checker, cluster);
    }
    for (const checker of checkers) {
      const violation = check(checker);
      if (violation) return violation;
    }
    return null;
  }
}
