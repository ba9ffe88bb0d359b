import type { Entry, Update } from "../../state/entry.ts";
import { DEFAULT_TIME_LIMIT_MS } from "../../state/limits.ts";
import { setBounded } from "../bounded_map.ts";
import type { Context } from "../context.ts";
import { fnv1a } from "../peers/checksum.ts";
import { HOLDS } from "../pending_updates.ts";
import { tellPeers } from "./time_limit.ts";
import { positionSync, runSync } from "../../protocol/sync.ts";

export const RESERVATION_ENDS = "reservation";
export const RESERVATION_CHECK = "reservation check";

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

  constructor(private readonly node: Context, private readonly isCommand: (update: Update) => boolean) {}

  /** Returns whether this node must reserve the machine before it runs a command. No client waits for a timer. */
  isNeededFor(update: Update): boolean {
    const { instanceNumber, peers, state: { rules, runner } } = this.node;
    if (this.#isOwn || this.#isLeaving || update.timer !== undefined) return false;
    if (peers.length === 0 || !rules.carriesOutputs) return false;
    if (runner.policyOf()!.timeLimitMs <= MAX_UNRESERVED_LIMIT_MS) return false;
    if ((this.#quickCalls.get(nameHashOf(update)) ?? 0) >= QUICK_CALLS) return false;
    // Even in an idle cluster, a master's successor would run the client's retry, and so lose its own lease.
    return instanceNumber >= FIRST_INSTANCES || this.node.leaseStatus().mode === "master";
  }

  /** Records a call that this node has run. */
  ran(update: Update, tookMs: number): void {
    const name = nameHashOf(update);
    const count = tookMs >= QUICK_MS ? 0 : (this.#quickCalls.get(name) ?? 0) + 1;
    if (count <= QUICK_CALLS) setBounded(this.#quickCalls, name, count, MAX_NAMES);
  }

  /** Call this after each entry. A reservation lasts until the next entry with a command. */
  applied({ outputs, reservedBy }: Entry): void {
    const { name, out, proposals, state: { runner } } = this.node;
    if (reservedBy === undefined && !outputs?.some((output) => output !== null)) return;
    this.end();
    this.#isOwn = reservedBy === name;
    if (reservedBy === undefined) return;
    if (this.#isOwn) return out.setTimer(RESERVATION_ENDS, START_TIMEOUT_MS + 4 * this.node.resendMs);
    proposals[HOLDS] = this.isCommand;
    // The peer may crash, so clients must not wait for much longer than they do by default.
    out.setTimer(RESERVATION_ENDS, Math.min(runner.policyOf()?.timeLimitMs ?? 0, DEFAULT_TIME_LIMIT_MS) + GRACE_MS);
    out.setTimer(RESERVATION_CHECK, CHECK_INTERVAL_MS);
  }

  /**
   * A node that holds its commands back proposes nothing, so no reply would tell it that it has missed the next entry.
   */
  check(): void {
    const { instanceNumber, out, peers, proposals } = this.node;
    if (proposals[HOLDS] !== this.isCommand) return;
    if (proposals.size > 0) { for (const peer of peers) out.send(peer, positionSync(instanceNumber)); }
    out.setTimer(RESERVATION_CHECK, CHECK_INTERVAL_MS);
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
    this.end();
  }

  /** Call this when a peer reports a run. */
  end(): void {
    if (this.node.proposals[HOLDS] === null) return;
    this.node.proposals[HOLDS] = null;
    this.node.offerSoon();
  }
}

/**
 * Hashes the command's name without parsing the call, which would be slow. A collision only affects whether a
 * reservation is made, or whether a call is a suspect after a crash.
 */
export function nameHashOf({ value }: Pick<Update, "value">): number {
  return fnv1a(/^[\s["]{0,9}[^",]{0,100}/.exec(value ?? "")![0]);
}
