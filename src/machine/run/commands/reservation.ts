import type { Entry } from "../../../store/entry.ts";
import { type Invocation, isInvocation, type SingleCall } from "../../../store/operations.ts";
import { MAX_COMMAND_WAIT_MS } from "../../../store/limits.ts";
import { setBounded } from "../../../common/bounded_map.ts";
import { nameHashOf } from "../call_names.ts";
import { sendToPeers, SLOW_MS } from "../time_limit.ts";
import { callOf } from "../call.ts";
import type { MachineNode } from "../runtime_node.ts";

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
 * Before this instance, a cluster without a master makes no reservations for clients' commands. A reservation takes an
 * instance of its own, and a new user should see one instance per command.
 */
const FIRST_INSTANCES = 20;
/** How long peers wait beyond the time limit, for the reserving node to run its command and to share the output. */
const GRACE_MS = 500;
/** How long a node may take to begin its reserved command, on top of a few retransmission timeouts. */
const START_TIMEOUT_MS = 200;
/** How often a node that holds commands back asks whether it has missed the end of the reservation. */
const CHECK_INTERVAL_MS = 200;
/** After a slow reserved call, timers and further calls of the same command pause for this share of its time. */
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

  constructor(private readonly node: MachineNode) {}

  /** Whether this node has reserved the machine. */
  get isOwn(): boolean {
    return this.#isOwn;
  }

  /** Returns whether a command or timer may run only under a reservation. */
  isNeededFor(call: SingleCall): boolean {
    const { instanceNumber, peers, state: { program } } = this.node;
    if (this.#isLeaving || peers.length === 0) return false;
    if (call.kind === "command" && program.timeLimitMs <= MAX_UNRESERVED_LIMIT_MS) return false;
    if (this.isQuick(call)) return false;
    // Every node has the timer's row, so without a reservation a peer would run the same timer too.
    if (call.kind !== "command") return true;
    // A master reserves from the first instance on. If it loses its lease during a slow command, its successor would
    // run the client's retry, even in an otherwise idle cluster, and would lose the lease in the same way.
    return instanceNumber >= FIRST_INSTANCES || this.node.leaseStatus().mode === "master";
  }

  /** Returns whether the latest calls with this name have been quick at this node. */
  isQuick(call: SingleCall): boolean {
    return this.#quickCallsOf(nameHashOf(callOf(call))) >= (this.node.sizes.quickCalls ?? QUICK_CALLS);
  }

  /** Records a call that this node has run. */
  ran(call: SingleCall, tookMs: number): void {
    const name = nameHashOf(callOf(call));
    if (this.#isOwn) this.#ownMs = tookMs;
    // A timer counts as slow as soon as a peer could take over. Without a reservation, that peer would start the same
    // timer at once, before any client has reached the peer.
    const isSlow = tookMs >= (call.kind === "command" ? QUICK_MS : SLOW_MS);
    const count = isSlow ? 0 : this.#quickCallsOf(name) + 1;
    if (count <= QUICK_CALLS) setBounded(this.#quickCalls, name, count, MAX_NAMES);
  }

  /** Under a low time limit, a name counts as quick until it has been slow. */
  #quickCallsOf(name: number): number {
    return this.#quickCalls.get(name) ??
      (this.node.state.program.timeLimitMs <= MAX_UNRESERVED_LIMIT_MS ? QUICK_CALLS : 0);
  }

  /** Call this after each entry. A reservation lasts until the next entry with a command. */
  applied({ operations, reservedBy }: Entry): void {
    const { env, name, out, state: { program }, replication: { proposals } } = this.node;
    const last = operations?.findLast((operation) => operation.kind === "commit");
    if (reservedBy === undefined && last === undefined) return;
    this.end();
    this.#isOwn = reservedBy === name;
    const tookMs = Math.max(env.now() - this.#sinceMs, this.#ownMs);
    this.#ownMs = 0;
    this.#sinceMs = reservedBy === undefined ? Infinity : env.now();
    if (reservedBy === undefined) return this.#pauseAfter(last!.call, tookMs);
    if (this.#isOwn) return out.setTimer("reservation", START_TIMEOUT_MS + 4 * this.node.resendMs);
    proposals.holds = isInvocation;
    // The peer may crash, so clients must not wait for much longer than they do by default.
    out.setTimer("reservation", Math.min(program.timeLimitMs, MAX_COMMAND_WAIT_MS) + GRACE_MS);
    out.setTimer("reservation check", CHECK_INTERVAL_MS);
  }

  /**
   * After a slow command, briefly holds back all timers, and further calls of that command with the same token. The
   * commands that have waited at other nodes would otherwise always lose the race against the next reservation.
   */
  #pauseAfter(last: Invocation, tookMs: number): void {
    if (tookMs < SLOW_MS || tookMs < SLOW_MS + this.node.resendMs) return;
    const name = nameHashOf(callOf(last));
    this.node.replication.proposals.holds = (next) =>
      isInvocation(next) && callOf(next).token === callOf(last).token && nameHashOf(callOf(next)) === name;
    this.node.out.setTimer("reservation", PAUSE_SHARE * Math.min(tookMs, MAX_COMMAND_WAIT_MS));
  }

  /**
   * Sends this node's position to the peers while it holds commands back. It proposes nothing meanwhile, so no reply
   * would otherwise tell it that it has missed the entry that ends the reservation.
   */
  check(): void {
    const { instanceNumber, out, peers, replication: { proposals } } = this.node;
    if (proposals.holds !== isInvocation) return;
    if (proposals.size > 0) { for (const peer of peers) out.send(peer, { type: "sync", instanceNumber }); }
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
   * Call this when the timer `reservation` expires, and after a snapshot. If the reservation is this node's own, the
   * peers are told to stop waiting: its command may no longer be pending here, as when it has gone to another leader.
   */
  expire(): void {
    const { instanceNumber, state: { now } } = this.node;
    const run = { instanceNumber, now, operations: [] };
    if (this.#isOwn) sendToPeers(this.node, { type: "slow_run", instanceNumber, run });
    this.#isOwn = false;
    this.#sinceMs = Infinity;
    this.end();
  }

  /** Stops holding commands back. Call this when a peer reports a run. */
  end(): void {
    if (this.node.replication.proposals.holds === null) return;
    this.node.replication.proposals.holds = null;
    this.node.offerSoon();
  }
}
