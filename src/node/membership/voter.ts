// Paxos assumes that an acceptor never forgets, so the right to vote belongs to a state file, not to a name.
//
// Every state file has a random storage ID, spelled `memory` in files and messages. A member's seat in the member list
// holds the one storage ID that may vote under its name. So a node that loses its disk, and with it its promises,
// cannot vote until it is readmitted.
//
// States (`status`), and the usual ways out of them:
// - bootstrapping: it is empty. To voting when a new cluster lists it, or to joining when a snapshot shows that the
//   cluster exists.
// - joining: repeats `join`, with backoff. To voting when the chain admits its storage ID.
// - voting: to retired when the member list drops its storage ID, or to recovering when it is outvoted.
// - recovering: hides the other states while `RollbackDetector`, `CopyDetector` or `StateChecksums` withholds the vote.
// - retired: waits until a majority knows of its removal.
// A node whose file turns out to be outdated takes a new storage ID (`renew`), and is joining again.
//
// Invariants, with their labels in safety.md:
// - A node votes only if its seat holds its storage ID (M3).
// - A storage ID votes in one cluster, and never asks for a seat once it is retired.
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import { invariant } from "../../paxos/chain/invariant.ts";
import type { Context } from "../context.ts";
import { randomId, type StorageIdentity } from "./storage_id.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { Bootstrap } from "./bootstrap.ts";
import type { Identity } from "./identity.ts";
import type { CopyDetector } from "./copy_detector.ts";
import type { RollbackDetector } from "./rollback_detector.ts";
import type { Poll, Polls } from "./polls.ts";

/** Whether a node votes, or why it does not. */
type VoterStatus =
  /**
   * Restarted, and waiting for its peers to confirm that its state file was not rolled back or copied. Or outvoted: its
   * state differs from a majority's.
   */
  | "recovering"
  /** Empty, and waiting for a cluster to be created or found. */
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
  /** The wait before the next `join`. It doubles up to `syncIntervalMs`. */
  #pauseMs: number;
  #retirementPoll: Poll | null = null;
  #hasRetired = false;

  /** `own` has a new storage ID, which `restore` replaces if a state file exists. */
  constructor(
    readonly node: Context,
    private readonly own: StorageIdentity,
    private readonly heartbeats: Heartbeats,
    private readonly bootstrap: Bootstrap,
    private readonly identity: Identity,
    private readonly copies: CopyDetector,
    private readonly rollbackDetector: RollbackDetector,
    private readonly polls: Polls,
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

  /**
   * The single source of voting eligibility. It is derived on each call, so it cannot disagree with the member list.
   */
  get status(): VoterStatus {
    const { node } = this;
    if (node.state.clusterId === undefined) return node.options.join ? "joining" : "bootstrapping";
    if (this.rollbackDetector.isAsking || this.copies.isWaiting || node.isOutvoted) return "recovering";
    if (this.isMember) return "voting";
    return this.wasMember ? "retired" : "joining";
  }

  /**
   * Whether this node may promise, accept, propose and answer reads in the current instance, unless a lease forbids it.
   */
  get hasVote(): boolean {
    return this.status === "voting";
  }

  /** Whether the member list contains this storage ID. */
  get isMember(): boolean {
    return this.node.state.members.seatOf(this.node.name) === this.own.storageId;
  }

  /** Switches to a new storage ID, which needs admission, because the old one has lost promises or votes. */
  renew(): void {
    const { env, leaseGuard, out } = this.node;
    this.own.storageId = randomId(env);
    this.own.wasMember = false;
    this.heartbeats.renew();
    leaseGuard.begin(this.storageId, env.now(), Math.max(leaseGuard.windowMs, leaseGuard.savedWindowMs));
    out.setTimer("lease", leaseGuard.waitMs(env.now()) + 1);
    this.review();
  }

  /** Ends the backoff of `join`. Admission takes a repeated request, and the pause has grown during a transfer. */
  resetBackoff(): void {
    this.#pauseMs = this.node.settings.joinIntervalMs;
  }

  /** Confirms membership, retires or requests a seat, depending on the member list. Also called by the `join` timer. */
  review(): void {
    this.copies.review();
    if (this.isMember) return this.#confirmMembership();
    const { out, settings: { joinIntervalMs, syncIntervalMs } } = this.node;
    if (this.wasMember) {
      this.#retire();
      return out.setTimer("join", joinIntervalMs);
    }
    this.heartbeats.greet();
    this.#sendJoin();
    out.setTimer("join", this.#pauseMs);
    this.#pauseMs = Math.min(2 * this.#pauseMs, syncIntervalMs);
  }

  /**
   * Polls the members, and emits `retired` once a majority is past the change that dropped this node. Until then they
   * may need its snapshot.
   */
  #retire(): void {
    const { node: { name, out, state: { members } }, own: { address } } = this;
    if (this.#retirementPoll !== null) this.polls.end(this.#retirementPoll);
    const changedAt = members.changedAt(name);
    const poll: Poll = this.polls.begin(() => {
      const isPast = (peer: string) => {
        const position = poll.answers.get(peer);
        return position !== undefined && position.instanceNumber > changedAt && members.isVoter(peer, position.voter);
      };
      if (this.#hasRetired || !members.hasQuorum(isPast)) return;
      this.#hasRetired = true;
      const member = members.find(name);
      const isOldCopy = member?.address === address;
      const text = member === undefined
        ? `node ${name} was removed from the cluster by instance ${changedAt}`
        : isOldCopy
        ? `the state file of node ${name} is an older copy: another one has had its place since instance ${changedAt}`
        : `node ${name} runs at ${member.address} since instance ${changedAt}: disable this service`;
      out.put({ kind: "retired", text, isReplaced: member !== undefined, isOldCopy });
    });
    this.#retirementPoll = poll;
  }

  /** Returns the reasons why this node cannot vote. */
  get troubles(): Diagnostic[] {
    const { isOutvoted, replication: { transfer } } = this.node;
    const foreign = [this.copies, this.bootstrap, this.identity, transfer].flatMap(({ troubles }) => troubles);
    if (this.hasVote || transfer.stage !== null || this.copies.isWaiting || isOutvoted) return foreign;
    return [this.#whyNoVote(), ...foreign];
  }

  #whyNoVote(): Diagnostic {
    const { name, peers, state: { clusterId, members } } = this.node;
    if (clusterId === undefined) return this.bootstrap.whyWaiting;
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
    const silent = peers.filter((peer) => this.heartbeats.of(peer) === null);
    const missing = silent.length === 0 ? "" : `; no answer from ${silent.join(", ")}`;
    return diagnostic("waiting", name, `node ${name} has no vote yet and waits to be admitted${missing}`);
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
    const known = new Set([...members.names, ...founders.keys()]);
    return [...known].filter((other) => other !== name);
  }

  #sendJoin(): void {
    invariant(this.status !== "retired", "a retired storage ID never asks for a seat");
    const { storageId, address, node: { out, instanceNumber, state: { clusterId, members }, name } } = this;
    // An empty node asks only for a snapshot, which shows it the seat that it wants.
    const instead = clusterId !== undefined && this.#mayRequestSeat ? members.seatOf(name) : null;
    const position = clusterId !== undefined && { instanceNumber };
    for (const to of this.#joinRecipients) {
      out.send(to, { type: "join", memory: storageId, address, instead, ...position });
    }
  }

  /** Records the membership, and proposes an address update if this node has moved. */
  #confirmMembership(): void {
    const { node, node: { name }, address, storageId } = this;
    this.own.wasMember = true;
    const change = { kind: "admit", name, address, memory: storageId, instead: storageId } as const;
    if (this.copies.isWaiting || !node.state.members.allows(change)) return;
    node.replication.proposals.addChange(change);
    node.offerSoon();
  }
}
