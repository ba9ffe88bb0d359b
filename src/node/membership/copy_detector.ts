import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { Hello } from "../../protocol/messages.ts";
import type { NodeState } from "../node_state.ts";
import type { Context } from "../context.ts";
import type { StorageIdentity } from "./storage_id.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { Draft } from "../../common/draft.ts";

/**
 * How long a process counts as running after its last heartbeat, in units of `syncIntervalMs`. Heartbeats are more
 * frequent.
 */
const RUNNING_INTERVALS = 4;

/** What was heard from the processes that use a member's storage ID. */
interface Sightings {
  readonly memory: string;
  /** The highest start number at the listed address. */
  start: number;
  /** The last heartbeat from the listed address, and the last from another. */
  listedAtMs: number;
  awayAtMs: number;
  /** The other address, and when heartbeats from both last alternated. */
  copy: { readonly address: string; readonly atMs: number } | null;
}

/**
 * Keeps a copy of a state file from voting beside the original.
 *
 * A storage ID votes only at the address in the member list, so every instance has one voter per seat. A node at
 * another address waits until a quorum of its peers no longer receives messages from the original, and then asks them
 * to record the move. It votes without that record only if so many members are away that the others cannot form a
 * quorum.
 *
 * Copies with the same address are told apart by a start number: a process that learns of a later start of its file
 * gives up the storage ID.
 */
export class CopyDetector {
  #start = 0;
  /** Whether this process has yet to take its start number. */
  #needsStart = false;
  /** The move that this node may vote for itself. */
  #ownMove: NodeState["move"];
  /** Until when the original may still show up; `null` while this node is at its listed address. */
  #graceUntilMs: number | null = null;
  #originalUntilMs = -Infinity;
  /** When each peer last reported that the original is silent. */
  readonly #missedAtMs = new Map<string, number>();
  readonly #sightings = new Map<string, Sightings>();

  /** Inactive until the cluster has an ID. */
  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
  ) {}

  saveTo(saved: Draft<NodeState>): void {
    if (this.#start > 0) saved.start = this.#start;
    if (this.#ownMove !== undefined) saved.move = this.#ownMove;
  }

  restore({ start = 0, move }: NodeState): void {
    this.#start = start;
    this.#ownMove = move;
  }

  start(): void {
    this.#needsStart = this.#isEnabled && this.node.options.recalls === true;
    this.#takeStartNumber();
  }

  /**
   * The random fraction orders two starts from the same file. Saving the number would convert a file of the previous
   * release, so such a node takes it when the cluster has chosen the upgrade, and it can no longer go back anyway.
   */
  #takeStartNumber(): void {
    if (!this.#needsStart || this.node.state.awaitsUpgrade) return;
    this.#needsStart = false;
    this.#start = Math.floor(this.#start) + 1 + this.node.env.random();
  }

  /** Whether this storage ID is listed at another address, and must not vote before that changes. */
  get isWaiting(): boolean {
    const from = this.#otherAddress;
    return from !== null && !(this.#ownMove?.from === from && this.#ownMove.to === this.own.address);
  }

  /**
   * Whether the original may still be running. Until that is ruled out, this node must not take the seat in any way.
   */
  get isHeld(): boolean {
    if (!this.isWaiting) return false;
    const { env, state: { members } } = this.node;
    const missesOriginal = (name: string) => env.now() - (this.#missedAtMs.get(name) ?? -Infinity) < this.#runningMs;
    return env.now() < this.#heldUntilMs || !(members.hasQuorum(missesOriginal) || this.#isQuorumAway);
  }

  get #heldUntilMs(): number {
    return Math.max(this.#graceUntilMs ?? Infinity, this.#originalUntilMs);
  }

  /** Begins or ends the wait. Call it when the member list or the protocol version may have changed. */
  review(): void {
    this.#takeStartNumber();
    const { env, out, peers, settings: { foundingMs } } = this.node;
    if (this.#otherAddress === null) {
      this.#ownMove = undefined;
      this.#graceUntilMs = null;
    } else if (this.#graceUntilMs === null) {
      const graceMs = peers.length === 0 ? 0 : foundingMs;
      this.#graceUntilMs = env.now() + graceMs;
      out.setTimer("move", graceMs + 1);
    }
  }

  /** Asks the peers about the original, and for the move. Called by the `move` timer. */
  askAgain(isCheckingRollback = false): void {
    if (this.#otherAddress === null) return;
    const { node: { env, out, peers, settings }, own: { storageId, address } } = this;
    for (const name of peers) {
      this.heartbeats.ask(name);
      if (!this.isHeld) out.send(name, { type: "join", memory: storageId, address, instead: storageId });
    }
    if (this.isWaiting && !this.isHeld && !isCheckingRollback && this.#isQuorumAway) {
      this.#ownMove = { from: this.#otherAddress, to: address };
      this.node.membership.review();
    }
    // The requests slow down, because the missing members may stay away for long.
    const pauseMs = Math.abs(this.#heldUntilMs - env.now()) + 1;
    out.setTimer("move", Math.min(Math.max(pauseMs, settings.joinIntervalMs), settings.syncIntervalMs));
  }

  /** Returns the heartbeat fields with this node's place, and with what it has heard under the recipient's name. */
  heartbeatFields(to: string): Pick<Hello, "address" | "awayIn" | "start" | "sighted"> {
    if (!this.#isEnabled) return {};
    const { node: { name, env, instanceNumber, state: { members } }, own: { storageId, address } } = this;
    const isAway = !members.isVoter(name, storageId) || this.#otherAddress !== null;
    const seen = this.#sightings.get(to);
    const runsForMs = seen === undefined ? 0 : Math.max(Math.ceil(seen.listedAtMs + this.#runningMs - env.now()), 0);
    return {
      address,
      ...(isAway ? { awayIn: instanceNumber } : { start: this.#start }),
      ...(seen && { sighted: { memory: seen.memory, start: seen.start, runsForMs } }),
    };
  }

  heartbeatReceived(from: string, hello: Hello): void {
    const { name, env, out, state: { members } } = this.node;
    if (members.isVoter(from, hello.memory)) this.#record(from, hello);
    if (!this.#isEnabled) return;
    const { sighted } = hello;
    const isOwn = sighted?.memory === this.own.storageId;
    if (this.isWaiting) {
      if (isOwn && sighted.runsForMs > 0) {
        this.#originalUntilMs = Math.max(this.#originalUntilMs, env.now() + sighted.runsForMs);
      } else if (members.find(from)) this.#missedAtMs.set(from, env.now());
    } else if (isOwn && sighted.start > this.#start) {
      const text = `node ${from} has heard another process start from the state file of node ${name}, or from a ` +
        "later copy of it. The others have to admit this one anew";
      out.put({ kind: "trouble", text });
      this.node.membership.renewStorageId();
    }
  }

  /** Reports why this node waits, and copies of its peers. */
  get troubles(): Diagnostic[] {
    const { node: { name, env, state: { members } }, own: { address } } = this;
    const duplicate = (about: string, at: string): Diagnostic => {
      const text = `a copy of the state file of node ${about} runs at ${at}, and has no vote while the original ` +
        `runs at ${members.find(about)?.address}`;
      return diagnostic("duplicate_node", about, text, `stop the copy at ${at}`);
    };
    const copies = [...this.#sightings].flatMap(([peer, { copy }]) =>
      copy !== null && env.now() - copy.atMs < this.#runningMs ? [duplicate(peer, copy.address)] : []
    );
    if (!this.isWaiting) return copies;
    // After an ordinary move, the last heartbeat from the old address also delays the node, but not for this long.
    const hasOriginal = this.#originalUntilMs > Math.max(env.now(), (this.#graceUntilMs ?? Infinity) + this.#runningMs);
    if (hasOriginal) return [duplicate(name, address), ...copies];
    const text = `node ${name} has moved from ${this.#otherAddress} to ${address}, and has no vote until a quorum of ` +
      "the other members records that";
    const next = "if it takes more than seconds, start them, or start this node at its old address";
    return [diagnostic("waiting", name, text, next), ...copies];
  }

  #record(from: string, { memory, awayIn, address = "", start = 0 }: Hello): void {
    const nowMs = this.node.env.now();
    let seen = this.#sightings.get(from);
    if (seen?.memory !== memory) {
      this.#sightings.set(from, seen = { memory, start, listedAtMs: -Infinity, awayAtMs: -Infinity, copy: null });
    }
    seen.start = Math.max(seen.start, start);
    if (awayIn === undefined) return void (seen.listedAtMs = nowMs);
    const alternates = seen.listedAtMs >= seen.awayAtMs && nowMs - seen.awayAtMs < this.#runningMs;
    if (alternates) seen.copy = { address, atMs: nowMs };
    seen.awayAtMs = nowMs;
  }

  /**
   * Without a quorum at the listed addresses, nobody can record the move, and nothing can be decided there while this
   * node votes.
   */
  get #isQuorumAway(): boolean {
    const { name: self, instanceNumber, state: { members } } = this.node;
    return !members.hasQuorum((name) => name !== self && this.heartbeats.of(name)?.awayIn !== instanceNumber);
  }

  /** The address at which this storage ID is listed, if that is not the node's own. */
  get #otherAddress(): string | null {
    const { node: { name, state: { members } }, own: { storageId, address } } = this;
    const member = members.find(name);
    return member?.memory === storageId && member.address !== address && this.#isEnabled ? member.address : null;
  }

  get #isEnabled(): boolean {
    return this.node.state.clusterId !== undefined;
  }

  get #runningMs(): number {
    return RUNNING_INTERVALS * this.node.settings.syncIntervalMs;
  }
}
