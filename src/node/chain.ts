import { type Chosen, PaxosInstance } from "../paxos/instance.ts";
import type { AcceptorState } from "../paxos/acceptor.ts";
import type { AcceptMessage, PaxosMessage } from "../paxos/messages.ts";
import { compareProposalIds, type ProposalId, sameProposalId } from "../paxos/proposal_id.ts";
import { ChainState } from "./state/chain_state.ts";
import { ClusterTime } from "./state/cluster_time.ts";
import { Decisions } from "./decisions.ts";
import type { Draft } from "./draft.ts";
import type { Entry } from "./entry.ts";
import { Bootstrap } from "./membership/bootstrap.ts";
import { IdleSessions } from "./state/idle_sessions.ts";
import { Heartbeats } from "./peers/heartbeats.ts";
import { LeaseGuard } from "./lease_guard.ts";
import { MachineVersions } from "./versions/machine_versions.ts";
import { Members } from "./membership/members.ts";
import type { ChainMessage, LeaseView, PeerMessage, SnapshotMessage } from "./messages.ts";
import { Hooks } from "./hooks.ts";
import type { NodeState } from "./node_state.ts";
import { Outbox } from "./outbox.ts";
import { Polls } from "./peers/polls.ts";
import type { Effect, Env, Input, Settings } from "./ports.ts";
import { PendingUpdates } from "./pending_updates.ts";
import { QuorumCheck } from "./peers/quorum_check.ts";
import { RollbackDetector } from "./membership/rollback_detector.ts";
import { Voter } from "./membership/voter.ts";
import { NO_SERVICE, type Service } from "./service.ts";
import { Sessions } from "./state/sessions.ts";
import { StateChecksums } from "./peers/state_checksums.ts";
import { Upgrade } from "./versions/upgrade.ts";
import { Values } from "./state/values.ts";

/**
 * A chain of instances of Paxos. This class has three jobs. It keeps the **chain** and moves on when an instance is decided. It **connects**
 * the roles to the messenger. And it **saves and restores** what must survive a crash.
 *
 * It is passive: it only answers. Lost messages, competing proposals and missed instances are handled by strategies, which override its
 * `Hooks`. Clients are answered by its `Service`.
 */
export class Chain extends Hooks {
  /** The name of this node. */
  readonly name: string = this.options.name;
  /** The clock and the random numbers. */
  readonly env: Env = this.options.env;
  /** The constants of time. */
  readonly settings: Settings = this.options.settings;
  /** The current instance, counted from 0. */
  instanceNumber = 0;
  /** The proposal that decided the previous instance, if this node knows it. */
  decidedId: ProposalId | null = null;
  /** The result of the chain before the current instance. */
  readonly state: ChainState = new ChainState(
    new Members(this.options.founders),
    new Sessions(this.options.createMachine?.() ?? new Values(), this.options.maxSessions),
  );
  /** The roles of the current instance. */
  paxos: PaxosInstance<Entry> = this.createInstance();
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
  #mayOffer = false;

  /** Answers what the chain asks about leases. */
  get leaseGuard(): LeaseGuard {
    return this.#leaseGuard;
  }

  /** Processes one input without waiting. Call `takeEffects` afterwards. */
  step(input: Input): void {
    if (input.kind === "start") this.start();
    if (input.kind === "timer") this.timerFired(input.name);
    if (input.kind === "request") this.clients.receive(input.from, input.request);
    if (input.kind === "message") {
      this.clients.heard(input.from);
      this.recollections.heard(input.from);
      this.receive(input.from, input.message);
      this.reach.heard(input.from, input.message);
    }
    this.#deliverToSelf();
  }

  /** Returns what the node wants done since the last call. First it puts all waiting updates into one entry. */
  takeEffects(): Effect[] {
    while (this.#mayOffer) {
      this.#mayOffer = false;
      this.offer();
      this.#deliverToSelf();
    }
    return this.out.take();
  }

  // From the messenger to the roles.

  /** Takes a message from a peer or from this node itself. */
  receive(from: string, message: PeerMessage): void {
    if (!this.upgrade.understands(from, message)) return this.out.drop(`${message.type}: of a later version`);
    if (!this.machines.understands(from, message)) return this.out.drop(`${message.type}: of another state machine`);
    const isVote = "proposalId" in message || (message.type === "position" && this.state.members.find(from));
    if ((isVote || "decidedId" in message) && !this.foundings.admits(from, message)) {
      return this.out.drop(`${message.type}: its sender has not shown yet that it belongs to this cluster`);
    }
    if ("decidedId" in message && message.decidedId) {
      this.#hearDecision(message.instanceNumber, message.decidedId);
    }
    if (message.type === "promise" || message.type === "accepted") this.recollections.heardVote(from, message);
    if ("proposalId" in message && !this.isCurrent(from, message)) return;
    switch (message.type) {
      case "prepare":
      case "accept":
        return this.vote(from, message);
      case "promise":
        if (this.state.members.find(from)) this.#sendAccept(this.paxos.receivePromise(from, message));
        return;
      case "nack":
        if (this.paxos.receiveNack(message)) this.proposalRefused();
        return;
      case "accepted": {
        const chosen = this.state.members.find(from) ? this.paxos.receiveAccepted(from, message) : null;
        if (chosen !== null) {
          this.#decided(chosen);
          // A quorum has accepted a proposal that never arrived here. The voters know it.
        } else if (this.paxos.learner.chosenId !== null) this.peerIsAhead(from);
        return;
      }
      case "sync":
        this.foundings.heard(from);
        if (message.hello !== undefined) return this.introductions.receive(from, message.hello);
        if (message.instanceNumber < this.instanceNumber) this.peerIsBehind(from);
        if (message.instanceNumber > this.instanceNumber) this.peerIsAhead(from);
        return;
      case "snapshot":
        if (!this.foundings.hear(from, message)) return this.out.drop("snapshot: of another cluster");
        this.catchUp(from, message);
        this.seat.receiveAnswer(from, message);
        return this.#receiveHeld(from);
      case "join":
        return this.seat.receiveJoin(from, message);
      case "position_request":
        return this.polls.receiveRequest(from, message);
      case "position":
        this.polls.receiveAnswer(from, message);
        this.reach.receivePosition(from, message);
        return this.clients.redirectAll();
    }
  }

  /** The peer has shown that it belongs to this cluster. Its last message may have waited for that. */
  #receiveHeld(from: string): void {
    const message = this.foundings.release(from);
    if (message !== null) this.receive(from, message);
  }

  /** The sender has counted the votes: this proposal has decided the instance before that one. */
  #hearDecision(next: number, proposalId: ProposalId): void {
    const { instanceNumber, paxos: { acceptor } } = this;
    if (next !== instanceNumber + 1 || !sameProposalId(proposalId, acceptor.acceptedId)) return;
    const chosen = this.paxos.receiveDecision(proposalId);
    if (chosen !== null) this.#decided(chosen);
  }

  #decided(chosen: Chosen<Entry>): void {
    this.decisions.record(chosen);
    this.learn(chosen.value);
  }

  /** Returns whether the message is about the current instance. The roles only work on that one. */
  isCurrent(from: string, { type, instanceNumber }: ChainMessage): boolean {
    // A message from this node to itself may arrive after the decision. That says nothing about peers.
    if (from === this.name || instanceNumber === this.instanceNumber) return instanceNumber === this.instanceNumber;
    if (instanceNumber > this.instanceNumber) this.peerIsAhead(from);
    // A proposer that still works on an old instance needs to know. A late answer can be ignored.
    else if (type === "prepare" || type === "accept") this.peerIsBehind(from);
    return false;
  }

  /** Answers a proposer that asks for a vote. */
  vote(from: string, message: ChainMessage & { type: "prepare" | "accept" }): void {
    if (message.proposalId.node !== from) return this.out.drop("a proposal under the ID of another node");
    this.paxos.proposer.observe(message.proposalId);
    if (!this.mayVoteFor(from)) return this.out.drop(`${message.type}: this node may not vote for its sender now`);
    this.out.hasVoted = true;
    const isNew = compareProposalIds(message.proposalId, this.paxos.acceptor.promisedId) > 0;
    const answer = message.type === "prepare" ? this.paxos.receivePrepare(message) : this.paxos.receiveAccept(message);
    if (answer.type === "accepted") this.broadcast(answer);
    else this.out.send(from, { ...answer, instanceNumber: this.instanceNumber });
    if (from !== this.name) this.peerDrives(isNew);
  }

  /**
   * Adds the place of this node to a message. The first one about an instance also says how the previous instance was decided, because some
   * votes may not have reached the others.
   */
  addressed(message: PaxosMessage<Entry>): ChainMessage {
    const { instanceNumber, decidedId } = this;
    const isFirst = message.type === "prepare" || (message.type === "accept" && this.promisedEarlier);
    return Object.assign(
      {},
      message,
      isFirst && decidedId !== null ? { instanceNumber, decidedId } : { instanceNumber },
    );
  }

  /** Sends a message about the current instance to all members, including this node. */
  broadcast(message: PaxosMessage<Entry>, beforeSave = false): void {
    const addressed = this.addressed(message);
    for (const name of this.state.members.names) this.out.send(name, addressed, beforeSave);
  }

  /** Sends a peer the whole result of the chain. `answers` is the memory that asked for it, if one did. */
  sendSnapshot(to: string, answers: string | null = null): void {
    const { instanceNumber, state, seat: { memory, hasLeftFounding, wasMember } } = this;
    const content = { instanceNumber, snapshot: state.save(), lease: this.leaseView(), answers };
    this.out.send(to, { type: "snapshot", ...content, ...(hasLeftFounding && !wasMember && { memory }) });
  }

  #deliverToSelf(): void {
    for (let message = this.out.takeOwn(); message !== undefined; message = this.out.takeOwn()) {
      this.receive(this.name, message);
    }
  }

  #sendAccept(message: AcceptMessage<Entry> | null): void {
    if (message === null) return;
    this.decisions.proposed(message.proposalId);
    this.acceptLeaves(message);
    // The ID was saved before the prepare left, and stands for only one value. So the others may accept while this node saves.
    this.broadcast(message, true);
  }

  /** All other members. */
  get peers(): readonly string[] {
    return this.state.members.names.filter((name) => name !== this.name);
  }

  /** Proposes what waits, after all inputs at hand. */
  offerSoon(): void {
    this.#mayOffer = true;
  }

  /** Proposes what waits. If an accept has already left, it must be decided first, unchanged. */
  offer(): void {
    if (this.paxos.proposer.accept !== null) return;
    const entry = this.nextEntry();
    this.#sendAccept(this.paxos.proposeValue(entry));
    if (entry !== null) this.decisionWanted();
  }

  /** Applies the decision of the current instance, and moves on. */
  learn(entry: Entry): void {
    const { instanceNumber } = this;
    const results = this.state.apply(entry, instanceNumber);
    this.stateChecksums.applied(instanceNumber);
    for (const mistake of this.state.sessions.takeMistakes()) {
      this.out.put({
        kind: "trouble",
        text: `the state machine has made a mistake in instance ${instanceNumber}: ${mistake}`,
      });
    }
    // In a cluster of one, no other node knows the decision.
    this.out.put({ kind: "chosen", instanceNumber, entry, results, ...(!this.out.hasVoted && { beforeSave: true }) });
    this.advance(instanceNumber + 1);
    this.clients.applied(results);
    this.#review();
  }

  /** Takes over the state of a peer that is ahead. It never goes back. */
  catchUp(from: string, { instanceNumber, snapshot }: SnapshotMessage): void {
    if (instanceNumber <= this.instanceNumber) return;
    this.state.restore(snapshot);
    this.out.put({ kind: "caught_up", instanceNumber, from });
    this.advance(instanceNumber);
    this.clients.skipped();
    this.#review();
  }

  /** Lets everything continue that was waiting. */
  #review(): void {
    this.idleSessions.review();
    this.reach.review();
    this.seat.review();
    this.offerSoon();
  }

  /** Begins another instance. Accepted proposals belong to the old one, but promises remain valid. */
  advance(instanceNumber: number): void {
    const { acceptor: { promisedId }, proposer: { highestNumber }, learner: { chosenId } } = this.paxos;
    this.decidedId = instanceNumber === this.instanceNumber + 1 ? chosenId : null;
    this.instanceNumber = instanceNumber;
    this.paxos = this.createInstance({ promisedId, acceptedId: null, acceptedValue: null });
    // The numbers seen so far remain in use.
    this.paxos.proposer.highestNumber = highestNumber;
  }

  // Saving and restoring.

  /** Returns everything that must survive a crash. */
  save(): NodeState {
    const { seat, instanceNumber, state, paxos: { acceptor } } = this;
    const peers = this.recollections.save();
    const { memory, wasMember, leaseWindowMs } = seat.save();
    const saved: Draft<NodeState> = {
      memory,
      wasMember,
      leaseWindowMs,
      instanceNumber,
      snapshot: state.save(),
      acceptor: acceptor.save(),
    };
    if (peers.length > 0) saved.peers = peers;
    if (seat.hasLeftFounding) saved.hasLeftFounding = true;
    return saved;
  }

  /** Restores what `save` returned. Call it before the node starts. */
  restore(state: NodeState): void {
    const { snapshot } = state;
    const isOutdated = this.foundings.isOutdated(state);
    // The others may still give the old memory a seat in another cluster.
    this.seat.restore(isOutdated ? { ...state, memory: this.seat.memory, hasLeftFounding: true } : state);
    this.instanceNumber = state.instanceNumber;
    this.state.restore(isOutdated ? { ...snapshot, members: this.state.members.save() } : snapshot);
    this.paxos = this.createInstance(state.acceptor);
    this.recollections.restore(state.peers ?? []);
  }

  /** Creates an instance for the current members. Its acceptor starts with this state. */
  createInstance(acceptor?: AcceptorState<Entry>): PaxosInstance<Entry> {
    const instance = new PaxosInstance<Entry>(this.name, this.state.members.quorumSize);
    if (acceptor !== undefined) instance.restoreAcceptor(acceptor);
    return instance;
  }

  // The hooks.

  /** The node starts. */
  start(): void {
    const { leaseGuard, env } = this;
    const nowMs = env.now();
    leaseGuard.begin(this.seat.memory, nowMs, leaseGuard.savedWindowMs);
    this.clients.skipped();
    this.idleSessions.review();
    this.recollections.start();
    this.seat.start();
    // One more millisecond, because a timer that fires early would change nothing.
    const waitMs = leaseGuard.waitMs(nowMs);
    if (waitMs > 0) this.out.setTimer("lease", waitMs + 1);
    this.offerSoon();
  }

  /** A timer has gone off. */
  timerFired(name: string): void {
    if (name === "join") this.#review();
    if (name === "lease") this.offerSoon();
    if (name === "recall") this.recollections.review();
    if (name === "poll") this.polls.askAgain();
    if (name === "reach") this.reach.askAgain();
    this.clients.timerFired(name);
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
}
