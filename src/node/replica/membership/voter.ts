// Paxos assumes that an acceptor never forgets, so the right to vote belongs to a state file, not to a name.
//
// Every state file has a random storage ID, spelled `memory` in files and messages. A member's seat in the member list
// holds the one storage ID that may vote under its name. So a node that loses its disk, and with it its promises,
// cannot vote until it is readmitted.
//
// Initial members start with open seats. Each claims its own once all have reported that it is still open. After
// `foundingMs`, a majority is enough, unless `waitForAll` is set.
//
// States (`status`), and the usual ways out of them:
// - bootstrapping: to voting when it claims its open seat, or to joining when a snapshot shows that the cluster exists.
// - joining: repeats `join`, with backoff. To voting when the chain admits its storage ID, or it claims a seat that is
//   still open.
// - voting: to retired when the member list drops its storage ID, or to recovering when it is outvoted.
// - recovering: hides the other states while `RollbackDetector`, `CopyDetector` or `StateChecksums` withholds the vote.
// - retired: waits until a majority knows of its removal.
// A node whose file turns out to be outdated takes a new storage ID (`renew`), and is joining again.
//
// Invariants, with their labels in safety.md:
// - A node votes only if its seat holds its storage ID, or is open and was claimed (M3, M4).
// - A reply to another storage ID is ignored. The claim is not saved, so a restarted node asks again.
// - A storage ID belongs to one cluster, and never asks for a seat once it is retired.
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import { invariant } from "../../../paxos/chain/invariant.ts";
import type { JoinMessage, SnapshotHeader } from "../../protocol/messages.ts";
import type { NodeState } from "../node_state.ts";
import { type MemberChange, OPEN_SEAT } from "../../state/members.ts";
import type { Context } from "../context.ts";
import { randomId, type StorageIdentity } from "../storage_id.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { Bootstrap } from "./bootstrap.ts";
import type { Identity } from "./identity.ts";
import type { Transfer } from "../transfer/transfer.ts";
import type { CopyDetector } from "./copy_detector.ts";
import type { RollbackDetector } from "./rollback_detector.ts";
import type { Admission } from "./admission.ts";
import type { Retirement } from "./retirement.ts";
import { whyWaiting } from "./waiting.ts";

/** Whether a node votes, or why it does not. */
export type VoterStatus =
  /**
   * Restarted, and waiting for its peers to confirm that its state file was not rolled back or copied. Or outvoted: its
   * state differs from a majority's.
   */
  | "recovering"
  /** Waiting for the other initial members in order to create the cluster. */
  | "bootstrapping"
  /** Not admitted to the existing cluster yet. */
  | "joining"
  | "voting"
  /** Removed, or replaced by another storage ID. */
  | "retired";

/**
 * Decides whether this node may vote, and requests admission if it may not.
 *
 * @internal
 */
export class Voter {
  /** Whether a majority has confirmed that this initial member's seat is open. */
  isCleared = false;
  /** The wait before the next `join`. It doubles up to `syncIntervalMs`. */
  #pauseMs: number;
  #beganAtMs = Infinity;
  /** The peers whose replies to `join` count towards the claim. */
  #answeredBy = new Set<string>();
  /** Those of them that count towards its majority. */
  readonly #witnesses = new Set<string>();
  /** The peers whose `join` no longer triggers one in return. */
  #askedBack = new Set<string>();

  /** `own` has a new storage ID, which `restore` replaces if a state file exists. */
  constructor(
    readonly node: Context,
    private readonly own: StorageIdentity,
    private readonly heartbeats: Heartbeats,
    private readonly bootstrap: Bootstrap,
    private readonly identity: Identity,
    private readonly transfer: Transfer,
    private readonly copies: CopyDetector,
    private readonly rollbackDetector: RollbackDetector,
    private readonly admission: Admission,
    private readonly retirement: Retirement,
  ) {
    this.#pauseMs = node.settings.joinIntervalMs;
  }

  /** The storage ID of this node's state file. */
  get storageId(): string {
    return this.own.storageId;
  }

  /** Whether this storage ID was ever a member. */
  get wasMember(): boolean {
    return this.own.wasMember;
  }
  set wasMember(wasMember: boolean) {
    this.own.wasMember = wasMember;
  }

  /** Whether this node abandoned the bootstrap of another cluster. */
  get hasLeftFounding(): boolean {
    return this.own.hasLeftFounding;
  }
  set hasLeftFounding(hasLeft: boolean) {
    this.own.hasLeftFounding = hasLeft;
  }

  /** Returns the voter's fields of the state file. */
  save(): Pick<NodeState, "memory" | "wasMember" | "leaseWindowMs"> {
    const { storageId, wasMember, node: { leaseGuard, env } } = this;
    return { memory: storageId, wasMember, leaseWindowMs: leaseGuard.windowToSave(env.now()) };
  }

  /** Restores the voter's fields of the state file. */
  restore({ memory, wasMember, leaseWindowMs, hasLeftFounding = false }: NodeState): void {
    this.node.leaseGuard.savedWindowMs = leaseWindowMs;
    this.hasLeftFounding = hasLeftFounding;
    this.own.storageId = memory;
    this.wasMember = wasMember;
  }

  /**
   * The single source of voting eligibility. It is derived on each call, so it cannot disagree with the member list.
   */
  get status(): VoterStatus {
    const { node } = this;
    if (this.rollbackDetector.isAsking || this.copies.isWaiting || node.isOutvoted) return "recovering";
    if (this.isMember) return "voting";
    if (this.#seat === OPEN_SEAT && this.isCleared && !this.#isBarred) return "voting";
    if (this.wasMember) return "retired";
    const isFounding = node.state.members.isFounding && !this.transfer.knowsCluster;
    return isFounding && !node.options.join ? "bootstrapping" : "joining";
  }

  /**
   * Whether this node must not vote in an open seat: it has turned away from this cluster before, or another cluster
   * forbids a bootstrap. Two wiped members must not create one while they receive the store from the third, nor while
   * the third has another protocol, and so cannot say whether it has a store.
   */
  get #isBarred(): boolean {
    if (this.identity.mayHaveForgottenVotes || this.bootstrap.rivals.length > 0) return true;
    const { state, options } = this.node;
    return state.members.isFounding && (this.transfer.knowsCluster || options.hasHeardOtherProtocol?.() === true);
  }

  /**
   * Whether this node may promise, accept, propose and answer reads in the current instance, unless a lease forbids it.
   */
  get hasVote(): boolean {
    return this.status === "voting";
  }

  /** Whether the member list contains this storage ID. */
  get isMember(): boolean {
    return this.#seat === this.storageId;
  }

  /** Called once at startup, after `restore`. */
  start(): void {
    this.#beganAtMs = this.node.env.now();
    this.review();
  }

  /** Switches to a new storage ID, which needs admission, because the old one has lost promises or votes. */
  renew(): void {
    const { env, leaseGuard, out } = this.node;
    this.own.storageId = randomId(env);
    this.wasMember = false;
    this.heartbeats.renew();
    leaseGuard.begin(this.storageId, env.now(), Math.max(leaseGuard.windowMs, leaseGuard.savedWindowMs));
    out.setTimer("lease", leaseGuard.waitMs(env.now()) + 1);
    this.review();
  }

  /**
   * Abandons a bootstrap, or a cluster that never admitted it, for another. The storage ID changes, because the
   * abandoned cluster may still admit it.
   */
  leaveFounding(): void {
    const { env, leaseGuard, paxos: { acceptor } } = this.node;
    this.hasLeftFounding = true;
    this.isCleared = false;
    this.#answeredBy.clear();
    this.#witnesses.clear();
    this.node.proposals.dropChanges();
    if (acceptor.promisedId !== null) return this.renew();
    this.own.storageId = randomId(env);
    leaseGuard.begin(this.storageId, env.now(), leaseGuard.savedWindowMs);
    this.heartbeats.renew();
  }

  /** Ends the backoff of `join`. Admission takes a repeated request, and the pause has grown during a transfer. */
  resetBackoff(): void {
    this.#pauseMs = this.node.settings.joinIntervalMs;
  }

  /** Confirms membership, retires or requests a seat, depending on the member list. Also called by the `join` timer. */
  review(): void {
    this.copies.review();
    if (this.isMember) return this.#confirmMembership();
    const { env, out, settings: { joinIntervalMs, foundingMs, syncIntervalMs } } = this.node;
    if (this.wasMember) {
      this.retirement.check();
      return out.setTimer("join", joinIntervalMs);
    }
    this.heartbeats.greet();
    this.#sendJoin(this.#joinRecipients);
    const bootstrapLeftMs = this.#beganAtMs + foundingMs - env.now();
    out.setTimer("join", bootstrapLeftMs > 0 ? Math.min(this.#pauseMs, bootstrapLeftMs + 1) : this.#pauseMs);
    this.#pauseMs = Math.min(2 * this.#pauseMs, syncIntervalMs);
  }

  /** Answers a peer's `join` with the newest snapshot, and handles its request for a seat, if it makes one. */
  receiveJoin(from: string, message: JoinMessage): void {
    const { node } = this;
    if (message.for !== undefined) {
      if (this.bootstrap.includes(from) && this.hasVote) this.admission.propose(message.for, message);
      return;
    }
    node.sendSnapshot(from, message.memory);
    // The peer may have just started. Ask back only once, or two nodes would never stop asking each other.
    if (!this.hasVote && !this.wasMember && !this.#askedBack.has(from)) this.#sendJoin([from]);
    this.#askedBack.add(from);
    const applicant = this.admission.screen(from, message);
    if (applicant === null) return;
    if (this.hasVote) this.admission.propose(applicant, message);
    this.admission.forward(applicant, message);
  }

  /** Counts a reply to this node's `join`. The snapshot in it has already been applied. */
  receiveAnswer(from: string, { answers, instanceNumber }: SnapshotHeader): void {
    if (answers !== this.storageId || this.hasVote || this.bootstrap.rivals.includes(from)) return;
    if (this.admission.awaitsHeartbeat(from)) return;
    this.#answeredBy.add(from);
    // An empty node that was started with `join` has seen no vote, and may have replaced a member that had.
    // Only its heartbeat shows that option, so it still counts while that is missing or stale.
    const hello = this.heartbeats.last(from);
    if (instanceNumber > 0 || hello === null || hello.founders !== undefined) this.#witnesses.add(from);
    this.#claimOpenSeat();
  }

  /** Returns the reasons why this node cannot vote. */
  get troubles(): Diagnostic[] {
    const foreign = [this.copies, this.bootstrap, this.identity, this.transfer].flatMap(({ troubles }) => troubles);
    if (this.hasVote || this.transfer.stage !== null || this.copies.isWaiting || this.node.isOutvoted) return foreign;
    return [this.#whyNoVote(), ...foreign];
  }

  #whyNoVote(): Diagnostic {
    const { name, state: { members } } = this.node;
    if (this.isMember) {
      const text = `node ${name} has no vote yet and asks the others whether its state file is the newest`;
      return diagnostic("waiting", name, text);
    }
    if (this.status === "retired") {
      const text = `node ${name} was ${members.find(name) ? "replaced" : "removed"}, and stops once a majority of ` +
        `${members.names.join(", ")} knows that`;
      return diagnostic("not_a_member", name, text);
    }
    if (!this.#mayRequestSeat) {
      const text = `node ${name} is not a member of this cluster`;
      return diagnostic("not_a_member", name, text, "start it with --join to make it one");
    }
    return whyWaiting(this.node, {
      answeredBy: this.#answeredBy,
      witnesses: this.#witnesses,
      isBootstrapping: this.status === "bootstrapping",
      waitsForAll: this.waitsForAll,
    });
  }

  get #seat(): string {
    return this.node.state.members.seatOf(this.node.name);
  }

  /** A node whose name is not in the member list may request a seat only with the `join` option. */
  get #mayRequestSeat(): boolean {
    const { name, options, state: { members } } = this.node;
    return members.find(name) !== undefined || options.join === true;
  }

  /** The configured address of this node. */
  get address(): string {
    return this.own.address;
  }

  /** Recipients of `join`. Configured nodes are included in case every known member has been replaced. */
  get #joinRecipients(): string[] {
    const { name, state: { members }, options: { founders } } = this.node;
    const known = new Set([...members.names, ...founders.keys(), ...this.bootstrap.rivals]);
    return [...known].filter((other) => other !== name);
  }

  #sendJoin(names: readonly string[]): void {
    invariant(this.status !== "retired", "a retired storage ID never asks for a seat");
    const { storageId, node: { out, options, peers, state: { members } } } = this;
    // A storage ID may belong to only one cluster, so a joining node requests a seat only after it has seen a snapshot.
    const mayAsk = this.#mayRequestSeat && !(options.join && members.isFounding);
    const instead = mayAsk ? this.#seat : null;
    const position = this.node.state.clusterId !== undefined && { instanceNumber: this.node.instanceNumber };
    for (const to of names) {
      out.send(to, { type: "join", memory: storageId, address: this.address, instead, ...position });
    }
    // With peers, only a reply may trigger the claim: after a process pause, the timeout can expire while replies are
    // still unread.
    if (peers.length === 0) this.#claimOpenSeat();
  }

  /**
   * Whether the bootstrap needs every initial member. One that has saved its outcome then prevents a second cluster,
   * however late it starts.
   */
  protected get waitsForAll(): boolean {
    return this.node.options.waitForAll === true && this.node.state.members.isFounding;
  }

  /** Waits for all initial members to reply, or for a majority once `foundingMs` has passed. */
  #claimOpenSeat(): void {
    const { node, node: { state: { members }, peers, settings, env } } = this;
    if (this.isCleared || node.options.join || this.#seat !== OPEN_SEAT || this.#isBarred) return;
    const answers = peers.filter((peer) => this.#answeredBy.has(peer)).length;
    const isLate = env.now() - this.#beganAtMs >= settings.foundingMs && !this.waitsForAll;
    const witnesses = peers.filter((peer) => this.#witnesses.has(peer)).length;
    if (witnesses + 1 < members.quorumSize || (answers < peers.length && !isLate)) return;
    this.isCleared = true;
    node.proposals.addChange(this.#ownAdmission(OPEN_SEAT));
    node.offerSoon();
  }

  /** Records the membership, and proposes an address update if this node has moved. */
  #confirmMembership(): void {
    const { node, storageId } = this;
    this.wasMember = true;
    const change = this.#ownAdmission(storageId);
    if (this.copies.isWaiting || !node.state.members.allows(change)) return;
    node.proposals.addChange(change);
    node.offerSoon();
  }

  #ownAdmission(instead: string): MemberChange {
    return { kind: "admit", name: this.node.name, address: this.address, memory: this.storageId, instead };
  }
}
