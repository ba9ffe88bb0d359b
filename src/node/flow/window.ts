/** The window before the first measurement, in UTF-16 units. Sending it takes 50 ms at 5 Mbit/s. */
const INITIAL_UNITS = 32_000;
/** The largest window. It holds the largest update, and a TCP connection's send buffer holds it. */
const MAX_UNITS = 2_500_000;
/** What each link may queue beyond its share. It makes the windows of links with a common bottleneck converge. */
const FAIR_UNITS = 2000;
/**
 * The tolerated round trip is this multiple of the shortest one, plus `MAX_QUEUEING_MS`. TCP paces a burst over about
 * half a round trip.
 */
const DELAY_FACTOR = 1.75;
/**
 * The tolerated queueing delay. It is below the shortest retransmission timeout of Paxos, whose messages wait in the
 * same queue.
 */
const MAX_QUEUEING_MS = 35;
/** 5 Mbit/s, the slowest link that is planned for. */
const SLOW_UNITS_PER_MS = 625;
/**
 * With at most this much in flight, a delay beyond what 5 Mbit/s explains has another cause. The limit keeps queues
 * short on slower links.
 */
const LIGHT_LOAD_UNITS = 20_000;
/**
 * The window grows to at most this multiple of what was in flight, because a measurement says nothing about larger
 * amounts.
 */
const MAX_GAIN = 5;
/**
 * Without queueing, the window grows to at least this multiple, so that an entry with one update can be followed by one
 * with two.
 */
const UNQUEUED_GAIN = 3;

/**
 * A congestion window that follows the delay. TCP alone fills the queues of a slow link, and votes and lease renewals
 * would wait in them.
 *
 * Source: Wei, Jin, Low and Hegde, *FAST TCP*, IEEE/ACM Transactions on Networking 14(6), 2006.
 */
export class Window {
  /** How much text may be unacknowledged. */
  units: number = INITIAL_UNITS;
  /** The smoothed round trip. */
  roundTripMs = 0;
  /** How much text waited in queues, estimated from the delay of the last chunk. */
  queuedUnits = 0;
  #baseMs = Infinity;

  /** Whether the round trip matters more to the window than the tolerated queue does. */
  get isDistant(): boolean {
    return this.#toleratedMs > 2 * MAX_QUEUEING_MS;
  }

  get #toleratedMs(): number {
    return DELAY_FACTOR * this.#baseMs + MAX_QUEUEING_MS;
  }

  /** Records the round trip of any message. */
  sample(tookMs: number): void {
    if (this.#baseMs === Infinity) this.roundTripMs = tookMs;
    this.#baseMs = Math.min(this.#baseMs, tookMs);
  }

  /**
   * Adjusts the window to an acknowledged chunk of this size. `inFlight` is how much was unacknowledged when the chunk
   * was sent, including the chunk. `elsewhere` is how much the other links have queued meanwhile.
   */
  acknowledged(units: number, inFlight: number, elsewhere: number, tookMs: number): void {
    // A smaller window would not help against a longer route, a slow disk or foreign traffic.
    const own = inFlight + elsewhere;
    if (own <= LIGHT_LOAD_UNITS) this.#baseMs = Math.max(this.#baseMs, tookMs - own / SLOW_UNITS_PER_MS);
    this.roundTripMs += (tookMs - this.roundTripMs) / 4;
    this.queuedUnits = tookMs > 0 ? inFlight * (1 - this.#baseMs / tookMs) : 0;
    const isUnqueued = tookMs - this.#baseMs < (this.#toleratedMs - this.#baseMs) / 5;
    const gain = Math.min(Math.max(this.#toleratedMs / tookMs, isUnqueued ? UNQUEUED_GAIN : 0), MAX_GAIN);
    const ideal = gain * inFlight + FAIR_UNITS;
    if (ideal > this.units) this.units = Math.min(ideal, this.units + (MAX_GAIN - 1) * units, MAX_UNITS);
    // Shrink in proportion to the chunk, so that a full window of late chunks closes half the gap, and one pause of the
    // peer matters little.
    else if (gain < 1) this.units -= (this.units - ideal) * units / Math.max(inFlight, this.units / 2) / 2;
  }

  /** Resets the window to a size that two links can use at once on a slow uplink. */
  restart(): void {
    const units = this.#baseMs === Infinity ? 0 : SLOW_UNITS_PER_MS / 2 * this.#toleratedMs;
    this.units = Math.min(Math.max(units, INITIAL_UNITS), MAX_GAIN * INITIAL_UNITS);
  }

  lost(units: number): void {
    this.units = Math.max(this.units - units / 2, 2 * FAIR_UNITS);
  }
}
