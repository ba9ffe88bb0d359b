import { DisabledQuorumCheck } from "../bugs/connections.ts";
import type { EntryDraft } from "../../store/entry.ts";
import { firstEntry } from "../../node/membership/bootstrap.ts";
import { Heartbeats } from "../../node/membership/heartbeats.ts";
import type { MemberChange, Members } from "../../store/members.ts";
import type { Hello, Slice } from "../../protocol/messages.ts";
import { Donor } from "../../node/replication/transfer/donor.ts";
import { PendingUpdates } from "../../node/replication/pending_updates.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { SingleMachineCheck, UnpolledChanges } from "../bugs/skip_admission_checks.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import type { Resolving } from "../../paxos/strategies/resolution.ts";
import type { Plan } from "./model.ts";
import { storageIdOf, valueOf } from "./names.ts";
import { ANNOUNCE } from "../../node/strategies/distinguished_learner.ts";
import { withParts } from "../world/with_parts.ts";

/** Timers that the search may fire at any time to make a node prepare, skip phase 1, or announce a decision. */
export const TIMERS: readonly string[] = ["drive", "go on", ANNOUNCE];

/** A timer that makes an empty node try to create a cluster. */
export interface Creation {
  readonly name: string;
  /** Selects the storage ID of each initial member, by the number of disks that it had lost before. */
  readonly losses: readonly number[];
}

/** Returns a creation for every combination of storage IDs, such as `create a0 b1 c0`. */
export function creationsOf({ bootstraps, bounds }: Plan, nodes: readonly string[]): Creation[] {
  if (!bootstraps) return [];
  let combinations: number[][] = [[]];
  for (const node of nodes) {
    const counts = [...Array((bounds.losses[node] ?? 0) + 1).keys()];
    combinations = combinations.flatMap((losses) => counts.map((count) => [...losses, count]));
  }
  return combinations.map((losses) => {
    return { name: `create ${nodes.map((node, index) => storageIdOf(node, losses[index]!)).join(" ")}`, losses };
  });
}

/** Supplies a distinct value for each instance, plus the plan's member removal if it has one. */
class GeneratedUpdates extends PendingUpdates {
  constructor(readonly node: ReplicatedValue, readonly plan: Plan) {
    super();
  }

  /** Ignored on nodes that never propose, where it would only add states. */
  override addChange(change: MemberChange): void {
    if (this.node.name in this.plan.bounds.numbers) super.addChange(change);
  }

  override nextEntry(members: Members): EntryDraft {
    const { node: { instanceNumber, membership: { voter: { storageId } } }, plan: { removes: name } } = this;
    if (name !== undefined) this.addChange({ kind: "remove", name, instead: members.seatOf(name) });
    const session = [0, storageId, instanceNumber] as const;
    const update = { kind: "put", session, key: "", value: valueOf(storageId, instanceNumber) } as const;
    return { ...super.nextEntry(members), updates: [update] };
  }
}

/** Real heartbeats would multiply the states. A node hears none, except those that a creation makes up for one step. */
class NoHeartbeats extends Heartbeats {
  madeUp: ReadonlyMap<string, Hello> | null = null;

  override greet(): void {}
  override receive(): void {}

  override of(name: string): Hello | null {
    return this.madeUp?.get(name) ?? null;
  }
}

/** Lets every peer confirm these storage IDs. That allows all creations that real heartbeats do, and some more. */
function create(node: ReplicatedValue, { losses }: Creation): void {
  const founders = [...node.options.founders.keys()];
  const members = founders.map((name, index) => {
    return { name, address: name, memory: storageIdOf(name, losses[index]!), firstInstance: 1 };
  });
  const clusterId = firstEntry(members).clusterId!;
  const heartbeats = node.membership.heartbeats as NoHeartbeats;
  heartbeats.madeUp = new Map(members.map(({ name, address, memory, firstInstance }) => {
    return [name, { memory, asks: false, founders, bootstrap: { address, firstInstance, clusterId } }];
  }));
  node.membership.bootstrap.create();
  heartbeats.madeUp = null;
}

/**
 * Sends all keys with every snapshot, because a `HostState` has no history of changes, no positions of peers and no
 * transfer in progress. Storms cover those.
 */
class StatelessDonor extends Donor {
  override sliceFor(): Slice | undefined {
    const { clusterId, contents } = this.node.state;
    return clusterId === undefined ? undefined : this.cut(contents, -1, null)[0];
  }
}

/** The time-based quorum check is disabled, because the search decides who proposes. */
const PARTS = {
  Heartbeats: NoHeartbeats,
  QuorumCheck: DisabledQuorumCheck,
  MachineCheck: SingleMachineCheck,
  Donor: StatelessDonor,
};

/**
 * Lets the search decide when a node proposes. This covers every order in which clients and timers could trigger it.
 */
export function SearchDriven<B extends Constructor<ReplicatedValue & Resolving>>(Base: B, plan: Plan): B {
  const { bootstraps = false, bounds: { numbers, instances } } = plan;
  const end = bootstraps ? instances : 1 + instances;

  // Agreement must not depend on the check for a live quorum, whose polls would multiply the states.
  return class SearchDriven extends withParts(UnpolledChanges(Base), PARTS) {
    readonly #creations = creationsOf(plan, [...this.options.founders.keys()]);

    override createPiece<Args extends unknown[], Piece>(Class: new (...args: Args) => Piece, ...args: Args): Piece {
      const isQueue = Class.prototype === PendingUpdates.prototype;
      return isQueue ? new GeneratedUpdates(this, plan) as Piece : super.createPiece(Class, ...args);
    }

    override start(): void {
      super.start();
      for (const name of [...TIMERS, ...this.#creations.map(({ name }) => name)]) this.#arm(name);
    }

    // The search decides when the node proposes, so these methods do nothing.
    override offer(): void {}
    override decisionWanted(): void {}

    override timerFired(name: string): void {
      const { instanceNumber, paxos: { proposer } } = this;
      const isAtEnd = instanceNumber >= end;
      if (name === "drive" && !isAtEnd && proposer.highestNumber < numbers[this.name]!) this.drive();
      // Skip phase 1, reusing the promises from an earlier instance.
      if (name === "go on" && !isAtEnd && proposer.leading) super.offer();
      const creation = this.#creations.find((creation) => creation.name === name);
      if (creation !== undefined) create(this, creation);
      super.timerFired(name);
      if (TIMERS.includes(name)) this.#arm(name);
    }

    #arm(name: string): void {
      if (this.name in numbers) this.out.setTimer(name, 0);
    }
  };
}
