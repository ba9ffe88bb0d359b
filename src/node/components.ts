import type { PaxosInstance } from "../paxos/instance.ts";
import { ChainState } from "./state/chain_state.ts";
import { ClusterTime } from "./state/cluster_time.ts";
import { Decisions } from "./decisions.ts";
import type { Entry } from "./entry.ts";
import { Bootstrap } from "./membership/bootstrap.ts";
import { IdleSessions } from "./state/idle_sessions.ts";
import { Heartbeats } from "./peers/heartbeats.ts";
import { LeaseGuard } from "./lease_guard.ts";
import { MachineVersions } from "./versions/machine_versions.ts";
import { Members } from "./membership/members.ts";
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
import { Sessions } from "./state/sessions.ts";
import { StateChecksums } from "./peers/state_checksums.ts";
import { Upgrade } from "./versions/upgrade.ts";
import { Values } from "./state/values.ts";

/** The base class of `Chain`: everything a node needs besides Paxos, such as membership, versions and failure detection. */
export abstract class Components extends Hooks {
  /** The name of this node. */
  readonly name: string = this.options.name;
  /** The clock and the random numbers. */
  readonly env: Env = this.options.env;
  /** The constants of time. */
  readonly settings: Settings = this.options.settings;
  /** The result of the chain before the current instance. */
  readonly state: ChainState = new ChainState(
    new Members(this.options.founders),
    new Sessions(this.options.createMachine?.() ?? new Values(), this.options.maxSessions),
  );
  /** The effects that this node wants. */
  readonly out: Outbox = new Outbox(this.name, (to, message) => this.foundings.maySend(to, message));
  /** Decides whether this node has a vote. */
  readonly seat: Voter = new Voter(this);
  /** The updates and member changes that wait here. */
  readonly proposals: PendingUpdates = new PendingUpdates();
  /** Answers clients. */
  readonly clients: Service = NO_SERVICE;
  /** Remembers how instances were decided. */
  readonly decisions: Decisions = new Decisions(this);
  /** Knows what the peers are. */
  readonly introductions: Heartbeats = new Heartbeats(this);
  /** Tells the peers from those of another cluster. */
  readonly foundings: Bootstrap = new Bootstrap(this);
  /** Gives the chain the next version of its rules. */
  readonly upgrade: Upgrade = new Upgrade(this);
  /** Gives the chain the next version of its state machine. */
  readonly machines: MachineVersions = new MachineVersions(this);
  /** Notices when the state of a peer differs. */
  readonly stateChecksums: StateChecksums = new StateChecksums(this);
  /** Tells entries the time. */
  readonly time: ClusterTime = new ClusterTime(this);
  /** Tells entries which sessions to drop. */
  readonly idleSessions: IdleSessions = new IdleSessions(this);
  /** Remembers how far the peers have come. */
  readonly recollections: RollbackDetector = new RollbackDetector(this);
  /** Knows whether a majority answers. */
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

  /** Answers what the chain asks about leases. */
  get leaseGuard(): LeaseGuard {
    return this.#leaseGuard;
  }

  /** All other members. */
  get peers(): readonly string[] {
    return this.state.members.names.filter((name) => name !== this.name);
  }

  /** The node to which clients should turn; `null` if this one can serve them, or knows no better one. */
  get delegate(): string | null {
    return this.otherMaster ?? this.reach.delegate;
  }

  /** Returns whether this node may vote for that one. */
  mayVoteFor(name: string): boolean {
    return this.seat.hasVote && this.leaseGuard.allowsVoteFor(name, this.env.now());
  }

  /** Returns what this node tells peers about the lease. */
  override leaseView(): LeaseView {
    return this.leaseGuard.view(this.env.now());
  }

  /** Returns what this node tells clients about the lease. */
  override leaseStatus(): ReturnType<Hooks["leaseStatus"]> {
    return { ...super.leaseStatus(), leaseWaitMs: this.leaseGuard.waitMs(this.env.now()) };
  }

  /** Returns the entry that this node wants to propose; `null` if nothing waits. */
  nextEntry(): Entry | null {
    const entry = this.idleSessions.addTo(this.proposals.nextEntry(this.state.members));
    return this.time.addTo(this.machines.addTo(this.upgrade.addTo(entry)));
  }

  /** Sends a peer the whole result of the chain. `answers` is the memory that asked for it, if one did. */
  sendSnapshot(to: string, answers: string | null = null): void {
    const { instanceNumber, state, seat: { memory, hasLeftFounding, wasMember } } = this;
    const content = { instanceNumber, snapshot: state.save(), lease: this.leaseView(), answers };
    this.out.send(to, { type: "snapshot", ...content, ...(hasLeftFounding && !wasMember && { memory }) });
  }
}
