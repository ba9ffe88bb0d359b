import type { Chosen, PaxosInstance } from "../paxos/instance/instance.ts";
import type { AcceptMessage } from "../paxos/instance/messages.ts";
import type { Entry } from "../store/entry.ts";
import type { UpdateResult } from "../store/sessions.ts";
import { SLOWEST_BYTES_PER_MS, USUAL_BYTES_PER_MS, wholeUpdateBytes } from "./replication/whole_updates.ts";
import { admit, route } from "./inbound.ts";
import { instanceAfter } from "../protocol/instance_numbers.ts";
import type { ChainMessage, PeerMessage, Place, SnapshotMessage } from "../protocol/messages.ts";
import type { NodeState } from "./node_state.ts";
import type { TimerName } from "./outbox.ts";
import type { Effect, Input } from "./ports.ts";
import type { Typed } from "../paxos/chain/messages.ts";
import { Parts } from "./parts.ts";
import * as lifecycle from "./lifecycle.ts";

/**
 * The chain of a server. It implements the queries of `BaseChain` with its parts, and passes events on to them. Like
 * its base, it is passive.
 */
export class Chain extends Parts {
  /**
   * The roles of the current instance. The first is created here, because an override of `createInstance` may use the
   * parts.
   */
  override paxos: PaxosInstance<Entry> = this.createInstance();
  /** The results of the latest entry, on their way from `applyChosenEntry` to the clients. */
  #results: readonly UpdateResult[] = [];

  // The queries of `BaseChain`.

  /** The names of the members. */
  override get voters(): readonly string[] {
    return this.state.members.names;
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
    return this.voter.hasVote && this.leaseGuard.allowsVoteFor(name, this.env.now());
  }

  /** Returns the next entry to propose; `null` if nothing is pending. */
  override nextEntry(): Entry | null {
    return this.entries.next();
  }

  /** A read may wait for the decision too. */
  override get isDecisionNeeded(): boolean {
    return super.isDecisionNeeded || this.clients.wantDecision;
  }

  /** Whether a majority replies to requests. */
  override get reachesQuorum(): boolean {
    return this.quorumCheck.hasQuorum;
  }

  /** The measured round trip to the nearest majority, plus the time that a large entry usually takes. */
  override get roundTripMs(): number {
    const quorumMs = Math.max(this.heartbeats.roundTrips.quorumMs, this.links?.roundTripMs ?? 0);
    return quorumMs + wholeUpdateBytes(this) / USUAL_BYTES_PER_MS;
  }

  /** The retransmission timeout, which grows with the round trip and with a large entry. */
  override get resendMs(): number {
    return this.heartbeats.roundTrips.resendMs + wholeUpdateBytes(this) / SLOWEST_BYTES_PER_MS;
  }

  /** Backs off, but never to less than `resendMs`. */
  override nextResendMs(previousMs: number): number {
    return Math.max(this.heartbeats.roundTrips.nextPauseMs(previousMs), this.resendMs);
  }

  /** Counts a request to each of these peers. */
  override expectReplies(names: readonly string[]): void {
    this.quorumCheck.asked(names);
  }

  /** Corrects the estimate of the round trip, unless the sample includes a slice of the state machine's calls. */
  override measureRoundTrip(askedAtMs: number): void {
    if (askedAtMs >= this.runtime.pacing.busyUntilMs) this.heartbeats.roundTrips.quorumAnswered(askedAtMs);
  }

  /** Picks the peers in turn, and none while the traffic shows that this node is up to date. */
  override pickSyncPeer(): string | undefined {
    return this.syncSchedule.pick(!this.isFullyInformed);
  }

  /**
   * A snapshot also reports the lease. If that were unknown, the receiver would stop voting for a full lease window.
   */
  override get isFullyInformed(): boolean {
    return this.leaseView() !== "unknown";
  }

  // Inputs.

  /** Processes one input without waiting. Call `takeEffects` afterwards. */
  override step(input: Input): void {
    if (input.kind === "message") {
      const message = admit(this, input.from, input.message);
      if (message !== null) {
        this.receive(input.from, message);
        this.quorumCheck.heard(input.from, message);
      }
      return this.deliverToSelf();
    }
    if (input.kind === "request" && this.identity.serves(input.from, input.request)) {
      this.clients.receive(input.from, input.request);
    }
    super.step(input);
  }

  /** Runs the waiting queries and proposes the pending updates, then returns all effects since the last call. */
  override takeEffects(): Effect[] {
    this.runtime.queries.afterInputs();
    return super.takeEffects() as Effect[];
  }

  /** Called once at startup, after `restore`. */
  override start(): void {
    lifecycle.startParts(this);
    super.start();
  }

  /** Called when the named timer expires. */
  override timerFired(name: string): void {
    lifecycle.dispatchTimer(this, name as TimerName);
    super.timerFired(name);
  }

  /** Handles a message from a peer or from this node, unless it is for another state machine. */
  override receive(from: string, message: PeerMessage): void {
    if (!this.machines.understands(from, message)) return this.out.drop(`${message.type}: of another state machine`);
    if ("proposalId" in message) {
      this.runtime.pacing.expectMessages();
      if (message.type === "promise" || message.type === "accepted") this.rollbackDetector.heardVote(from, message);
      return super.receive(from, message);
    }
    if (message.type === "hello") this.entrySize.heard(from, message.instanceNumber);
    if ("decidedId" in message) this.learnFromPeer(from, message);
    route(this, from, message);
  }

  /** Returns whether the message is about the current instance. */
  override isCurrent(from: string, message: ChainMessage): boolean {
    const isCurrent = super.isCurrent(from, message);
    if (isCurrent) this.syncSchedule.heardInStep(from);
    return isCurrent;
  }

  // Proposing and learning.

  /** Proposes the pending entry, unless the host needs a turn first. */
  override offer(): void {
    if (!this.runtime.pacing.holdsEntries) super.offer();
  }

  /** Checks this node's own entry, runs its commands, and records the promises behind the accept. */
  protected override broadcastAcceptIfAny(message: AcceptMessage<Entry> | null): void {
    const { proposer } = this.paxos;
    if (message !== null && proposer.free) {
      // The value may still change, because nobody has seen the accept yet, not even this node's acceptor.
      const value = this.entries.complete(message.value);
      if (value !== message.value) message = proposer.accept = { ...message, value };
    }
    if (message !== null) this.decisions.proposed(message.proposalId);
    super.broadcastAcceptIfAny(message);
  }

  /** Tells the peers the latest decision now, if a strategy has held it back. */
  announceDecision(): void {}

  /** A reported decision also shows how far the peer has come. */
  protected override learnFromPeer(from: string, message: Place & Typed): void {
    super.learnFromPeer(from, message);
    if (message.decidedId) this.rollbackDetector.heardDecision(from, message, message.decidedId);
  }

  /** Records the votes behind the decision. */
  protected override learnFromRoles(chosen: Chosen<Entry>): void {
    this.decisions.record(chosen);
    super.learnFromRoles(chosen);
  }

  /** Applies the decision of the current instance, moves on, and answers the clients. */
  override learn(entry: Entry): void {
    const { instanceNumber } = this;
    this.proposals.chosen(entry, this.sizes.entry);
    super.learn(entry);
    if (this.instanceNumber === instanceNumber + 1) this.clients.applied(this.#results);
    else this.clients.skipped();
    lifecycle.resumeWaitingWork(this);
  }

  /** An entry may skip instances. */
  protected override applyChosenEntry(entry: Entry): { results: unknown; next: number } {
    const { instanceNumber } = this;
    this.#results = this.state.apply(entry, instanceNumber);
    const { history } = this.state.store;
    if (history.latest === instanceNumber) history.assertInOrder(instanceNumber);
    this.decisions.applied(entry, this.#results);
    const next = instanceAfter(entry, instanceNumber);
    // A record without changes marks the skip in the history (see `isSkip`). A new cluster has missed nothing.
    if (next > instanceNumber + 1 && instanceNumber > 0) this.state.contents.record([next - 1, []]);
    history.trim(this.sizes.history);
    lifecycle.auditStateMachine(this, instanceNumber);
    this.runtime.applied(entry, this.#results);
    return { results: this.#results, next };
  }

  /** Installs a peer's snapshot if it is ahead of this node. */
  override catchUp(from: string, message: SnapshotMessage): void {
    if (message.instanceNumber <= this.instanceNumber) return;
    const { clusterId } = this.state;
    super.catchUp(from, message);
    this.stateChecksums.clear();
    this.runtime.skipped();
    if (message.snapshot.clusterId !== clusterId) lifecycle.enterCluster(this);
    this.clients.skipped();
    lifecycle.resumeWaitingWork(this);
  }

  // Saving and restoring.

  /** Returns everything that must survive a crash. */
  override save(): NodeState {
    const { instanceNumber, options, paxos, state } = this;
    const snapshot = options.logsChanges ? state.head() : state.save();
    return lifecycle.saveParts(this, { instanceNumber, snapshot, acceptor: paxos.acceptor.save() });
  }

  /** Restores what `save` returned. Call it before the node starts. */
  override restore(saved: NodeState): void {
    // The server converts its own files before this. A state from any other store arrives unchecked.
    if (typeof saved.snapshot.quota !== "number") {
      throw new Error('the saved state has no quota: see "On a host of your own" in src/docs/reference/upgrading.md');
    }
    const state = lifecycle.withOptions(this, saved);
    this.voter.restore(state);
    super.restore(state);
    this.rollbackDetector.restore(state.peers ?? []);
    this.copies.restore(state);
    this.identity.succession.predecessors = state.predecessors ?? [];
    this.bootstrap.restore(state);
    this.stateChecksums.restore(state);
  }
}
