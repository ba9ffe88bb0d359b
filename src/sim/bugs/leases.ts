// Planted bugs in master leases, which result in two masters at once or none at all.
import type { Entry } from "../../store/entry.ts";
import type { LeaseView, SnapshotMessage } from "../../protocol/messages.ts";
import type { Outside } from "../../node/ports.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { MasterNode } from "../../mod.ts";
import type { AcceptMessage } from "../../paxos/instance/messages.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import { Lease, type LeaseState } from "../../node/strategies/lease/lease.ts";
import type { Leasing } from "../../node/strategies/lease/master_lease.ts";
import type { Subject } from "../storms/subject.ts";
import { Host, type HostOptions } from "../world/host.ts";
import { type BugDefinition, causing, type Slip, SOURCES, WITH_MASTER, withChange } from "./bug.ts";

/** Plants a bug by replacing the node's `Lease`. */
function withLease(
  leaseClass: typeof Lease,
  control: Subject = WITH_MASTER,
): Pick<BugDefinition, "slip" | "subject" | "control"> {
  const slip: Slip = (Base) => {
    const LeasingBase = Base as unknown as Constructor<ReplicatedValue & Leasing>;
    return class extends LeasingBase {
      override readonly lease: Lease = new leaseClass(this.settings.leaseWindowMs);
    } as unknown as typeof Base;
  };
  return { slip, ...withChange({ nodeClass: slip(MasterNode) }, control) };
}

/** Remains master until it learns of another one. */
class NeverExpiringLease extends Lease {
  override get masterWindowMs(): number {
    return Number.MAX_VALUE;
  }
}

/** Assumes that all clocks run at the same speed. */
class NoDriftMarginLease extends Lease {
  override get masterWindowMs(): number {
    return this.windowMs;
  }
}

/** Measures its own lease from when it learned it. */
class StartsWhenLearnedLease extends Lease {
  protected override masterSinceMs(nowMs: number): number {
    return nowMs;
  }
}

/** Forgets about leases when it restarts. */
class NoRestartWaitLease extends Lease {
  override begin(storageId: string, nowMs: number, _savedWindowMs: number): void {
    super.begin(storageId, nowMs, 0);
  }
}

/** Ignores leases that a snapshot may have skipped. */
class NoSnapshotWaitLease extends Lease {
  override skipped(_view: LeaseView, nowMs: number): void {
    super.skipped("none", nowMs);
  }
}

/** Reports that there is no master when it does not know. */
class UnknownAsNoneLease extends Lease {
  override view(nowMs: number): LeaseView {
    const view = super.view(nowMs);
    return view === "unknown" ? "none" : view;
  }
}

/** Believes a peer that calls it master. */
class MasterFromSnapshotLease extends Lease {
  #storageId = "";

  override begin(storageId: string, nowMs: number, savedWindowMs: number): void {
    this.#storageId = storageId;
    super.begin(storageId, nowMs, savedWindowMs);
  }

  override adoptView(view: LeaseView, nowMs: number): void {
    const waits = this.waitMs(nowMs) > 0;
    super.adoptView(view, nowMs);
    if (!waits || typeof view !== "object" || view.memory !== this.#storageId || this.isMaster(nowMs)) return;
    this.restore({ ...this.save(), masterUntilMs: nowMs + this.masterWindowMs, renewFromMs: nowMs });
  }
}

/** A follower confirms an extension, but keeps its old deadline. */
class NeverExtendedLease extends Lease {
  override restore(state: LeaseState): void {
    const { known, masterUntilMs } = this.save();
    super.restore(masterUntilMs === -Infinity ? { ...state, known } : state);
  }
}

/** Mistakes any grant to this node for the one that it originated. */
class NeverWithdrawnLease extends Lease {
  override withdraw(): void {}
}

/** Becomes master through any lease for itself that it proposes, even one that it had to adopt. */
class MasterByAdoptedGrantNode extends MasterNode {
  override readonly lease: Lease = new NeverWithdrawnLease(this.settings.leaseWindowMs);

  override acceptLeaves(message: AcceptMessage<Entry>): void {
    if (message.value.lease?.memory === this.membership.voter.storageId) {
      this.lease.originate(this.instanceNumber, this.env.now());
    }
    super.acceptLeaves(message);
  }
}

/** Treats a node that has never voted like one that has never run. */
class NoWaitBeforeFirstVoteNode extends MasterNode {
  override start(): void {
    const { promisedId, acceptedId } = this.paxos.acceptor;
    if (promisedId === null && acceptedId === null) this.lease.savedWindowMs = 0;
    super.start();
  }
}

/** Believes what a snapshot says about the lease, however old it is. */
class StaleLeaseViewNode extends MasterNode {
  override catchUp(from: string, message: SnapshotMessage): void {
    if (message.instanceNumber < this.instanceNumber) this.lease.adoptView(message.lease, this.env.now());
    super.catchUp(from, message);
  }
}

class VotesDespiteLeaseNode extends MasterNode {
  override mayVoteFor(_name: string): boolean {
    return this.membership.voter.hasVote && this.lease.waitMs(this.env.now()) === 0;
  }
}

/** Becomes master by any lease that it learns, from that moment on. */
class TransferStartsWhenLearnedNode extends MasterNode {
  override learn(entry: Entry): void {
    const isOwn = entry.lease?.memory === this.membership.voter.storageId;
    if (isOwn) this.lease.originate(this.instanceNumber, this.env.now());
    super.learn(entry);
  }
}

/** Amplifies clock drift: an error of 2.5 % becomes 40 % (slow) or 64 % (fast). */
const DRIFT_EXPONENT = 20;

class ExcessiveDriftHost extends Host {
  constructor(options: HostOptions, outside: Outside) {
    const { clock } = options;
    // Unlike `**`, repeated multiplication gives the same result on all engines.
    let rate = 1;
    for (let i = 0; i < DRIFT_EXPONENT; i++) rate *= clock.rate;
    super({ ...options, clock: { ...clock, rate } }, outside);
  }
}

/** Checks a lease measured on the monotonic clock against a time that includes every past wall-clock jump. */
class MixesClocksNode extends MasterNode {
  override get isMaster(): boolean {
    return this.lease.isMaster(this.env.nowAtLatest?.() ?? this.env.now());
  }
}

export const LEASE_BUGS: readonly BugDefinition[] = causing(["mastership"], [
  {
    // B and C have elected A. C stands for election and B votes for it, while A is still master.
    name: "lease-binds-nobody",
    rule: "while a lease is known, nodes vote for its holder alone",
    ruleRef: "L2",
    source: SOURCES.leases,
    ...withChange({ nodeClass: VotesDespiteLeaseNode }, WITH_MASTER),
    kinds: ["mastership", "linearizability"],
  },
  {
    // A is master and is cut off, or paused. B and C elect C, and a client writes. A answers reads with the old value.
    name: "lease-outlives-master",
    rule: "a master stops being one when its time is over, whether it learns of another or not",
    ruleRef: "L4",
    source: "https://github.com/tikv/tikv/issues/964",
    ...withLease(NeverExpiringLease),
    kinds: ["mastership", "linearizability"],
  },
  {
    name: "master-without-margin",
    rule: "a master stops a twentieth of the window early, since clocks may each be off by up to 2.5 %",
    ruleRef: "L4",
    source: SOURCES.leases,
    ...withLease(NoDriftMarginLease),
  },
  {
    // The code is correct, but the clocks drift too much. This affects only reads and mastership, not agreement.
    name: "clocks-beyond-bound",
    rule: "clocks are each off by up to 2.5 %",
    ruleRef: "L4",
    source: SOURCES.leases,
    ...withChange({ hostClass: ExcessiveDriftHost }, WITH_MASTER),
    kinds: ["mastership", "linearizability"],
  },
  {
    // B accepts A's lease, but its vote is delayed. B completes the instance with C. A learns the lease late, so it
    // expires at B and C before it does at A.
    name: "master-counts-from-learning",
    rule: "a master counts its time from when it first proposed the lease, not from when it learned it",
    ruleRef: "L1",
    source: SOURCES.leases,
    ...withLease(StartsWhenLearnedLease, { ...WITH_MASTER, lateVotes: "for one node" }),
  },
  {
    // B has learned A's lease, restarts, and elects C while A is still master.
    name: "restart-forgets-lease",
    rule: "a node that starts again votes for nobody for a whole window, since it may have known of a lease",
    ruleRef: "L3",
    source: SOURCES.live,
    ...withLease(NoRestartWaitLease),
  },
  {
    // A snapshot takes B over the instance that grants A the lease, and B elects C while A is still master.
    name: "catchup-forgets-lease",
    rule: "a node that a snapshot has moved votes for nobody for a whole window, unless it is told who is master",
    ruleRef: "L3",
    source: SOURCES.example,
    ...withLease(NoSnapshotWaitLease),
  },
  {
    // B has learned A's lease, restarts and waits. It brings C up to date and says that there is no master. C is now
    // free to vote, and says the same to B.
    name: "view-while-waiting",
    rule: "a node that waits says that it does not know who is master, not that nobody is",
    ruleRef: "L3",
    ...withLease(UnknownAsNoneLease),
  },
  {
    // A is master, restarts, and is told by B that A is. It counts a window from then on, while B's own is almost over.
    name: "snapshot-makes-master",
    rule: "what peers say makes no node master: it must have proposed the lease since it was started",
    ruleRef: "L8",
    ...withLease(MasterFromSnapshotLease),
  },
  {
    // C proposes a lease for itself. B gets it chosen with A, which does not learn the result. C restarts and prepares
    // again, adopts the lease that A reports, and counts from then. B's window ends earlier, and A elects B.
    name: "adopts-own-grant",
    rule: "only a lease that a node proposes of its own free choice makes it master, not one that it adopts",
    ruleRef: "L8",
    ...withChange({ nodeClass: MasterByAdoptedGrantNode }, { ...WITH_MASTER, lateVotes: "at random" }),
  },
  {
    // A stops, and proposes a lease for B. C learns it. B learns it much later, and counts a window from then on.
    name: "successor-counts-from-learning",
    rule:
      "a master that takes over from another one counts from the time of its ticket, not from when it learned the lease",
    ruleRef: "L11",
    source: SOURCES.leases,
    ...withChange({ nodeClass: TransferStartsWhenLearnedNode }, WITH_MASTER),
  },
  {
    // C has never voted, but it has learned A's lease. It restarts, does not wait, and tells B that there is no master.
    // B, which accepted the lease without learning that it was chosen, elects C.
    name: "never-voted-need-not-wait",
    rule: "a node that starts again waits for a window, even if it has never voted",
    ruleRef: "L3",
    ...withChange({ nodeClass: NoWaitBeforeFirstVoteNode }, WITH_MASTER),
  },
  {
    // B's snapshot, which reports no master, is delayed. A is elected; C learns that, restarts and waits. The stale
    // snapshot then arrives and ends C's wait.
    name: "old-view",
    rule: "what a snapshot says of the lease counts only if it is no older than the node's own chain",
    ruleRef: "L3",
    ...withChange({ nodeClass: StaleLeaseViewNode }, WITH_MASTER),
  },
  {
    // A's wall clock jumps forward by more than a lease window. Each later lease of A appears expired from the start.
    name: "clock-jump-lasts",
    rule: "a clock that is set forward ends the current lease, and no later one",
    ruleRef: "L4",
    ...withChange({ nodeClass: MixesClocksNode }, { ...WITH_MASTER, faults: ["clocks"] }),
    kinds: ["liveness"],
  },
  {
    name: "extension-binds-nobody",
    rule: "a node that confirms an extension counts the lease anew from then",
    ruleRef: "L13",
    source: SOURCES.leases,
    ...withLease(NeverExtendedLease),
  },
]);
