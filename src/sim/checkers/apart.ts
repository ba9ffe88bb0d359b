import type { MemberList } from "../../node/membership/members.ts";
import type { PeerMessage } from "../../node/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Effect } from "../../node/ports.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Running, Witness } from "./checker.ts";
import { textOf } from "./true_chain.ts";

/**
 * Judges several clusters in one network, each by its own checkers. Nodes whose configuration files name other founders may found such
 * clusters while they do not hear each other. Nothing from one of them may count in another.
 */
export class ApartChecker implements Checker {
  /** The cluster to which each node belongs, named by its founders. */
  #clusters = new Map<string, string>();
  /** The first founded cluster that each node has saved. It must never enter another. */
  #entered = new Map<string, string>();
  /** The cluster from which each list of members was sent, by its text. */
  #origins = new Map<string, string>();
  /** The list that each node had at the last moment. */
  #lists = new Map<string, MemberList>();
  #checkers = new Map<string, readonly Checker[]>();
  /** What clients have proposed, and how nodes have introduced themselves. That concerns all clusters, also later ones. */
  #common: ((checker: Checker) => unknown)[] = [];
  /** The clusters that have decided something. */
  readonly founded: Set<string> = new Set();

  /** `files` has the founders that each node begins with. `createCheckers` returns the checkers of a cluster with these founders. */
  constructor(
    files: ReadonlyMap<string, readonly string[]>,
    readonly createCheckers: (founders: readonly string[]) => readonly Checker[],
  ) {
    for (const [name, founders] of files) this.#clusters.set(name, founders.join());
  }

  /** Judges a message by the cluster of its sender. */
  sent(name: string, message: PeerMessage): Violation | null {
    if (message.type === "snapshot" && message.instanceNumber > 0) {
      this.#origins.set(textOf(message.snapshot.members), this.#clusters.get(name)!);
    }
    if (!("hello" in message)) return this.#ask(name, (checker) => checker.sent?.(name, message));
    this.#tellAll((checker) => checker.sent?.(name, message));
    return null;
  }

  /** A node that catches up before it has decided anything enters the cluster of the peer. */
  announced(witness: Witness, effect: Effect): Violation | null {
    const { name } = witness;
    if (effect.kind === "caught_up") {
      const [own, other] = [this.#entered.get(name), this.#clusters.get(effect.from)!];
      if (own !== undefined && own !== other) {
        return {
          kind: "chain",
          message: `node ${name} of the cluster of ${own} takes the state of the one of ${other}`,
        };
      }
      this.#clusters.set(name, other);
    }
    if (effect.kind === "chosen") this.founded.add(this.#clusters.get(name)!);
    return this.#ask(name, (checker) => checker.announced?.(witness, effect));
  }

  /** Judges a state that has become durable. */
  saved(name: string, state: NodeState): Violation | null {
    this.#place(name, state);
    return this.#ask(name, (checker) => checker.saved?.(name, state));
  }

  /** Judges a state that was saved before a crash. */
  survived(name: string, state: NodeState): Violation | null {
    this.#place(name, state);
    return this.#ask(name, (checker) => checker.survived?.(name, state));
  }

  /** A node may crash after it has saved a decision or a snapshot, and before it announces that. */
  #place(name: string, { instanceNumber, snapshot }: NodeState): void {
    if (instanceNumber === 0) return;
    const cluster = this.#origins.get(textOf(snapshot.members)) ?? this.#clusters.get(name)!;
    this.#clusters.set(name, cluster);
    this.founded.add(cluster);
    if (!this.#entered.has(name)) this.#entered.set(name, cluster);
  }

  /** Judges the machines of each cluster by themselves: each may have a master. */
  moment(machines: Iterable<Running>): Violation | null {
    const all = [...machines];
    for (const machine of all) this.#followFile(machine);
    for (const [cluster, checkers] of this.#checkers) {
      const own = all.filter(({ name }) => this.#clusters.get(name) === cluster);
      for (const checker of checkers) {
        const violation = checker.moment?.(own);
        if (violation) return violation;
      }
    }
    return null;
  }

  /** A node that has decided nothing belongs to the cluster that its file names, also after a restart. */
  #followFile({ name, node }: Running): void {
    const members = node?.state.members;
    if (members === undefined || members.save() === this.#lists.get(name)) return;
    this.#lists.set(name, members.save());
    if (members.isFounding) this.#clusters.set(name, members.names.join());
  }

  /** A client may ask any node. */
  proposed(value: string): void {
    this.#tellAll((checker) => checker.proposed?.(value));
  }

  #tellAll(tell: (checker: Checker) => unknown): void {
    this.#common.push(tell);
    for (const checkers of this.#checkers.values()) checkers.forEach(tell);
  }

  #ask(name: string, ask: (checker: Checker) => Violation | null | void): Violation | null {
    const cluster = this.#clusters.get(name)!;
    let checkers = this.#checkers.get(cluster);
    if (checkers === undefined) {
      this.#checkers.set(cluster, checkers = this.createCheckers(cluster.split(",")));
      for (const tell of this.#common) checkers.forEach(tell);
    }
    for (const checker of checkers) {
      const violation = ask(checker);
      if (violation) return violation;
    }
    return null;
  }
}
