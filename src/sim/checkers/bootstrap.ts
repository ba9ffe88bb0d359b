import type { PeerMessage } from "../../protocol/messages.ts";
import type { ClientRequest } from "../../protocol/requests.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Effect } from "../../node/ports.ts";
import type { Member } from "../../store/members.ts";
import type { Violation } from "../world/events.ts";
import { EARLIER_CLUSTER } from "../world/twin.ts";
import type { Checker, Witness } from "./checker.ts";

/** Checks that a cluster appears only when it is wanted, and never takes the place of one that has left a disk (M4). */
export class BootstrapChecker implements Checker {
  /** Orders the first heartbeats and the memberships. */
  #steps = 0;
  /** When each storage ID sent its first heartbeat. */
  readonly #heardAt = new Map<string | null, number>();
  /** The cluster of which each node's disk is a member, and since when. */
  readonly #memberships = new Map<string, { readonly clusterId: string; readonly at: number }>();
  /** The storage IDs of sibling files, and those that a `create` request has named. */
  readonly #asked = new Set<string | null>();
  /** The initial members of each cluster, until it chooses a value. */
  readonly #unchecked = new Map<string | undefined, readonly Member[]>();
  readonly #knownIds = new Set<string | undefined>([undefined, EARLIER_CLUSTER]);

  /** `initial` has the state files with which the run begins. */
  constructor(initial: ReadonlyMap<string, NodeState>, private readonly waitForAll: boolean) {
    for (const [name, state] of initial) {
      if (state.bootstrap !== undefined) this.#asked.add(state.memory);
      this.#knownIds.add(state.snapshot.clusterId);
      this.saved(name, state);
    }
  }

  requested(request: ClientRequest): void {
    if (request.operation === "create") this.#asked.add(request.memory);
  }

  sent(_name: string, message: PeerMessage): null {
    if (message.type === "hello" && !this.#heardAt.has(message.hello.memory)) {
      this.#heardAt.set(message.hello.memory, ++this.#steps);
    }
    return null;
  }

  saved(name: string, { wasMember, snapshot: { clusterId, members: { members } } }: NodeState): Violation | null {
    if (wasMember && clusterId !== undefined && !this.#memberships.has(name)) {
      this.#memberships.set(name, { clusterId, at: ++this.#steps });
    }
    if (this.#knownIds.has(clusterId)) return null;
    this.#knownIds.add(clusterId);
    this.#unchecked.set(clusterId, members);
    if (this.waitForAll || members.length === 1 || members.some(({ memory }) => this.#asked.has(memory))) return null;
    return {
      kind: "validity",
      rule: "without waitForAll, only a request creates a cluster",
      message: `node ${name} creates a cluster that nobody has asked for`,
    };
  }

  survived(name: string, state: NodeState): Violation | null {
    return this.saved(name, state);
  }

  lost(name: string): void {
    this.#memberships.delete(name);
  }

  /**
   * Checks the first value of a cluster. A disk that was still empty when all initial storage IDs existed does not
   * count: it may have confirmed this cluster, and then got a delayed snapshot of an older one.
   */
  announced({ snapshot: { clusterId } }: Witness, effect: Effect): Violation | null {
    const members = this.#unchecked.get(clusterId);
    if (members === undefined || effect.kind !== "chosen" || effect.instanceNumber === 0) return null;
    this.#unchecked.delete(clusterId);
    const completeAt = Math.max(...members.map(({ memory }) => this.#heardAt.get(memory) ?? Infinity));
    const survivor = members.find(({ name }) => {
      const membership = this.#memberships.get(name);
      return membership !== undefined && membership.clusterId !== clusterId && membership.at < completeAt;
    });
    return survivor === undefined ? null : {
      kind: "agreement",
      rule: "no new cluster replaces one of which an initial member still has its disk",
      message: `a new cluster chooses a value, although node ${survivor.name} still has the state of the earlier one`,
    };
  }
}
