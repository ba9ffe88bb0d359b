import type { Draft } from "../../common/draft.ts";
import { MachineCheck } from "../../machine/deploys/machine_check.ts";
import type { Hello, PeerMessage } from "../../protocol/messages.ts";
import type { Context, Timers } from "../context.ts";
import type { NodeState } from "../node_state.ts";
import { Bootstrap } from "./bootstrap.ts";
import { CopyDetector } from "./copy_detector.ts";
import { Heartbeats } from "./heartbeats.ts";
import { Identity } from "./identity.ts";
import { MemberChanges } from "./member_changes.ts";
import { Polls } from "./polls.ts";
import { QuorumCheck } from "./quorum_check.ts";
import { RollbackDetector } from "./rollback_detector.ts";
import { randomId, type StorageIdentity } from "./storage_id.ts";
import { Succession } from "./succession.ts";
import { Voter } from "./voter.ts";
import type { ExtensionRequestMessage, PositionMessage } from "../../protocol/positions.ts";

/** A strategy's hooks for the polls that extend a lease. Overriding `receive` would lengthen the path of every vote. */
interface PollHooks {
  /** Returns whether it has answered the request. */
  confirmExtension?(from: string, message: ExtensionRequestMessage): boolean;
  positionHeard?(from: string, message: PositionMessage): void;
}

/**
 * The part of a node that knows who votes: which cluster this is, which peers are alive, and whether this node's state
 * file may be trusted with a vote.
 *
 * @internal
 */
export class Membership {
  readonly heartbeats: Heartbeats;
  readonly quorumCheck: QuorumCheck;
  readonly polls: Polls;
  readonly machines: MachineCheck;
  readonly identity: Identity;
  readonly bootstrap: Bootstrap;
  readonly copies: CopyDetector;
  readonly rollbackDetector: RollbackDetector;
  readonly memberChanges: MemberChanges;
  readonly voter: Voter;
  readonly #own: StorageIdentity;

  readonly timers: Timers = {
    sync: () => {
      this.heartbeats.greet();
      this.identity.timePasses();
    },
    join: () => {
      this.bootstrap.askAgain();
      this.review();
    },
    lease: () => this.node.offerSoon(),
    recall: () => this.rollbackDetector.review(),
    move: () => this.copies.askAgain(this.rollbackDetector.isAsking),
    poll: () => this.polls.askAgain(),
    reach: () => this.quorumCheck.askAgain(),
  };

  constructor(private readonly node: Context & PollHooks) {
    const { name, env, options } = node;
    const address = options.address ?? options.founders.get(name) ?? "";
    const own = this.#own = { storageId: randomId(env), wasMember: false, address };
    const heartbeats = this.heartbeats = node.createPiece(Heartbeats, node, own);
    this.quorumCheck = node.createPiece(QuorumCheck, node, heartbeats);
    this.polls = node.createPiece(Polls, node, own, heartbeats, this.quorumCheck);
    this.machines = node.createPiece(MachineCheck, node, heartbeats);
    const succession = node.createPiece(Succession, node, own, heartbeats);
    this.identity = node.createPiece(Identity, node, own, heartbeats, succession);
    this.bootstrap = node.createPiece(Bootstrap, node, own, heartbeats, this.machines);
    this.copies = node.createPiece(CopyDetector, node, own, heartbeats);
    this.rollbackDetector = node.createPiece(RollbackDetector, node, own, heartbeats, this.copies);
    this.memberChanges = node.createPiece(MemberChanges, node, heartbeats, this.polls, this.machines);
    const { bootstrap, identity, copies, rollbackDetector, polls } = this;
    this.voter = node.createPiece(Voter, node, own, heartbeats, bootstrap, identity, copies, rollbackDetector, polls);
  }

  start(): void {
    const { env, leaseGuard, out } = this.node;
    const nowMs = env.now();
    leaseGuard.begin(this.voter.storageId, nowMs, leaseGuard.savedWindowMs);
    this.copies.start();
    this.rollbackDetector.start();
    this.voter.review();
    this.bootstrap.start();
    // Add a millisecond, so that a timer that fires slightly early still sees the deadline as passed.
    const waitMs = leaseGuard.waitMs(nowMs);
    if (waitMs > 0) out.setTimer("lease", waitMs + 1);
    this.heartbeats.greet();
  }

  /** Call this when the members, the cluster ID or the protocol version may have changed. */
  review(): void {
    this.quorumCheck.review();
    this.voter.review();
    this.node.offerSoon();
  }

  /** Call this when a snapshot has replaced the state. */
  caughtUp(hasNewClusterId: boolean): void {
    if (hasNewClusterId) {
      // The peers have ignored all earlier heartbeats.
      this.heartbeats.renew();
      this.voter.resetBackoff();
    }
    this.review();
  }

  /** Gives up the storage ID, because the state file has lost promises or votes, or a copy of it has started. */
  renewStorageId(): void {
    this.voter.renew();
  }

  /** Handles heartbeats, requests for a seat and polls, and ignores other messages. */
  receive(from: string, message: PeerMessage): void {
    switch (message.type) {
      case "hello":
        this.heartbeats.receive(from, message.hello);
        return this.bootstrap.review();
      case "join":
        return this.memberChanges.receiveJoin(from, message);
      case "position_request":
        return this.polls.receiveRequest(from, message);
      case "extension_request":
        // The answer to a probe refuses the extension.
        return this.node.confirmExtension?.(from, message) ? undefined : this.polls.receiveProbe(from);
      case "probe":
      case "ticket_request": // `LeadershipTransfer` takes it earlier.
        return this.polls.receiveProbe(from);
      case "position":
        this.polls.receiveAnswer(from, message);
        this.quorumCheck.receivePosition(from, message);
        return this.node.positionHeard?.(from, message);
    }
  }

  heartbeatFields(to: string, known: Hello | null): Partial<Hello> {
    return {
      ...(this.rollbackDetector.asks(to) && { asks: true }),
      ...this.rollbackDetector.heartbeatFields(to, known?.memory),
      ...this.copies.heartbeatFields(to),
      ...this.identity.succession.heartbeatFields(),
      ...this.bootstrap.heartbeatFields(),
    };
  }

  heartbeatReceived(from: string, hello: Hello): void {
    this.copies.heartbeatReceived(from, hello);
    this.identity.succession.heartbeatReceived(from, hello);
    this.rollbackDetector.heartbeatReceived(from, hello);
  }

  /** Returns the state to save: that of the chain, with the fields of this part. */
  save(instanceNumber: number, snapshot: NodeState["snapshot"], acceptor: NodeState["acceptor"]): Draft<NodeState> {
    const { storageId: memory, wasMember } = this.#own;
    const leaseWindowMs = this.node.leaseGuard.windowToSave(this.node.env.now());
    const saved: Draft<NodeState> = { memory, wasMember, leaseWindowMs, instanceNumber, snapshot, acceptor };
    const peers = this.rollbackDetector.save();
    if (peers.length > 0) saved.peers = peers;
    this.copies.saveTo(saved);
    const { predecessors } = this.identity.succession;
    if (predecessors.length > 0) saved.predecessors = predecessors;
    if (snapshot.clusterId === undefined) saved.bootstrap = this.bootstrap.save();
    return saved;
  }

  /** Call this after the chain was restored, because the rollback check starts from the acceptor's state. */
  restore(saved: NodeState): void {
    if (this.node.paxos.acceptor.acceptedId !== null) this.node.out.votes.restored(this.node.instanceNumber);
    this.#own.storageId = saved.memory;
    this.#own.wasMember = saved.wasMember;
    this.node.leaseGuard.savedWindowMs = saved.leaseWindowMs;
    this.rollbackDetector.restore(saved.peers ?? []);
    this.copies.restore(saved);
    this.identity.succession.predecessors = saved.predecessors ?? [];
    this.bootstrap.restore(saved);
  }
}
