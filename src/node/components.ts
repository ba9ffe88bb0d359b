import type { PaxosInstance } from "../paxos/instance.ts";
import { ChainState } from "../state/chain_state.ts";
import { ClusterTime } from "./cluster_time.ts";
import { Decisions } from "./decisions.ts";
import type { Entry } from "../state/entry.ts";
import { Bootstrap } from "./membership/bootstrap.ts";
import { CopyDetector } from "./membership/copy_detector.ts";
import { Identity } from "./membership/identity.ts";
import { IdleSessions } from "./idle_sessions.ts";
import { Heartbeats } from "./peers/heartbeats.ts";
import { InstanceSkip } from "./instance_skip.ts";
import { LeaseGuard } from "./lease_guard.ts";
import { MachineVersions } from "./versions/machine_versions.ts";
import { MemberChanges } from "./membership/member_changes.ts";
import { Members } from "../state/members.ts";
import type { LeaseView, PeerMessage } from "./messages.ts";
import { Hooks } from "./hooks.ts";
import { Outbox } from "./outbox.ts";
import { Polls } from "./peers/polls.ts";
import type { Env, Settings } from "./ports.ts";
import { PendingUpdates } from "./pending_updates.ts";
import { QuorumCheck } from "./peers/quorum_check.ts";
import { RollbackDetector } from "./membership/rollback_detector.ts";
import { Voter } from "./membership/voter.ts";
import { NO_SERVICE, type Service } from "./service.ts";
import { StateChecksums } from "./peers/state_checksums.ts";
import { Upgrade } from "./versions/upgrade.ts";

/** The base class of `Chain`: everything a node needs besides Paxos, such as membership, versions and failure detection. */
export abstract class Components extends Hooks {
  /** The name of this node. */
  readonly name: string = this.options.name;
  /** The injected clock and random source. */
  readonly env: Env = this.options.env;
  /** Timing settings. */
  readonly settings: Settings = this.options.settings;
  /** The replicated state after all earlier instances. */
  readonly state: ChainState = new ChainState(
    new Members(this.options.founders),
    this.options.createMachine?.(),
    this.options.maxSessions,
  );
  /** Effects waiting for the effect loop. */
  readonly out: Outbox = new Outbox(this.name, (to, message) => this.foundings.maySend(to, message), this);
  /** Decides whether this node has a vote. */
  readonly seat: Voter = new Voter(this);
  /** Updates and membership changes waiting to be chosen. */
  readonly proposals: PendingUpdates = new PendingUpdates(this.options.createMachine === undefined);
  /**
   * Admissions and removals that wait for a live quorum.
   *
   * @internal
   */
  readonly memberChanges: MemberChanges = new MemberChanges(this);
  /**
   * Moves the instance number forward on request.
   *
   * @internal
   */
  readonly instanceSkip: InstanceSkip = new InstanceSkip(this);
  /** Answers clients. */
  readonly clients: Service = NO_SERVICE;
  /** Records recent decisions for `paxos explain`. */
  readonly decisions: Decisions = new Decisions(this);
  /** Tracks each peer's version and configuration. */
  readonly introductions: Heartbeats = new Heartbeats(this);
  /** Rejects peers from a separately bootstrapped cluster. */
  readonly foundings: Bootstrap = new Bootstrap(this);
  /**
   * Chooses and checks the cluster ID.
   *
   * @internal
   */
  readonly identity: Identity = new Identity(this);
  /** Upgrades the protocol version. */
  readonly upgrade: Upgrade = new Upgrade(this);
  /** Upgrades the state machine version. */
  readonly machines: MachineVersions = new MachineVersions(this);
  /** Detects diverged replicas. */
  readonly stateChecksums: StateChecksums = new StateChecksums(this);
  /** Adds the cluster timestamp to proposed entries. */
  readonly time: ClusterTime = new ClusterTime(this);
  /** Marks idle sessions for eviction in proposed entries. */
  readonly idleSessions: IdleSessions = new IdleSessions(this);
  /** Detects a restart from an outdated state file. */
  readonly recollections: RollbackDetector = new RollbackDetector(this);
  /**
   * Keeps a copy of the state file from voting beside the original.
   *
   * @internal
   */
  readonly copies: CopyDetector = new CopyDetector(this);
  /** Tracks whether a majority is reachable. */
  readonly reach: QuorumCheck = new QuorumCheck(this);
  /** Asks peers for their position. */
  readonly polls: Polls = new Polls(this);
  #leaseGuard = new LeaseGuard();

  /** The current instance number. */
  abstract instanceNumber: number;
  /** The Paxos roles of the current instance. */
  abstract paxos: PaxosInstance<Entry>;
  /** Handles a message from a peer or from this node. */
  abstract receive(from: string, message: PeerMessage): void;
  /** Schedules a proposal for the end of the current batch of inputs. */
  abstract offerSoon(): void;

  /** Restricts voting while a lease may be valid. */
  get leaseGuard(): LeaseGuard {
    return this.#leaseGuard;
  }

  /** All other members. */
  get peers(): readonly string[] {
    return this.state.members.names.filter((name) => name !== this.name);
  }

  /** The node to redirect clients to; `null` if this node can serve them or knows no better one. */
  get delegate(): string | null {
    return this.otherMaster ?? this.reach.delegate;
  }

  /** Returns whether this node may vote for proposals of the named node. */
  mayVoteFor(name: string): boolean {
    return this.seat.hasVote && this.leaseGuard.allowsVoteFor(name, this.env.now());
  }

  /** Returns the lease as this node reports it to peers. */
  override leaseView(): LeaseView {
    return this.leaseGuard.view(this.env.now());
  }

  /** Returns the lease as this node reports it to clients. */
  override leaseStatus(): ReturnType<Hooks["leaseStatus"]> {
    return { ...super.leaseStatus(), leaseWaitMs: this.leaseGuard.waitMs(this.env.now()) };
  }

  /** Returns the next entry to propose; `null` if nothing is pending. */
  nextEntry(): Entry | null {
    const pending = this.memberChanges.addTo(this.proposals.nextEntry(this.state.members));
    const entry = this.idleSessions.addTo(this.instanceSkip.replace(pending));
    return this.time.addTo(this.machines.addTo(this.identity.addTo(this.upgrade.addTo(entry))));
  }

  /** Sends the replicated state to a peer. `answers` is the storage ID that requested it, if any. */
  sendSnapshot(to: string, answers: string | null = null): void {
    const { instanceNumber, state, seat: { memory, hasLeftFounding, wasMember } } = this;
    const content = { instanceNumber, snapshot: state.save(), lease: this.leaseView(), answers };
    this.out.send(to, { type: "snapshot", ...content, ...(hasLeftFounding && !wasMember && { memory }) });
  }
}
