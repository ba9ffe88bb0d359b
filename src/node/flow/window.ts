/** The window before anything is known. At 5 Mbit/s, it takes 50 ms. */
const INITIAL_UNITS = 32_000;
/** A connection queues at most four times as many bytes. */
const MAX_UNITS = 1_000_000;
/** What each link may queue beyond its share. It makes the windows of links with a common bottleneck converge. */
const FAIR_UNITS = 2000;
/** The tolerated round trip is this multiple of the shortest one, plus `QUEUE_MS`. TCP paces a burst over about half a round trip. */
const DELAY_FACTOR = 1.75;
/** Less than the shortest retransmission timeout of Paxos, whose messages wait in the same queue. */
const QUEUE_MS = 35;
/** 5 Mbit/s, the slowest link that is planned for. */
const SLOW_UNITS_PER_MS = 625;
/** With so little in flight, a delay beyond its time on such a link has another cause. The limit keeps queues short on slower ones. */
const HARMLESS_UNITS = 20_000;
/** Only what was sent proves anything, so the window stays within this multiple of it. */
const MAX_GAIN = 5;
/** The least multiple without any queue. An entry that holds one update must get room for two. */
const UNQUEUED_GAIN = 3;

/**
 * A congestion window that follows the delay. TCP alone fills the queues of a slow link, and votes and lease renewals would wait in them.
 *
 * Source: Wei, Jin, Low and Hegde, *FAST TCP*, IEEE/ACM Transactions on Networking 14(6), 2006.
 */
export class Window {
  /** How much text may be unacknowledged. */
  units: number = INITIAL_UNITS;
  /** The smoothed round trip. */
  roundTripMs = 0;
  /** How much waited in queues, by the delay of the last chunk. */
  queuedUnits = 0;
  #baseMs = Infinity;

  /** Whether the round trip matters more to the window than the tolerated queue does. */
  get isDistant(): boolean {
    return this.#toleratedMs > 2 * QUEUE_MS;
  }

  get #toleratedMs(): number {
    return DELAY_FACTOR * this.#baseMs + QUEUE_MS;
  }

  /** Takes the round trip of any message. */
  sample(tookMs: number): void {
    if (this.#baseMs === Infinity) this.roundTripMs = tookMs;
    this.#baseMs = Math.min(this.#baseMs, tookMs);
  }

  /**
   * Takes the round trip of a chunk of this size. `inFlight` was unacknowledged when it left, including itself. `elsewhere` is what the
   * other links have queued meanwhile.
   */
  acknowledged(units: number, inFlight: number, elsewhere: number, tookMs: number): void {
    // A smaller window would not help against a longer route, a slow disk or foreign traffic.
    const own = inFlight + elsewhere;
    if (own <= HARMLESS_UNITS) this.#baseMs = Math.max(this.#baseMs, tookMs - own / SLOW_UNITS_PER_MS);
    this.roundTripMs += (tookMs - this.roundTripMs) / 4;
    this.queuedUnits = tookMs > 0 ? inFlight * (1 - this.#baseMs / tookMs) : 0;
    const isUnqueued = tookMs - this.#baseMs < (this.#toleratedMs - this.#baseMs) / 5;
    const gain = Math.min(Math.max(this.#toleratedMs / tookMs, isUnqueued ? UNQUEUED_GAIN : 0), MAX_GAIN);
    const ideal = gain * inFlight + FAIR_UNITS;
    if (ideal > this.units) this.units = Math.min(ideal, this.units + (MAX_GAIN - 1) * units, MAX_UNITS);
    // Each chunk has its share, so that a window of late ones goes half of the way, and one pause of the peer does little.
    else if (gain < 1) this.units -= (this.units - ideal) * units / Math.max(inFlight, this.units / 2) / 2;
  }

  /** Returns to what two links can share on a slow uplink. */
  restart(): void {
    const units = this.#baseMs === Infinity ? 0 : SLOW_UNITS_PER_MS / 2 * this.#toleratedMs;
    this.units = Math.min(Math.max(units, INITIAL_UNITS), MAX_GAIN * INITIAL_UNITS);
  }

  lost(units: number): void {
    this.units = Math.max(this.units - units / 2, 2 * FAIR_UNITS);
  }
}
