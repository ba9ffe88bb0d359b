import { DisabledQuorumCheck } from "../bugs/connections.ts";
import type { Entry } from "../../node/state/entry.ts";
import { Heartbeats } from "../../node/replica/peers/heartbeats.ts";
import type { MemberChange, Members } from "../../node/state/members.ts";
import type { Slice } from "../../node/protocol/messages.ts";
import { Donor } from "../../node/replica/transfer/donor.ts";
import { PendingUpdates } from "../../node/replica/pending_updates.ts";
import type { ReplicatedValue } from "../../node/service/replicated_value.ts";
import { SingleMachineCheck, UnpolledChanges } from "../bugs/skip_admission_checks.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import type { Resolving } from "../../paxos/strategies/resolution.ts";
import type { Plan } from "./model.ts";
import { valueOf } from "./names.ts";
import { ANNOUNCE } from "../../node/strategies/distinguished_learner.ts";
import { withParts } from "../world/with_parts.ts";

/** Timers that the search may fire at any time to make a node prepare, skip phase 1, or announce a decision. */
export const TIMERS: readonly string[] = ["drive", "go on", ANNOUNCE];

/** Supplies a distinct value for each instance, plus the plan's member removal if it has one. */
class GeneratedUpdates extends PendingUpdates {
  constructor(readonly node: ReplicatedValue, readonly plan: Plan) {
    super();
  }

  /** Ignored on nodes that never propose, where it would only add states. */
  override addChange(change: MemberChange): void {
    if (this.node.name in this.plan.bounds.numbers) super.addChange(change);
  }

  override nextEntry(members: Members): Entry {
    const { node: { instanceNumber, voter: { storageId } }, plan: { removes: name } } = this;
    if (name !== undefined) this.addChange({ kind: "remove", name, instead: members.seatOf(name) });
    const update = { value: valueOf(storageId, instanceNumber), session: [0, storageId, instanceNumber] } as const;
    return { ...super.nextEntry(members), updates: [update] };
  }
}

/** Heartbeats do not affect the chain and would multiply the states. */
class NoHeartbeats extends Heartbeats {
  override greet(): void {}
  override receive(): void {}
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
    override readonly proposals: PendingUpdates = new GeneratedUpdates(this, plan);

    override start(): void {
      super.start();
      for (const name of TIMERS) this.#arm(name);
    }

    /** A real cluster ID depends on the time, which would make every path lead to another state. */
    override nextEntry(): Entry | null {
      const entry = super.nextEntry();
      return entry?.clusterId === undefined ? entry : { ...entry, clusterId: this.voter.storageId };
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
      super.timerFired(name);
      if (TIMERS.includes(name)) this.#arm(name);
    }

    #arm(name: string): void {
      if (this.name in numbers) this.out.setTimer(name, 0);
    }
  };
}
