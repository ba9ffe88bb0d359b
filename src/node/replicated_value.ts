import { BaseChain } from "../paxos/chain/chain.ts";
import type { Typed } from "../paxos/chain/messages.ts";
import { type Chosen, PaxosInstance } from "../paxos/instance/instance.ts";
import type { AcceptMessage, PaxosMessage } from "../paxos/instance/messages.ts";
import type { ChainMessage, Hello, LeaseView, PeerMessage, Place, SnapshotMessage } from "../protocol/messages.ts";
import type { StatusResult } from "../protocol/requests.ts";
import { MachineState } from "../machine/run/machine_state.ts";
import type { Snapshot } from "../store/chain_state.ts";
import type { Entry, EntryDraft } from "../store/entry.ts";
import { Members } from "../store/members.ts";
import { PROTOCOL_VERSION } from "../store/protocol_version.ts";
import { Execution } from "./execution/execution.ts";
import { LeaseGuard } from "./membership/lease_guard.ts";
import { Membership } from "./membership/membership.ts";
import { type NodeState, restorable } from "./node_state.ts";
import { storedAcceptor, upgradeAcceptor } from "./old_vote.ts";
import { Outbox, type TimerName } from "./outbox.ts";
import type { Effect, Env, Input, NodeOptions, Settings } from "./ports.ts";
import type { Links } from "./replication/links.ts";
import { Replication } from "./replication/replication.ts";
import { longestDelayMs, usualDelayMs } from "./replication/whole_updates.ts";
import { DEFAULT_SIZES, type Sizes } from "./sizes.ts";

/** Gives inherited methods the types of a server's messages and effects. */
export interface ReplicatedValue {
  /** Runs the acceptor on a prepare or an accept, and sends its reply. */
  vote(from: string, message: ChainMessage & { type: "prepare" | "accept" }): void;
  /** Adds the instance number to a message, and the previous decision to an instance's first one. */
  addressed(message: PaxosMessage<Entry>): ChainMessage;
}

/**
 * The base class of every node: a chain of Paxos instances with three parts. Membership knows who votes, replication
 * builds and applies entries, and execution serves clients. This class answers the questions of `BaseChain` from those
 * parts, and passes each event to the part that it concerns. Like its base it is passive, and strategies make it act.
 */
export class ReplicatedValue extends BaseChain<Entry, Snapshot> {
  /**
   * Lets a host refuse a class that was bundled with another release of the library.
   *
   * @internal
   */
  static readonly protocolVersion: number = PROTOCOL_VERSION;
  /** The node's options. */
  declare readonly options: NodeOptions;
  /** The injected clock and random source. */
  declare readonly env: Env;
  /** Timing settings. */
  declare readonly settings: Settings;
  /** The replicated state after all earlier instances. */
  declare readonly state: MachineState;
  /** Effects waiting for the effect loop. */
  override readonly out: Outbox = new Outbox(this.name, (message) => this.replication.maySend(message), this);
  /** @internal */
  readonly sizes: Sizes = (this as ReplicatedValue).options.sizes ?? DEFAULT_SIZES;
  /**
   * The flow control that the host has attached, if any.
   *
   * @internal
   */
  links: Links | null = null;
  #peers: { readonly voters: readonly string[]; readonly names: readonly string[] } | null = null;
  readonly #leaseGuard = new LeaseGuard();
  /** @internal */
  readonly membership: Membership = new Membership(this);
  /** @internal */
  readonly replication: Replication = new Replication(this, this.membership);
  /** @internal */
  readonly execution: Execution = this.createPiece(Execution, this);
  /** The roles of the current instance. They come last, because an override of `createInstance` may use the parts. */
  override paxos: PaxosInstance<Entry> = this.createInstance();

  /** Creates a node with these options. It does nothing until `restore` and the input `start`. */
  constructor(options: NodeOptions) {
    const state = MachineState.forNode(new Members(options.founders), options);
    super(options, state, new PaxosInstance(options.name, state.members.quorumSize));
  }

  /**
   * Creates a piece of a part. Planted bugs and the model checker override it to substitute a subclass. It is called
   * before the fields of subclasses exist.
   *
   * @internal
   */
  createPiece<Args extends unknown[], Piece>(Class: new (...args: Args) => Piece, ...args: Args): Piece {
    return new Class(...args);
  }

  // The questions of `BaseChain`.

  /** The names of the members. */
  override get voters(): readonly string[] {
    return this.state.members.names;
  }

  /** The other voters. Each instance needs them several times, so they are kept until the voters change. */
  override get peers(): readonly string[] {
    const { voters } = this;
    if (this.#peers?.voters !== voters) this.#peers = { voters, names: super.peers };
    return this.#peers.names;
  }

  /** A majority of the members. */
  override get quorumSize(): number {
    return this.state.members.quorumSize;
  }

  /** The member list, which has the storage IDs. */
  override get voterIdentities(): unknown {
    return this.state.members.save();
  }

  /** Returns whether this node has a vote, and no lease reserves it for another than the named node. */
  override mayVoteFor(name: string): boolean {
    return this.membership.voter.hasVote && this.leaseGuard.allowsVoteFor(name, this.env.now());
  }

  /** Returns the next entry to propose; `null` if nothing is pending. */
  override nextEntry(): EntryDraft | null {
    return this.replication.entries.next();
  }

  /** A read may wait for the decision too. */
  override get isDecisionNeeded(): boolean {
    return super.isDecisionNeeded || this.execution.reads.wantDecision;
  }

  /** Whether a majority replies to requests. */
  override get reachesQuorum(): boolean {
    return this.membership.quorumCheck.hasQuorum;
  }

  /** The measured round trip to the nearest majority, plus the time that a large entry usually takes. */
  override get roundTripMs(): number {
    const quorumMs = Math.max(this.membership.heartbeats.roundTrips.quorumMs, this.links?.roundTripMs ?? 0);
    return quorumMs + usualDelayMs(this);
  }

  /** The retransmission timeout, which grows with the round trip and with a large entry. */
  override get resendMs(): number {
    return this.membership.heartbeats.roundTrips.resendMs + longestDelayMs(this);
  }

  /** Backs off, but never to less than `resendMs`. */
  override nextResendMs(previousMs: number): number {
    return Math.max(this.membership.heartbeats.roundTrips.nextPauseMs(previousMs), this.resendMs);
  }

  /** Counts a request to each of these peers. */
  override expectReplies(names: readonly string[]): void {
    this.membership.quorumCheck.asked(names);
  }

  /** Corrects the estimate of the round trip, unless the sample includes a slice of the state machine's calls. */
  override measureRoundTrip(askedAtMs: number): void {
    const { execution: { runtime }, membership: { heartbeats: { roundTrips } } } = this;
    if (runtime === null || askedAtMs >= runtime.scheduler.busyUntilMs) roundTrips.quorumAnswered(askedAtMs);
  }

  /** Picks the peers in turn, and none while the traffic shows that this node is up to date. */
  override pickSyncPeer(): string | undefined {
    return this.replication.syncSchedule.pick(!this.isFullyInformed);
  }

  /**
   * A snapshot also reports the lease. If that were unknown, the receiver would stop voting for a full lease window.
   */
  override get isFullyInformed(): boolean {
    return this.leaseView() !== "unknown";
  }

  // What the parts ask of each other.

  /**
   * Whether this node votes, unless a lease forbids it.
   *
   * @internal
   */
  get hasVote(): boolean {
    return this.membership.voter.hasVote;
  }

  /**
   * Whether a majority has had another state than this node.
   *
   * @internal
   */
  get isOutvoted(): boolean {
    return this.replication.stateChecksums.outvotedAt !== undefined;
  }

  /** The node to redirect clients to; `null` if this node can serve them or knows no better one. */
  get delegate(): string | null {
    return this.otherMaster ?? this.membership.quorumCheck.delegate;
  }

  /**
   * Returns to instance 0, so that the snapshot of another cluster is installed. Waiting requests end here, because
   * they were sent to the abandoned cluster, and checked against its members.
   *
   * @internal
   */
  leaveCluster(): void {
    this.execution.writes.leaveCluster();
    this.membership.memberChanges.leaveCluster();
    this.replication.instanceSkip.leaveCluster();
    this.instanceNumber = 0;
  }

  /**
   * Returns what the parts add to a heartbeat. `known` is the latest one from that peer; `null` if none is current.
   *
   * @internal
   */
  heartbeatFields(to: string, known: Hello | null): Partial<Hello> {
    const { membership, replication, execution: { runtime } } = this;
    return {
      ...membership.heartbeatFields(to, known),
      ...replication.heartbeatFields(),
      ...runtime?.heartbeatFields(known),
    };
  }

  /** @internal */
  heartbeatReceived(from: string, hello: Hello): void {
    this.membership.heartbeatReceived(from, hello);
    this.replication.stateChecksums.compare(from);
    this.execution.runtime?.heartbeatReceived(from);
  }

  // Inputs.

  /** Processes one input without waiting. Call `takeEffects` afterwards. */
  override step(input: Input): void {
    const { membership, execution } = this;
    if (input.kind === "message") {
      const message = this.replication.screen(input.from, input.message);
      if (message !== null && membership.identity.admits(input.from, message)) {
        execution.health.heard(input.from);
        this.receive(input.from, message);
        membership.quorumCheck.heard(input.from, message);
      }
    } else if (input.kind !== "request") return super.step(input);
    else if (membership.identity.serves(input.from, input.request)) execution.receive(input.from, input.request);
    this.deliverToSelf();
  }

  /** Runs the waiting queries and proposes the pending updates, then returns all effects since the last call. */
  override takeEffects(): Effect[] {
    this.execution.runtime?.queries.afterInputs();
    return super.takeEffects() as Effect[];
  }

  /** Called once at startup, after `restore`. */
  override start(): void {
    this.replication.start();
    this.execution.skipped();
    this.membership.start();
    super.start();
  }

  /** Called when the named timer expires. */
  override timerFired(name: string): void {
    for (const { timers } of [this.replication, this.membership, this.execution]) {
      if (Object.hasOwn(timers, name)) timers[name as TimerName]!();
    }
    super.timerFired(name);
  }

  /** Handles a message from a peer or from this node, unless it is for another state machine. */
  override receive(from: string, message: PeerMessage): void {
    const { membership, replication, execution, out } = this;
    if (!membership.machines.understands(from, message)) return out.drop(`${message.type}: of another state machine`);
    if ("proposalId" in message) {
      execution.runtime?.scheduler.expectMessages();
      membership.rollbackDetector.heardVote(from, message);
      return super.receive(from, message);
    }
    if ("decidedId" in message) this.learnFromPeer(from, message);
    replication.receive(from, message);
    membership.receive(from, message);
    execution.receiveFromPeer(message);
  }

  /** Returns whether the message is about the current instance. */
  override isCurrent(from: string, message: ChainMessage): boolean {
    const isCurrent = super.isCurrent(from, message);
    if (isCurrent) this.replication.syncSchedule.heardInStep(from);
    return isCurrent;
  }

  // Proposing and learning.

  /** Proposes the pending entry, unless the host needs a turn first. */
  override offer(): void {
    if (!this.execution.runtime?.scheduler.holdsEntries) super.offer();
  }

  /** Checks this node's own entry, runs its commands, and records the promises behind the accept. */
  protected override broadcastAcceptIfAny(message: AcceptMessage<Entry> | null): void {
    const { proposer } = this.paxos;
    // A custom proposer may choose its own draft although it is not free, and no draft must reach an acceptor.
    if (message !== null && (proposer.free || "updates" in message.value)) {
      // The value may still change, because nobody has seen the accept yet, not even this node's acceptor.
      const value = this.replication.entries.complete(message.value);
      if (value !== message.value) message = proposer.accept = { ...message, value };
    }
    if (message !== null) this.replication.decisions.proposed(message.proposalId);
    super.broadcastAcceptIfAny(message);
  }

  /** Tells the peers the latest decision now, if a strategy has held it back. */
  announceDecision(): void {}

  /** A reported decision also shows how far the peer has come. */
  protected override learnFromPeer(from: string, message: Place & Typed): void {
    super.learnFromPeer(from, message);
    if (message.decidedId) this.membership.rollbackDetector.heardDecision(from, message, message.decidedId);
  }

  /** Records the votes behind the decision. */
  protected override learnFromRoles(chosen: Chosen<Entry>): void {
    this.replication.decisions.record(chosen);
    super.learnFromRoles(chosen);
  }

  /** Applies the decision of the current instance, moves on, and answers the clients. */
  override learn(entry: Entry): void {
    const { instanceNumber, state: { members } } = this;
    const membersBefore = members.save();
    super.learn(entry);
    this.replication.advanced();
    if (this.instanceNumber === instanceNumber + 1) this.execution.applied(this.replication.results);
    else this.execution.skipped();
    // The entry that sets the cluster ID also fills the member list.
    if (members.save() !== membersBefore || entry.version !== undefined) this.membership.review();
  }

  /** An entry may skip instances. */
  protected override applyChosenEntry(entry: Entry): { results: unknown; next: number } {
    return this.replication.apply(entry);
  }

  /** Installs a peer's snapshot if it is ahead of this node. */
  override catchUp(from: string, message: SnapshotMessage): void {
    if (message.instanceNumber <= this.instanceNumber) return;
    const { clusterId } = this.state;
    super.catchUp(from, message);
    this.replication.caughtUp();
    this.execution.runtime?.skipped();
    this.execution.skipped();
    this.membership.caughtUp(message.snapshot.clusterId !== clusterId);
  }

  /** Extends key leases after an outage. */
  override quorumAnswers(): void {
    super.quorumAnswers();
    this.execution.leaseExpiry.quorumAnswers();
  }

  /** Sends the replicated state to a peer. `answers` is the storage ID that requested it, if any. */
  override sendSnapshot(to: string, answers: string | null = null): void {
    this.replication.donor.sendSnapshot(to, answers);
  }

  // Saving and restoring.

  /** Returns everything that must survive a crash. */
  override save(): NodeState {
    const { instanceNumber, options, paxos, state, replication: { stateChecksums: { outvotedAt } } } = this;
    const snapshot = options.logsChanges ? state.summary() : state.save();
    const saved = this.membership.save(instanceNumber, snapshot, storedAcceptor(paxos.acceptor.save()));
    if (outvotedAt !== undefined) saved.outvotedAt = outvotedAt;
    return saved;
  }

  /** Restores what `save` returned. Call it before the node starts. */
  override restore(saved: NodeState): void {
    super.restore(restorable(saved, this.state.members.save()));
    upgradeAcceptor(this.paxos.acceptor, this.state, this.instanceNumber);
    this.membership.restore(saved);
    this.replication.stateChecksums.restore(saved);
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
