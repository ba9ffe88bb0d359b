import type { Entry, Update } from "../../state/entry.ts";
import { DEFAULT_TIME_LIMIT_MS } from "../../state/limits.ts";
import { setBounded } from "../../replica/bounded_map.ts";
import type { Context } from "../../replica/context.ts";
import { HOLDS } from "../../replica/pending_updates.ts";
import { nameHashOf } from "./call_names.ts";
import { SLOW_MS, tellPeers } from "./time_limit.ts";
import { positionSync, runSync } from "../../protocol/sync.ts";
import { callOf } from "../../state/calls.ts";

/**
 * With a time limit up to this, no reservation is needed: a command can run twice, with an election between, before its
 * client gives up.
 */
const MAX_UNRESERVED_LIMIT_MS = 1000;
/** A command needs no reservation after this many quick calls in a row. */
const QUICK_CALLS = 10;
/** A call is quick if it takes less than this. */
const QUICK_MS = 500;
/**
 * Before this instance, a cluster without a master makes no reservations, so that a newcomer sees one instance per
 * command.
 */
const FIRST_INSTANCES = 20;
/** Covers the time to run the command and to share its output, beyond the limit. */
const GRACE_MS = 500;
/** How long a node may take to begin its reserved command, on top of a few retransmission timeouts. */
const START_TIMEOUT_MS = 200;
/** How often a node that holds commands back asks whether it has missed the end of the reservation. */
const CHECK_INTERVAL_MS = 200;
/** After a slow reserved call, its successors pause for this share of its time. */
const PAUSE_SHARE = 1 / 20;
const MAX_NAMES = 1000;

/**
 * Keeps the peers from changing the machine's state while this node runs a command that may be slow.
 *
 * Peers cannot tell a busy proposer from a crashed one, so they take over. Their commands would make its output stale,
 * and the client would wait for a second run. So the entry before such a command reserves the machine, and the peers
 * hold their commands back. Other writes go on. Reserving it for every command would turn each crash of a proposer into
 * a long outage.
 *
 * @internal
 */
export class Reservation {
  /** The number of quick calls in a row, by the hash of the command's name. */
  readonly #quickCalls = new Map<number, number>();
  #isOwn = false;
  #isLeaving = false;
  /** When the current reservation was chosen. */
  #sinceMs = Infinity;
  /** How long this node's reserved call took. Its reservation may expire before that call is chosen. */
  #ownMs = 0;

  constructor(private readonly node: Context, private readonly isCommand: (update: Update) => boolean) {}

  /** Whether this node has reserved the machine. */
  get isOwn(): boolean {
    return this.#isOwn;
  }

  /** Returns whether a command or timer may run only under a reservation. */
  isNeededFor(update: Update): boolean {
    const { instanceNumber, peers, state: { rules, runner } } = this.node;
    if (this.#isLeaving || peers.length === 0 || !rules.carriesOutputs) return false;
    if (update.timer === undefined && runner.policyOf()!.timeLimitMs <= MAX_UNRESERVED_LIMIT_MS) return false;
    if (this.#quickCallsOf(nameHashOf(callOf(update))) >= QUICK_CALLS) return false;
    // Every node has the timer, and would run it too.
    if (update.timer !== undefined) return true;
    // Even in an idle cluster, a master's successor would run the client's retry, and so lose its own lease.
    return instanceNumber >= FIRST_INSTANCES || this.node.leaseStatus().mode === "master";
  }

  /** Records a call that this node has run. */
  ran(update: Update, tookMs: number): void {
    const name = nameHashOf(callOf(update));
    if (this.#isOwn) this.#ownMs = tookMs;
    // Whoever takes over from this node would start the same timer at once, before any client has found it.
    const isSlow = tookMs >= (update.timer === undefined ? QUICK_MS : SLOW_MS);
    const count = isSlow ? 0 : this.#quickCallsOf(name) + 1;
    if (count <= QUICK_CALLS) setBounded(this.#quickCalls, name, count, MAX_NAMES);
  }

  /** Under a low time limit, a name counts as quick until it has been slow. */
  #quickCallsOf(name: number): number {
    return this.#quickCalls.get(name) ??
      (this.node.state.runner.policyOf()!.timeLimitMs <= MAX_UNRESERVED_LIMIT_MS ? QUICK_CALLS : 0);
  }

  /** Call this after each entry. A reservation lasts until the next entry with a command. */
  applied({ updates, outputs, reservedBy }: Entry): void {
    const { env, name, out, proposals, state: { runner } } = this.node;
    if (reservedBy === undefined && !outputs?.some((output) => output !== null)) return;
    this.end();
    this.#isOwn = reservedBy === name;
    const tookMs = Math.max(env.now() - this.#sinceMs, this.#ownMs);
    this.#ownMs = 0;
    this.#sinceMs = reservedBy === undefined ? Infinity : env.now();
    if (reservedBy === undefined) return this.#pauseAfter(updates!.at(-1)!, tookMs);
    if (this.#isOwn) return out.setTimer("reservation", START_TIMEOUT_MS + 4 * this.node.resendMs);
    proposals[HOLDS] = this.isCommand;
    // The peer may crash, so clients must not wait for much longer than they do by default.
    out.setTimer("reservation", Math.min(runner.policyOf()?.timeLimitMs ?? 0, DEFAULT_TIME_LIMIT_MS) + GRACE_MS);
    out.setTimer("reservation check", CHECK_INTERVAL_MS);
  }

  /**
   * Holds back the timers and the token's further calls of a slow command. The commands that have waited at other nodes
   * would otherwise lose the race against its next reservation, every time.
   */
  #pauseAfter(last: Update, tookMs: number): void {
    if (tookMs < SLOW_MS || tookMs < SLOW_MS + this.node.resendMs) return;
    const name = nameHashOf(callOf(last));
    this.node.proposals[HOLDS] = (next) =>
      this.isCommand(next) && next.token === last.token && nameHashOf(callOf(next)) === name;
    this.node.out.setTimer("reservation", PAUSE_SHARE * Math.min(tookMs, DEFAULT_TIME_LIMIT_MS));
  }

  /**
   * A node that holds its commands back proposes nothing, so no reply would tell it that it has missed the next entry.
   */
  check(): void {
    const { instanceNumber, out, peers, proposals } = this.node;
    if (proposals[HOLDS] !== this.isCommand) return;
    if (proposals.size > 0) { for (const peer of peers) out.send(peer, positionSync(instanceNumber)); }
    out.setTimer("reservation check", CHECK_INTERVAL_MS);
  }

  /**
   * Makes no further reservations. Returns whether the peers would be left waiting for one if this node stopped now.
   */
  leave(): boolean {
    this.#isLeaving = true;
    return this.#isOwn || this.node.paxos.proposer.accept?.value.reservedBy === this.node.name;
  }

  /**
   * Call this when the timer expires, and after a snapshot. This node may have lost its command meanwhile, as to
   * another leader.
   */
  expire(): void {
    const { instanceNumber, state: { now } } = this.node;
    if (this.#isOwn) tellPeers(this.node, runSync(instanceNumber, { instanceNumber, now, updates: [], outputs: [] }));
    this.#isOwn = false;
    this.#sinceMs = Infinity;
    this.end();
  }

  /** Call this when a peer reports a run. */
  end(): void {
    if (this.node.proposals[HOLDS] === null) return;
    this.node.proposals[HOLDS] = null;
    this.node.offerSoon();
  }
}
