import { BaseChain } from "../paxos/chain/chain.ts";
import { ChainState, type Snapshot } from "../store/chain_state.ts";
import type { Entry } from "../store/entry.ts";
import { Members } from "../store/members.ts";
import type { ClusterTime } from "./replication/cluster_time.ts";
import type { Context, Verdict } from "./context.ts";
import { Decisions } from "./replication/decisions.ts";
import { IdleSessions } from "./replication/idle_sessions.ts";
import { InstanceSkip } from "./replication/instance_skip.ts";
import { LeaseGuard } from "./membership/lease_guard.ts";
import { Admission } from "./membership/admission.ts";
import type { Bootstrap } from "./membership/bootstrap.ts";
import type { CopyDetector } from "./membership/copy_detector.ts";
import type { Identity } from "./membership/identity.ts";
import type { MemberChanges } from "./membership/member_changes.ts";
import { Retirement } from "./membership/retirement.ts";
import type { RollbackDetector } from "./membership/rollback_detector.ts";
import type { Voter } from "./membership/voter.ts";
import type { ChainMessage, LeaseView, PeerMessage, Slice } from "../protocol/messages.ts";
import { Outbox } from "./outbox.ts";
import type { Heartbeats } from "./membership/heartbeats.ts";
import type { Polls } from "./membership/polls.ts";
import type { QuorumCheck } from "./membership/quorum_check.ts";
import type { StateChecksums } from "./replication/state_checksums.ts";
import { SyncSchedule } from "./replication/sync_schedule.ts";
import { PendingUpdates } from "./replication/pending_updates.ts";
import type { Env, NodeOptions, Settings } from "./ports.ts";
import type { StatusResult } from "../protocol/requests.ts";
import { NO_SERVICE, type Service } from "./service.ts";
import { DEFAULT_SIZES, type Sizes } from "./sizes.ts";
import { randomId, type StorageIdentity } from "./membership/storage_id.ts";
import type { Donor } from "./replication/transfer/donor.ts";
import type { Transfer } from "./replication/transfer/transfer.ts";
import type { MachineCheck } from "../machine/deploys/machine_check.ts";
import { PaxosInstance } from "../paxos/instance/instance.ts";
import type { PaxosMessage } from "../paxos/instance/messages.ts";
import { DEFAULT_CLASSES, type PartClasses } from "./part_classes.ts";
import { EntryBuilder } from "./replication/entry_builder.ts";
import { EntrySize } from "./replication/entry_size.ts";
import type { Links } from "./replication/links.ts";
import type { Room } from "./replication/room.ts";
import type { Runtime } from "../machine/run/runtime.ts";
import { createRuntime } from "../machine/run/runtimes.ts";

/** Gives inherited methods the types of a server's messages and effects. */
export interface Parts {
  /** Handles a message from a peer or from this node. */
  receive(from: string, message: PeerMessage): void;
  /** Runs the acceptor on a prepare or an accept, and sends its reply. */
  vote(from: string, message: ChainMessage & { type: "prepare" | "accept" }): void;
  /** Adds the instance number to a message, and the previous decision to an instance's first one. */
  addressed(message: PaxosMessage<Entry>): ChainMessage;
}

/**
 * Builds the parts that a server adds to the chain. Each gets the node as a `Context`, and the parts that it uses. The
 * compiler rejects a field that uses a later one, so no part holds a later one. Calls in the other direction pass
 * through this class.
 */
export abstract class Parts extends BaseChain<Entry, Snapshot> {
  /** The node's options. */
  declare readonly options: NodeOptions;
  /** The injected clock and random source. */
  declare readonly env: Env;
  /** Timing settings. */
  declare readonly settings: Settings;
  /** The replicated state after all earlier instances. */
  declare readonly state: ChainState;
  readonly #node: Context = this;
  /** Effects waiting for the effect loop. */
  override readonly out: Outbox = new Outbox(
    this.name,
    (message) => this.stateChecksums.allows(message) && this.transfer.allows(message),
    this,
  );
  /**
   * Updates and membership changes waiting to be chosen.
   *
   * @internal
   */
  readonly proposals: PendingUpdates = new PendingUpdates();
  /**
   * Answers clients.
   *
   * @internal
   */
  readonly clients: Service = NO_SERVICE;
  /**
   * The thresholds of the change log and of transfers.
   *
   * @internal
   */
  readonly sizes: Sizes = this.#node.options.sizes ?? DEFAULT_SIZES;
  readonly #leaseGuard = new LeaseGuard();
  readonly #classes = { ...DEFAULT_CLASSES, ...this.partClasses() };
  readonly #own: StorageIdentity = {
    storageId: randomId(this.#node.env),
    wasMember: false,
    address: this.#node.options.address ?? this.#node.options.founders.get(this.name) ?? "",
  };

  /**
   * Records recent decisions for `paxos explain`.
   *
   * @internal
   */
  readonly decisions: Decisions = new Decisions(this.#node);
  /**
   * Marks idle sessions for eviction in proposed entries.
   *
   * @internal
   */
  readonly idleSessions: IdleSessions = new IdleSessions(this.#node);
  /**
   * Moves the instance number forward on request.
   *
   * @internal
   */
  readonly instanceSkip: InstanceSkip = new InstanceSkip(this.#node);

  // Peers.

  /**
   * Tracks each peer's configuration, and carries the fields of later parts.
   *
   * @internal
   */
  readonly heartbeats: Heartbeats = new this.#classes.Heartbeats(this.#node, this.#own, {
    tell: (to, known) => ({
      ...this.stateChecksums.tell(),
      ...(this.rollbackDetector.asks(to) && { asks: true }),
      ...this.rollbackDetector.tell(to, known?.memory),
      ...this.copies.tell(to),
      ...this.room.tell(),
      ...this.runtime.tell(known),
      ...this.identity.succession.tell(),
      ...this.bootstrap.tell(),
    }),
    hear: (from, hello) => {
      this.copies.hear(from, hello);
      this.identity.succession.hear(from, hello);
      this.rollbackDetector.hear(from, hello);
      this.stateChecksums.compare(from);
      this.runtime.hear(from);
    },
  });
  /**
   * Tracks whether a majority is reachable.
   *
   * @internal
   */
  readonly quorumCheck: QuorumCheck = new this.#classes.QuorumCheck(this.#node, this.heartbeats);
  /**
   * Asks peers for their position.
   *
   * @internal
   */
  readonly polls: Polls = new this.#classes.Polls(this.#node, this.#own, this.heartbeats, this.quorumCheck);
  /**
   * Detects diverged replicas.
   *
   * @internal
   */
  readonly stateChecksums: StateChecksums = new this.#classes.StateChecksums(this.#node, this.heartbeats);
  /**
   * Adds the cluster timestamp to proposed entries.
   *
   * @internal
   */
  readonly time: ClusterTime = new this.#classes.ClusterTime(this.#node, this.heartbeats);
  /**
   * Picks the peer for each periodic sync request.
   *
   * @internal
   */
  readonly syncSchedule: SyncSchedule = new SyncSchedule(this.#node, this.heartbeats);

  /**
   * Keeps nodes with different state machines apart.
   *
   * @internal
   */
  readonly machines: MachineCheck = new this.#classes.MachineCheck(this.#node, this.heartbeats);

  // Membership and catching up.

  /**
   * Checks the cluster ID.
   *
   * @internal
   */
  readonly identity: Identity = new this.#classes.Identity(
    this.#node,
    this.#own,
    this.heartbeats,
    new this.#classes.Succession(this.#node, this.#own, this.heartbeats),
  );
  /**
   * Sends the store to peers in slices.
   *
   * @internal
   */
  readonly donor: Donor = new this.#classes.Donor(this.#node);
  /**
   * Receives the store in slices.
   *
   * @internal
   */
  readonly transfer: Transfer = new this.#classes.Transfer(
    this.#node,
    this.machines,
    this.identity,
  );
  /**
   * Creates the cluster.
   *
   * @internal
   */
  readonly bootstrap: Bootstrap = new this.#classes.Bootstrap(
    this.#node,
    this.#own,
    this.heartbeats,
    this.machines,
    this.transfer,
  );
  /**
   * Keeps a copy of the state file from voting beside the original.
   *
   * @internal
   */
  readonly copies: CopyDetector = new this.#classes.CopyDetector(this.#node, this.#own, this.heartbeats);
  /**
   * Detects a restart from an outdated state file.
   *
   * @internal
   */
  readonly rollbackDetector: RollbackDetector = new this.#classes.RollbackDetector(
    this.#node,
    this.#own,
    this.heartbeats,
    this.copies,
  );
  /**
   * Admissions and removals that wait for a live quorum.
   *
   * @internal
   */
  readonly memberChanges: MemberChanges = new this.#classes.MemberChanges(this.#node, this.heartbeats, this.polls);
  /**
   * Decides whether this node has a vote.
   *
   * @internal
   */
  readonly voter: Voter = new this.#classes.Voter(
    this.#node,
    this.#own,
    this.heartbeats,
    this.bootstrap,
    this.identity,
    this.transfer,
    this.copies,
    this.rollbackDetector,
    new Admission(this.#node, this.heartbeats, this.machines, this.memberChanges),
    new Retirement(this.#node, this.#own, this.polls),
  );

  // Proposing.

  /**
   * The flow control that the host has attached, if any.
   *
   * @internal
   */
  links: Links | null = null;
  /**
   * Limits the size of a batch.
   *
   * @internal
   */
  readonly entrySize: EntrySize = new EntrySize(this.#node, this.heartbeats);
  /**
   * Tracks the members' free memory and disk space.
   *
   * @internal
   */
  readonly room: Room = new this.#classes.Room(this.#node, this.heartbeats);
  /**
   * Runs the user's code.
   *
   * @internal
   */
  readonly runtime: Runtime = createRuntime(this, this.#classes, this.room);
  /**
   * Builds the entries that this node proposes.
   *
   * @internal
   */
  readonly entries: EntryBuilder = new EntryBuilder(this);

  /** Creates a node with these options. It does nothing until `restore` and the input `start`. */
  constructor(options: NodeOptions) {
    const state = new ChainState(new Members(options.founders), options.createMachine?.(), options.maxSessions);
    super(options, state, new PaxosInstance(options.name, state.members.quorumSize));
  }

  /**
   * Returns replacements for the classes of parts. It is called before the fields of subclasses exist.
   *
   * @internal
   */
  partClasses(): PartClasses {
    return {};
  }

  // The rest of `Context`.

  /**
   * Whether this node votes, unless a lease forbids it.
   *
   * @internal
   */
  get hasVote(): boolean {
    return this.voter.hasVote;
  }

  /**
   * Whether a majority has had another state than this node.
   *
   * @internal
   */
  get isOutvoted(): boolean {
    return this.stateChecksums.outvotedAt !== undefined;
  }

  /**
   * Passes the verdict of a check to the voter.
   *
   * @internal
   */
  actOn(verdict: Verdict): void {
    if (verdict === "outdated") this.voter.renew();
    if (verdict === "moved") this.voter.review();
  }

  /**
   * Returns to instance 0, so that the snapshot of another cluster is installed. Waiting requests end here, because
   * they were sent to the abandoned cluster, and checked against its members.
   *
   * @internal
   */
  forgetPosition(): void {
    for (const part of [this.clients, this.memberChanges, this.instanceSkip]) part.leaveCluster();
    this.instanceNumber = 0;
  }

  /** The node to redirect clients to; `null` if this node can serve them or knows no better one. */
  get delegate(): string | null {
    return this.otherMaster ?? this.quorumCheck.delegate;
  }

  /** Sends the replicated state to a peer. `answers` is the storage ID that requested it, if any. */
  override sendSnapshot(to: string, answers: string | null = null): void {
    this.sendHead(to, answers, this.donor.sliceFor(to));
  }

  /**
   * Sends a snapshot. It has no more keys than the slice does.
   *
   * @internal
   */
  sendHead(to: string, answers: string | null, slice: Slice | undefined): void {
    const { instanceNumber, hasVote } = this;
    const snapshot = this.state.head();
    const lease = this.leaseView();
    const hasExpired = lease === "none" && snapshot.leaseWindowMs !== undefined;
    const optional = { ...(hasExpired && { hasVote }), ...(slice && { slice }) };
    this.out.send(to, { type: "snapshot", instanceNumber, snapshot, lease, answers, ...optional });
  }

  // Leases, which strategies add.

  /** Restricts voting while a lease may be valid. */
  get leaseGuard(): LeaseGuard {
    return this.#leaseGuard;
  }

  /** Whether this node is master now. */
  get isMaster(): boolean {
    return false;
  }

  /** The name of the master, if it is another node. */
  get otherMaster(): string | null {
    return null;
  }

  /** Returns the lease as this node reports it to peers. */
  leaseView(): LeaseView {
    return this.leaseGuard.view(this.env.now());
  }

  /** Returns the lease as this node reports it to clients. */
  leaseStatus(): Pick<StatusResult, "master" | "leaseRemainingMs" | "leaseWaitMs" | "mode"> {
    return { master: null, leaseRemainingMs: null, leaseWaitMs: this.leaseGuard.waitMs(this.env.now()), mode: "plain" };
  }
}
