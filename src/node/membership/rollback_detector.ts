// An old copy of a state file is intact and has the right storage ID, so only the peers can tell that it lacks votes.
//
// Each node records its peers' progress. A restarted node does not vote until all peers, or after a timeout a majority,
// have reported what they recorded. If a report is ahead of the file, the node takes a new storage ID and must be
// readmitted, as after a disk loss.
//
// States:
// - Asking (`#progressAtStart` is set): from `restore` until enough peers have answered, or one reports a rollback.
// - Done: a node without a state file starts here. Heartbeats are still compared, now with the current progress.
//
// Invariants (M10 in safety.md):
// - While asking, reports are compared with the progress from when the asking began, because catching up would hide a
//   loss.
// - An answer counts only if it comes from the storage ID in the peer's seat, and echoes this start's `check`.
// - A peer's record must never be ahead of what that peer has saved, or an ordinary restart would look like a rollback.
import { compareProposalIds, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { ChainMessage, Hello, PeerProgress, Place, Progress } from "../../protocol/messages.ts";
import type { Context } from "../context.ts";
import type { StorageIdentity } from "./storage_id.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { CopyDetector } from "./copy_detector.ts";

/**
 * Detects a restart from an outdated copy of the state file, which has lost promises and votes.
 *
 * @internal
 */
export class RollbackDetector {
  #peers = new Map<string, PeerProgress>();
  /** The progress in the state file at startup; `null` once the check has ended. */
  #progressAtStart: Progress | null = null;
  #beganAtMs = 0;
  /** When to ask again, in milliseconds after the start. */
  #askFromMs = 0;
  /** The storage ID with which each peer has answered; `null` if the answer was ignored. */
  #answeredBy = new Map<string, string | null>();

  /** Inactive unless the node has the `recalls` option. */
  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
    private readonly copies: CopyDetector,
  ) {}

  /** Whether the rollback check is running. The node does not vote meanwhile. */
  get isAsking(): boolean {
    return this.#progressAtStart !== null;
  }

  /** Returns what must survive a crash. */
  save(): readonly PeerProgress[] {
    return [...this.#peers.values()];
  }

  /** Restores what `save` returned, and arms the check. */
  restore(peers: readonly PeerProgress[]): void {
    this.#peers = new Map(peers.map((peer) => [peer.name, peer]));
    if (this.#isEnabled) this.#progressAtStart = this.#progress;
  }

  /** Starts the check. Non-members run it too, because the restored file may predate their admission. */
  start(): void {
    this.#beganAtMs = this.node.env.now();
    this.review();
  }

  /** Queries the peers that have not replied, or ends the check. Called by the `recall` timer. */
  review(): void {
    if (this.#progressAtStart === null) return;
    const { node, node: { env, settings: { foundingMs, joinIntervalMs, syncIntervalMs } } } = this;
    const silent = this.#silent;
    const waitedMs = env.now() - this.#beganAtMs;
    if (silent.length === 0 || (waitedMs >= foundingMs && this.isMajorityWithout(silent))) {
      this.#progressAtStart = null;
      return node.offerSoon();
    }
    if (waitedMs >= this.#askFromMs) {
      this.#askFromMs = waitedMs + Math.min(waitedMs + joinIntervalMs, syncIntervalMs);
      for (const name of silent) {
        this.#answeredBy.delete(name);
        this.heartbeats.ask(name);
      }
    }
    const deadlineMs = waitedMs < foundingMs ? foundingMs : Infinity;
    node.out.setTimer("recall", Math.min(this.#askFromMs, deadlineMs) - waitedMs + 1);
  }

  get #silent(): string[] {
    return this.node.peers.filter((name) => !this.#hasAnswered(name));
  }

  protected isMajorityWithout(missing: readonly string[]): boolean {
    return this.node.peers.length - missing.length + 1 >= this.node.state.members.quorumSize;
  }

  /** A peer that has lost its disk remembers nothing, so its answer does not count. */
  #hasAnswered(name: string): boolean {
    return this.node.state.members.isVoter(name, this.#answeredBy.get(name) ?? null);
  }

  /** Records a promise or a vote as the peer's progress, unless it predates the admission of its storage ID. */
  heardVote(from: string, { type, instanceNumber, proposalId }: ChainMessage): void {
    if (type !== "promise" && type !== "accepted") return;
    this.#heardProgress(from, instanceNumber, proposalId, type === "accepted" ? proposalId : null);
  }

  /**
   * Records the progress of a proposer, which sends no votes. It reports a decision before saving it, which proves only
   * that instance.
   */
  heardDecision(from: string, { type, instanceNumber }: Place & { type: string }, decidedId: ProposalId): void {
    if (decidedId.node !== from || type === "prepare") return;
    this.#heardProgress(from, instanceNumber - 1, decidedId, null);
  }

  #heardProgress(from: string, instanceNumber: number, promisedId: ProposalId, acceptedId: ProposalId | null): void {
    const { name, options, state: { members }, instanceNumber: current } = this.node;
    const member = options.recalls && from !== name ? members.find(from) : undefined;
    if (!member?.memory || instanceNumber <= member.since || instanceNumber > current) return;
    const progress = { instanceNumber, promisedId, acceptedId };
    this.#remember({ name: from, memory: member.memory, progress });
  }

  /** Returns whether the check still awaits this peer's reply. */
  asks(name: string): boolean {
    return this.isAsking && !this.#answeredBy.has(name);
  }

  /** Returns the heartbeat fields with this node's progress and the progress recorded for the recipient. */
  heartbeatFields(
    name: string,
    storageId: string | undefined,
  ): Pick<Hello, "progress" | "recalls" | "check" | "answersCheck"> {
    if (!this.#isEnabled) return {};
    const known = this.#peers.get(name);
    const answersCheck = this.heartbeats.of(name)?.check;
    return {
      ...(this.isAsking && { check: this.#beganAtMs }),
      ...(answersCheck !== undefined && { answersCheck }),
      ...(this.node.hasVote && { progress: this.#progress }),
      ...(storageId !== undefined &&
        { recalls: { memory: storageId, progress: known?.memory === storageId ? known.progress : null } }),
    };
  }

  /** Records the progress in a heartbeat, and compares the sender's record of this node with the local state. */
  heartbeatReceived(from: string, hello: Hello): void {
    const { memory, progress, recalls } = hello;
    if (!this.#isEnabled) return;
    if (progress !== undefined) this.#remember({ name: from, memory, progress });
    if (recalls?.memory !== this.own.storageId) return;
    // A copy is soon outdated. It must not apply for a new storage ID, which would evict the original.
    if (this.copies.isHeld) return void this.#answeredBy.set(from, null);
    const mine = this.#progressAtStart ?? this.#progress;
    if (recalls.progress !== null && isBehind(mine, recalls.progress)) {
      return this.#handleRollback(from, mine, recalls.progress);
    }
    if (!this.isFresh(hello)) return;
    this.#answeredBy.set(from, memory);
    this.review();
  }

  /**
   * Returns whether the heartbeat was sent after this start. A delayed one may predate the votes that the file has
   * lost.
   */
  protected isFresh({ answersCheck }: Hello): boolean {
    return answersCheck === this.#beganAtMs;
  }

  get #isEnabled(): boolean {
    return this.node.options.recalls === true;
  }

  get #progress(): Progress {
    const { instanceNumber, paxos: { acceptor: { promisedId, acceptedId } } } = this.node;
    return { instanceNumber, promisedId, acceptedId };
  }

  #remember(peer: PeerProgress): void {
    const known = this.#peers.get(peer.name);
    if (known?.memory !== peer.memory || isBehind(known.progress, peer.progress)) this.#peers.set(peer.name, peer);
  }

  #handleRollback(from: string, mine: Progress, recalled: Progress): void {
    const { node, node: { name } } = this;
    const text = `node ${name} has started from an older copy of its state file: it ends at instance ` +
      `${mine.instanceNumber}, and node ${from} remembers node ${name} at instance ${recalled.instanceNumber}. ` +
      "The others have to admit it anew";
    node.out.put({ kind: "trouble", text });
    this.#progressAtStart = null;
    node.membership.renewStorageId();
  }
}

/** Returns whether `state` lacks an instance, promise or vote that `other` has. */
export function isBehind(state: Progress, other: Progress): boolean {
  if (state.instanceNumber < other.instanceNumber) return true;
  if (compareProposalIds(state.promisedId, other.promisedId) < 0) return true;
  return state.instanceNumber === other.instanceNumber && compareProposalIds(state.acceptedId, other.acceptedId) < 0;
}
