import type { Hello } from "../../protocol/messages.ts";
import type { Context } from "../context.ts";

/** The estimate is the minimum of this many samples, which filters out scheduling delays. */
const SAMPLES = 3;
/** Longer samples are attributed to a process pause and ignored. */
const MAX_ROUND_TRIP_MS = 800;
/** The retransmission timeout in round trips. The margin covers the peer's disk write. */
const TIMEOUT_FACTOR = 1.25;
/** How long a measured quorum response time stays valid. */
const RESPONSE_TIME_TTL_MS = 5000;

/** From this round trip on, the network limits the rate of commits more than disks and processors do. */
export const SLOW_LINK_MS = 20;

interface Peer {
  /** The peer's last timestamp minus the local time of its arrival. */
  readonly offsetMs: number;
  readonly samplesMs: readonly number[];
}

/**
 * Measures round-trip times from heartbeats. Each `hello` carries a timestamp, which the peer echoes after adding the
 * time it held it. So even a node that never proposes can estimate how long an election takes. Only timers depend on
 * the result, never safety.
 *
 * Source: RFC 3550, section 6.4.1.
 */
export class RoundTrips {
  #peers = new Map<string, Peer>();
  #heartbeatQuorumMs = 0;
  #answered = { tookMs: Infinity, atMs: -Infinity };

  readonly #congestedMs: () => number;

  /**
   * `node` is the node that measures. `congestedMs` returns the round trip behind large messages, which heartbeats show
   * too late.
   */
  constructor(readonly node: Context, congestedMs: () => number = () => 0) {
    this.#congestedMs = congestedMs;
  }

  /** The round trip to the nearest majority, in milliseconds; 0 if unknown or below `backoffMinMs`. */
  get quorumMs(): number {
    const { env, settings: { backoffMinMs } } = this.node;
    if (this.#heartbeatQuorumMs < backoffMinMs) return 0;
    const { tookMs, atMs } = this.#answered;
    const quorumMs = Math.min(this.#heartbeatQuorumMs, env.now() - atMs < RESPONSE_TIME_TTL_MS ? tookMs : Infinity);
    return quorumMs < backoffMinMs ? 0 : quorumMs;
  }

  /** Returns whether the peer sends heartbeats, and one round trip to it is no longer than two to a majority. */
  isNear(name: string): boolean {
    const samplesMs = this.#peers.get(name)?.samplesMs ?? [];
    return Math.min(...samplesMs) <= 2 * this.#heartbeatQuorumMs + this.node.settings.backoffMinMs;
  }

  /**
   * Records a quorum's reply to a message first sent at `askedAtMs`. Heartbeats alone take seconds to show that
   * congestion has ended.
   */
  quorumAnswered(askedAtMs: number): void {
    const atMs = this.node.env.now();
    this.#answered = { tookMs: atMs - askedAtMs, atMs };
  }

  /** How long to wait for an answer before a message is sent again, in milliseconds. */
  get resendMs(): number {
    return Math.max(TIMEOUT_FACTOR * Math.max(this.quorumMs, this.#congestedMs()), this.node.settings.retransmitMinMs);
  }

  /** Returns the next retransmission delay, with exponential backoff. */
  nextPauseMs(pauseMs: number): number {
    return Math.max(Math.min(2 * pauseMs, this.node.settings.retransmitMaxMs), this.resendMs);
  }

  /** Returns the timestamps for a heartbeat to this peer. */
  stampsFor(name: string): Pick<Hello, "stampMs" | "echoMs"> {
    const nowMs = this.node.env.now();
    const peer = this.#peers.get(name);
    return { stampMs: Math.round(nowMs), ...(peer && { echoMs: Math.round(nowMs + peer.offsetMs) }) };
  }

  /**
   * Samples a heartbeat. Returns true if a first sample shows high latency, so that the peer should get its echo
   * immediately.
   */
  sample(from: string, { stampMs, echoMs }: Hello): boolean {
    const { env, peers, settings: { retransmitMinMs } } = this.node;
    if (stampMs === undefined || !peers.includes(from)) return false;
    const nowMs = env.now();
    // A missing echo means that the peer has restarted, possibly on another host.
    const before = this.#peers.get(from)?.samplesMs ?? [];
    const samplesMs = echoMs === undefined ? [] : [...before, nowMs - echoMs].slice(-SAMPLES);
    this.#peers.set(from, { offsetMs: stampMs - nowMs, samplesMs });
    this.keep((name) => peers.includes(name));
    return samplesMs.length === 1 && TIMEOUT_FACTOR * samplesMs[0]! > retransmitMinMs;
  }

  /** Drops the peers that fail the predicate, and recomputes the estimate. */
  keep(counts: (name: string) => boolean): void {
    for (const name of this.#peers.keys()) if (!counts(name)) this.#peers.delete(name);
    const timesMs = [...this.#peers.values()].map(({ samplesMs }) => Math.min(...samplesMs));
    const nearestMs = timesMs.filter((ms) => ms <= MAX_ROUND_TRIP_MS).sort((a, b) => a - b);
    // This node is part of the majority.
    this.#heartbeatQuorumMs = nearestMs[this.node.state.members.quorumSize - 2] ?? 0;
  }
}
