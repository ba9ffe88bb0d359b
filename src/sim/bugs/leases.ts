// Planted bugs: who is master, and for how long.
import type { Entry } from "../../node/entry.ts";
import type { LeaseView, SnapshotMessage } from "../../node/messages.ts";
import type { Outside } from "../../node/ports.ts";
import type { ReplicatedValue } from "../../service/replicated_value.ts";
import { MasterNode } from "../../mod.ts";
import type { AcceptMessage } from "../../paxos/messages.ts";
import type { Constructor } from "../../strategies/constructor.ts";
import { Lease } from "../../strategies/lease/lease.ts";
import type { Leasing } from "../../strategies/lease/master_lease.ts";
import { Host, type HostOptions } from "../world/host.ts";
import { type Bug, changed, type Slip, SOURCES, WITH_MASTER } from "./bug.ts";

/** Replaces the lease of any class of nodes. */
function leases(leaseClass: typeof Lease): Pick<Bug, "slip" | "subject" | "control"> {
  const slip: Slip = (Base) => {
    const LeasingBase = Base as unknown as Constructor<ReplicatedValue & Leasing>;
    return class extends LeasingBase {
      override readonly lease: Lease = new leaseClass(this.settings.leaseWindowMs);
    } as unknown as typeof Base;
  };
  return { slip, ...changed({ nodeClass: slip(MasterNode) }, WITH_MASTER) };
}

/** Remains master until it learns of another one. */
class EndlessLease extends Lease {
  override get masterWindowMs(): number {
    return Number.MAX_VALUE;
  }
}

/** Assumes that all clocks run at the same speed. */
class TightLease extends Lease {
  override get masterWindowMs(): number {
    return this.windowMs;
  }
}

/** Measures its own lease from when it learned it. */
class LateLease extends Lease {
  protected override masterSinceMs(nowMs: number): number {
    return nowMs;
  }
}

/** Forgets about leases when it restarts. */
class NewbornLease extends Lease {
  override begin(memory: string, nowMs: number, _savedWindowMs: number): void {
    super.begin(memory, nowMs, 0);
  }
}

/** Ignores leases that a snapshot may have skipped. */
class CarefreeLease extends Lease {
  override skipped(_view: LeaseView, nowMs: number): void {
    super.skipped("none", nowMs);
  }
}

/** Reports that there is no master when it does not know. */
class IgnorantLease extends Lease {
  override view(nowMs: number): LeaseView {
    const view = super.view(nowMs);
    return view === "unknown" ? "none" : view;
  }
}

/** Believes a peer that calls it master. */
class CredulousLease extends Lease {
  #memory = "";

  override begin(memory: string, nowMs: number, savedWindowMs: number): void {
    this.#memory = memory;
    super.begin(memory, nowMs, savedWindowMs);
  }

  override hear(view: LeaseView, nowMs: number): void {
    const waits = this.waitMs(nowMs) > 0;
    super.hear(view, nowMs);
    if (!waits || typeof view !== "object" || view.memory !== this.#memory || this.isMaster(nowMs)) return;
    this.restore({ ...this.save(), masterUntilMs: nowMs + this.masterWindowMs, renewFromMs: nowMs });
  }
}

/** Takes any lease for itself for the one that it has proposed. */
class HopefulLease extends Lease {
  override withdraw(): void {}
}

/** Becomes master through any lease for itself that it proposes, even one that it had to adopt. */
class AdoptingNode extends MasterNode {
  override readonly lease: Lease = new HopefulLease(this.settings.leaseWindowMs);

  override acceptLeaves(message: AcceptMessage<Entry>): void {
    if (message.value.lease?.memory === this.seat.memory) this.lease.originate(this.instanceNumber, this.env.now());
    super.acceptLeaves(message);
  }
}

/** Treats a node that has never voted like one that has never run. */
class HastyNode extends MasterNode {
  override start(): void {
    const { promisedId, acceptedId } = this.paxos.acceptor;
    if (promisedId === null && acceptedId === null) this.lease.savedWindowMs = 0;
    super.start();
  }
}

/** Believes what a snapshot says about the lease, however old it is. */
class BackwardNode extends MasterNode {
  override catchUp(from: string, message: SnapshotMessage): void {
    if (message.instanceNumber < this.instanceNumber) this.lease.hear(message.lease, this.env.now());
    super.catchUp(from, message);
  }
}

/** Votes for any candidate, although there is a master. */
class FickleNode extends MasterNode {
  override mayVoteFor(_name: string): boolean {
    return this.seat.hasVote && this.lease.waitMs(this.env.now()) === 0;
  }
}

/** Becomes master by any lease that it learns, from that moment on. */
class LateSuccessor extends MasterNode {
  override learn(entry: Entry): void {
    const isOwn = entry.lease?.memory === this.seat.memory;
    if (isOwn) this.lease.originate(this.instanceNumber, this.env.now());
    super.learn(entry);
  }
}

/** The error of the clocks: a clock that would be wrong by 2.5 % is wrong by 40 % or 64 %. */
const TIMES = 20;

/** A machine with a far less accurate clock. */
class DriftingHost extends Host {
  /** Makes a clock less accurate. */
  constructor(options: HostOptions, outside: Outside) {
    const { clock } = options;
    // Multiplication gives the same result on all engines.
    let rate = 1;
    for (let i = 0; i < TIMES; i++) rate *= clock.rate;
    super({ ...options, clock: { ...clock, rate } }, outside);
  }
}

/** Compares the latest possible time with the end of a lease that its clock has measured. */
class JumpingNode extends MasterNode {
  override get isMaster(): boolean {
    return this.lease.isMaster(this.env.nowAtLatest?.() ?? this.env.now());
  }
}

/** Bugs in leases: two nodes are master at one moment, or none ever is. */
export const LEASE_BUGS: readonly Bug[] = [
  {
    // B and C have elected A. C stands for election and B votes for it, while A is still master.
    name: "lease-binds-nobody",
    rule: "while a lease is known, nodes vote for its holder alone",
    ruleRef: "L2",
    source: SOURCES.leases,
    ...changed({ nodeClass: FickleNode }, WITH_MASTER),
    kinds: ["mastership", "linearizability"],
  },
  {
    // A is master and is cut off, or paused. B and C elect C, and a client writes. A answers reads with the old value.
    name: "lease-outlives-master",
    rule: "a master stops being one when its time is over, whether it hears of another or not",
    ruleRef: "L4",
    source: "https://github.com/tikv/tikv/issues/964",
    ...leases(EndlessLease),
    kinds: ["mastership", "linearizability"],
  },
  {
    name: "master-without-margin",
    rule: "a master stops a twentieth of the window early, since clocks may each be off by up to 2.5 %",
    ruleRef: "L4",
    source: SOURCES.leases,
    ...leases(TightLease),
    kinds: ["mastership"],
  },
  {
    // The code is correct, but the clocks are not accurate enough. Only reads and the question who is master depend on them. The nodes
    // still agree on the chain.
    name: "clocks-beyond-bound",
    rule: "clocks are each off by up to 2.5 %",
    ruleRef: "L4",
    source: SOURCES.leases,
    ...changed({ hostClass: DriftingHost }, WITH_MASTER),
    kinds: ["mastership", "linearizability"],
  },
  {
    // B accepts A's lease, and A does not hear of it. B brings it to its end with C. A hears of the first vote late, and the windows of B
    // and C end before A's own does.
    name: "master-counts-from-learning",
    rule: "a master counts its time from when it first proposed the lease, not from when it learned it",
    ruleRef: "L1",
    source: SOURCES.leases,
    ...leases(LateLease),
    kinds: ["mastership"],
  },
  {
    // B has learned A's lease, restarts, and elects C while A is still master.
    name: "restart-forgets-lease",
    rule: "a node that starts again votes for nobody for a whole window, since it may have known of a lease",
    ruleRef: "L3",
    source: SOURCES.live,
    ...leases(NewbornLease),
    kinds: ["mastership"],
  },
  {
    // A snapshot takes B over the instance that grants A the lease, and B elects C while A is still master.
    name: "catchup-forgets-lease",
    rule: "a node that a snapshot has moved votes for nobody for a whole window, unless it is told who is master",
    ruleRef: "L3",
    source: SOURCES.example,
    ...leases(CarefreeLease),
    kinds: ["mastership"],
  },
  {
    // B has learned A's lease, restarts and waits. It brings C up to date and says that there is no master. C is now free to vote, and says
    // the same to B.
    name: "view-while-waiting",
    rule: "a node that waits says that it does not know who is master, not that nobody is",
    ruleRef: "L3",
    source: SOURCES.safety,
    ...leases(IgnorantLease),
    kinds: ["mastership"],
  },
  {
    // A is master, restarts, and is told by B that A is. It counts a window from then on, while B's own is almost over.
    name: "snapshot-makes-master",
    rule: "what peers say makes no node master: it must have proposed the lease since it was started",
    ruleRef: "L8",
    source: SOURCES.safety,
    ...leases(CredulousLease),
    kinds: ["mastership"],
  },
  {
    // C proposes a lease for itself, and B brings it to its end with A, which does not hear of the end. C restarts and prepares anew, A
    // reports the lease, and C adopts it: C counts from then on. B's window ends earlier, and A elects B.
    name: "adopts-own-grant",
    rule: "only a lease that a node proposes of its own free choice makes it master, not one that it adopts",
    ruleRef: "L8",
    source: SOURCES.safety,
    ...changed({ nodeClass: AdoptingNode }, WITH_MASTER),
    kinds: ["mastership"],
  },
  {
    // A stops, and proposes a lease for B. C learns it. B learns it much later, and counts a window from then on.
    name: "successor-counts-from-learning",
    rule:
      "a master that takes over from another one counts from the time of its ticket, not from when it learned the lease",
    ruleRef: "L11",
    source: SOURCES.leases,
    ...changed({ nodeClass: LateSuccessor }, WITH_MASTER),
    kinds: ["mastership"],
  },
  {
    // C has never voted, but it has learned A's lease. It restarts, does not wait, and tells B that there is no master. B, which accepted the
    // lease without learning that it was chosen, elects C.
    name: "never-voted-need-not-wait",
    rule: "a node that starts again waits for a window, even if it has never voted",
    ruleRef: "L3",
    source: SOURCES.safety,
    ...changed({ nodeClass: HastyNode }, WITH_MASTER),
    kinds: ["mastership"],
  },
  {
    // B tells C that there is no master, which is late. Meanwhile A is elected, and C learns that, restarts and waits. Then the old news comes,
    // and C no longer waits.
    name: "old-view",
    rule: "what a snapshot says of the lease counts only if it is no older than the node's own chain",
    ruleRef: "L3",
    source: SOURCES.safety,
    ...changed({ nodeClass: BackwardNode }, WITH_MASTER),
    kinds: ["mastership"],
  },
  {
    // Somebody sets A's wall clock forward by more than a lease. Every later lease of A seems to be over when it begins.
    name: "clock-jump-lasts",
    rule: "a clock that is set forward ends the lease under way, and no later one",
    ruleRef: "L4",
    source: SOURCES.safety,
    ...changed({ nodeClass: JumpingNode }, { ...WITH_MASTER, faults: ["clocks"] }),
    kinds: ["liveness"],
  },
];
