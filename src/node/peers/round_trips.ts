import type { Hello } from "../messages.ts";
import type { NodeView } from "../node_view.ts";

/** The shortest of so many measurements counts. The others may have waited for a busy machine. */
const SAMPLES = 3;
/** The longest round trip of a network, in milliseconds. After a longer one, something has stood still. */
const MAX_ROUND_TRIP_MS = 800;
/** An answer is late after so many round trips. The peer also has to save. */
const LATE = 1.25;
/** How long the time of a majority's answers counts, in milliseconds. */
const ANSWERED_MS = 5000;

interface Peer {
  /** The last stamp of the peer, less the time of this node at its arrival. */
  readonly offsetMs: number;
  readonly samplesMs: readonly number[];
}

/**
 * Measures the round trip to each peer, without messages of its own. Each `hello` has a stamp of its sender's clock. The peer returns the
 * stamp in its next `hello`, and adds how long it has kept it. So even a node that never proposes knows how long an election will take.
 * Only timers depend on the result, and safety does not.
 *
 * Source: RFC 3550, section 6.4.1.
 */
export class RoundTrips {
  #peers = new Map<string, Peer>();
  #stampedMs = 0;
  #answered = { tookMs: Infinity, atMs: -Infinity };

  /** `node` is the node that measures. */
  constructor(readonly node: NodeView) {}

  /** The round trip to the nearest majority, in milliseconds; 0 if it is unknown, or shorter than the least pause in the settings. */
  get quorumMs(): number {
    const { env, settings: { backoffMinMs } } = this.node;
    if (this.#stampedMs < backoffMinMs) return 0;
    const { tookMs, atMs } = this.#answered;
    const quorumMs = Math.min(this.#stampedMs, env.now() - atMs < ANSWERED_MS ? tookMs : Infinity);
    return quorumMs < backoffMinMs ? 0 : quorumMs;
  }

  /** Call this when a majority has answered a message that first left at this time. Stamps take seconds to show that a jam is over. */
  quorumAnswered(askedAtMs: number): void {
    const atMs = this.node.env.now();
    this.#answered = { tookMs: atMs - askedAtMs, atMs };
  }

  /** How long to wait for an answer before a message is sent again, in milliseconds. */
  get resendMs(): number {
    return Math.max(LATE * this.quorumMs, this.node.settings.retransmitMinMs);
  }

  /** Returns the pause that follows this one while there is no answer, in milliseconds. */
  nextPauseMs(pauseMs: number): number {
    return Math.max(Math.min(2 * pauseMs, this.node.settings.retransmitMaxMs), this.resendMs);
  }

  /** Returns the stamps for a `hello` to this peer. */
  stampsFor(name: string): Pick<Hello, "stampMs" | "echoMs"> {
    const nowMs = this.node.env.now();
    const peer = this.#peers.get(name);
    return { stampMs: Math.round(nowMs), ...(peer && { echoMs: Math.round(nowMs + peer.offsetMs) }) };
  }

  /** Reads the stamps of a `hello`. Returns whether the peer has just turned out to be far. It needs an echo to learn that too. */
  hear(from: string, { stampMs, echoMs }: Hello): boolean {
    const { env, peers, settings: { retransmitMinMs } } = this.node;
    if (stampMs === undefined || !peers.includes(from)) return false;
    const nowMs = env.now();
    // A peer without an echo has started anew, perhaps in another place.
    const before = this.#peers.get(from)?.samplesMs ?? [];
    const samplesMs = echoMs === undefined ? [] : [...before, nowMs - echoMs].slice(-SAMPLES);
    this.#peers.set(from, { offsetMs: stampMs - nowMs, samplesMs });
    this.keep((name) => peers.includes(name));
    return samplesMs.length === 1 && LATE * samplesMs[0]! > retransmitMinMs;
  }

  /** Forgets all other peers. */
  keep(counts: (name: string) => boolean): void {
    for (const name of this.#peers.keys()) if (!counts(name)) this.#peers.delete(name);
    const timesMs = [...this.#peers.values()].map(({ samplesMs }) => Math.min(...samplesMs));
    const nearestMs = timesMs.filter((ms) => ms <= MAX_ROUND_TRIP_MS).sort((a, b) => a - b);
    // This node is part of the majority.
    this.#stampedMs = nearestMs[this.node.state.members.quorumSize - 2] ?? 0;
  }
}
