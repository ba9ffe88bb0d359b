// Delivers long texts to one peer without filling the queues on the way. Silence may only mean that the link is slow,
// so a timeout sends an empty probe instead of more data. A chunk is repeated once a later one, or a probe, has
// overtaken it. While TCP delivers nothing, chunks are small enough for UDP. So any message arrives wherever a vote
// does.
//
// The number of timeouts in a row gives the state. Their effects add up, and any acknowledgment resets the count.
//
// - Healthy, at 0: nothing is overdue.
// - Late, from 1: only probes are sent.
// - TCP blocked, from `TCP_TIMEOUTS`: the link changes to UDP. It stays there, even when it is healthy again, until
//   something that was sent over TCP is acknowledged.
// - Silent, above `TCP_TIMEOUTS`: UDP has failed too, so proposals stop waiting for this peer, and each timeout drops
//   all streams.
// - Down, from `DOWN_TIMEOUTS`: whatever fits in a datagram is sent as it is.
//
// A range of a stream moves from `unsent` to `#flights`, and back if it is lost.
//
// Invariants:
//
// - `#inFlight` is the total length of `#flights`, which may include chunks of cancelled streams.
// - Text is sent only while `#inFlight` is below the window.
// - A stream is complete only when the peer reports all of it. Acknowledgments for each chunk are not enough, because
//   the peer may have restarted in between.
//
// Source: RFC 9002, section 6.
import type { Ack, Chunk, StreamKind } from "../../protocol/chunks.ts";
import { MAX_DATAGRAM_BYTES } from "../../store/limits.ts";
import { SLOWEST_BYTES_PER_MS } from "../replication/whole_updates.ts";
import { Window } from "./window.ts";

/** A message of this size fits in one IP packet, also when it is encrypted. */
export const PACKET_BYTES = 1080;
/** How much typical text fits in such a packet, in UTF-16 units. */
const PACKET_UNITS = 820;
/** Linux's default receive buffer holds about 90 full datagrams. */
const MAX_UDP_WINDOW = 72 * PACKET_UNITS;
/** Over TCP, a window is split into this many chunks, within the limits on their size. */
const CHUNKS_PER_WINDOW = 4;
/** Maximum number of streams of one kind. */
const MAX_QUEUED = 8;
/** The first timeout. It doubles with each further one in a row. */
const MIN_TIMEOUT_MS = 200;
/** The limit of that doubling, and of the round trip from which a timeout is computed. */
const MAX_TIMEOUT_MS = 1000;
/** A timeout lasts at least this many round trips. */
const TIMEOUT_ROUND_TRIPS = 3;
/** After this many timeouts in a row, TCP counts as blocked. */
const TCP_TIMEOUTS = 2;
/** After this many timeouts in a row, the peer counts as down. */
const DOWN_TIMEOUTS = 5;
/** A window that has not been used for this long is reset. */
const IDLE_RESTART_MS = 3000;
/** The window counts as used when at least this fraction of a full chunk is in flight. */
const USED_CHUNK_SHARE = 1 / 2;
/** The interval at which traffic causes a probe of TCP while that is blocked. */
const TCP_PROBE_MS = 250;
/** A chunk counts as lost once another is acknowledged that was sent more than a round trip plus this time after it. */
const REORDER_MS = 10;
/** The most bytes that a UTF-16 unit takes in UTF-8. */
const MAX_BYTES_PER_UNIT = 3;
/** A chunk that exceeds a packet is shortened by this many extra units, so that it fits after fewer attempts. */
const TRIM_UNITS = 16;

type Range = readonly [from: number, to: number];

/** A text on its way to one peer. */
interface Stream {
  readonly id: string;
  readonly kind: StreamKind;
  readonly text: string;
  /** Equal for messages that repeat each other. */
  readonly key: string;
  /** How much the peer has without a gap. */
  upTo: number;
  unsent: Range[];
}

/** An unacknowledged chunk. */
interface Flight {
  readonly stream: Stream;
  readonly range: Range;
  readonly sentAtMs: number;
  /** How much was unacknowledged when it was sent, including itself. */
  readonly inFlight: number;
}

export interface LinkHost {
  /** All links of the host, which may share its uplink. */
  readonly links: ReadonlyMap<string, Link>;
  now(): number;
  send(chunk: Chunk): void;
  /** Returns the size of a message with this chunk, in bytes. */
  sizeOf(chunk: Chunk): number;
}

/** Sends streams to one peer, in chunks and within a window. */
export class Link {
  readonly window: Window = new Window();
  /** Oldest first. */
  streams: Stream[] = [];
  #flights: Flight[] = [];
  #inFlight = 0;
  #usesTcp = true;
  #timeouts = 0;
  /** When the current timeout began. */
  #waitsSinceMs = 0;
  /** When TCP was last probed. */
  #probedAtMs = -Infinity;
  /** When an acknowledgment last adjusted the window. */
  #measuredAtMs = -Infinity;
  #usedAtMs = -Infinity;
  #turn = 0;
  /** By type of message, the key of the last one that was sent as it is. */
  readonly #lastKeys = new Map<string, string>();
  /** The last proposal that has arrived, and until when the peer may be saving it. */
  #delivered = { key: "", untilMs: 0 };

  constructor(private readonly host: LinkHost) {}

  get windowUnits(): number {
    return Math.min(this.window.units, this.#usesTcp ? Infinity : MAX_UDP_WINDOW);
  }

  get #chunkUnits(): number {
    const share = Math.min(Math.floor(this.window.units / CHUNKS_PER_WINDOW), MAX_DATAGRAM_BYTES);
    return Math.max(this.#usesTcp ? share : 0, PACKET_UNITS);
  }

  /** Whether an acknowledgment is overdue. */
  get isLate(): boolean {
    return this.#timeouts > 0;
  }

  /** Whether probes over both TCP and UDP are unanswered. */
  get isSilent(): boolean {
    return this.#timeouts > TCP_TIMEOUTS;
  }

  /**
   * Whether anything waits for an acknowledgment. A cancelled stream counts, so that a blocked port is found before it
   * matters.
   */
  get isActive(): boolean {
    return this.streams.length > 0 || this.#flights.length > 0;
  }

  /** Returns the round trip of chunks, including one that is overdue; 0 if none was sent within `maxMs`. */
  roundTripMs(maxMs: number): number {
    const nowMs = this.host.now();
    if (!this.isActive && nowMs - this.#waitsSinceMs > maxMs) return 0;
    return Math.min(Math.max(this.window.roundTripMs, nowMs - (this.#flights[0]?.sentAtMs ?? nowMs)), maxMs);
  }

  /** Returns whether a message with this key is on its way, or has only just arrived. */
  has(key: string): boolean {
    const { key: delivered, untilMs } = this.#delivered;
    return this.streams.some((stream) => stream.key === key) || (key === delivered && this.host.now() < untilMs);
  }

  /**
   * Returns whether an update of this size would hold nothing up in an accept. The window does not foresee a link that
   * slows down or a new firewall, so a second limit keeps the pause short then.
   */
  carries(bytes: number): boolean {
    return bytes <= Math.min(this.windowUnits, MAX_DATAGRAM_BYTES) || this.isSilent;
  }

  /** Returns whether a message needs no stream. A repetition does, because the first copy may have met a firewall. */
  takesAsItIs(type: string, key: string, bytes: number): boolean {
    // The peer may only be dropping chunks, as a host of another cluster does.
    if (this.#timeouts >= DOWN_TIMEOUTS) return bytes <= MAX_DATAGRAM_BYTES;
    const isCongested = this.isLate || this.#inFlight >= this.windowUnits;
    if (bytes > this.#chunkUnits || isCongested || type === "snapshot") return false;
    if (this.#lastKeys.get(type) === key || this.has(key)) return false;
    this.#lastKeys.set(type, key);
    return true;
  }

  add(content: Pick<Stream, "id" | "kind" | "text" | "key">): void {
    const wasActive = this.isActive;
    if (!wasActive) this.#waitsSinceMs = this.host.now();
    this.#restartIfUnused();
    // Drop the second oldest: the oldest is already being sent, and the newest are the most useful.
    const queued = this.streams.filter(({ kind }) => kind === content.kind);
    if (queued.length >= MAX_QUEUED) this.#remove(queued[1]!);
    this.streams.push({ ...content, upTo: 0, unsent: [[0, content.text.length]] });
    if (!this.isLate) this.#fillWindow();
    else if (!wasActive) this.#probe(this.#usesTcp);
  }

  #remove(stream: Stream): void {
    this.streams = this.streams.filter((other) => other !== stream);
  }

  /** Call this for each heartbeat, with its round trip. That is negative if it is unknown, as after a restart. */
  heardHeartbeat(tookMs: number): void {
    if (tookMs >= 0) this.window.sample(tookMs);
    if (tookMs >= 0 && !this.isActive) this.window.roundTripMs = tookMs;
    if (!this.#usesTcp) this.#probe(true);
    // An echo is distorted by clock drift, and a round trip that seems too long would allow too large a window.
    if (this.isSilent || (!this.isActive && this.window.isDistant)) this.#probe(false);
    this.#restartIfUnused();
  }

  /** The link may have become slower since the window was last used. Source: RFC 2861. */
  #restartIfUnused(): void {
    if (this.#inFlight === 0 && this.host.now() - this.#usedAtMs > IDLE_RESTART_MS) this.window.restart();
  }

  /** Returns the stream that the acknowledgment completes, if any. */
  receive({ id, offset, upTo, sentAtMs, tcp }: Ack): Stream | null {
    const nowMs = this.host.now();
    // A timestamp in the future comes from before this process restarted.
    if (sentAtMs > nowMs) return null;
    this.window.sample(nowMs - sentAtMs);
    this.#timeouts = 0;
    this.#waitsSinceMs = nowMs;
    this.#usesTcp ||= tcp;
    const stream = this.streams.find((stream) => stream.id === id);
    if (stream !== undefined) stream.upTo = Math.max(stream.upTo, upTo);
    const lostBeforeMs = sentAtMs - REORDER_MS - this.window.roundTripMs;
    this.#flights = this.#flights.filter((flight) => {
      const [from, to] = flight.range;
      const isOwn = flight.stream.id === id;
      if (isOwn && from === offset && flight.sentAtMs === sentAtMs) {
        this.window.acknowledged(to - from, flight.inFlight, this.#queuedElsewhere(sentAtMs), nowMs - sentAtMs);
        this.#measuredAtMs = nowMs;
        if (flight.inFlight >= this.#chunkUnits * USED_CHUNK_SHARE) this.#usedAtMs = nowMs;
      } else if (!isOwn || to > upTo || flight.sentAtMs > sentAtMs) {
        if (flight.sentAtMs >= lostBeforeMs) return true;
        flight.stream.unsent.unshift(flight.range);
        this.window.lost(to - from);
      }
      this.#inFlight -= to - from;
      return false;
    });
    const isComplete = stream !== undefined && upTo >= stream.text.length;
    if (isComplete && stream.kind === "proposal") {
      this.#delivered = { key: stream.key, untilMs: nowMs + stream.text.length / SLOWEST_BYTES_PER_MS };
    }
    if (isComplete) this.#remove(stream);
    else if (stream?.unsent.length === 0 && !this.#flights.some((flight) => flight.stream === stream)) {
      // The peer has restarted, or dropped the beginning for lack of space.
      stream.upTo = upTo;
      stream.unsent = [[upTo, stream.text.length]];
    }
    this.#fillWindow();
    return isComplete ? stream : null;
  }

  #queuedElsewhere(sinceMs: number): number {
    const others = this.host.links.values().filter((link) => link !== this && link.#measuredAtMs >= sinceMs);
    return others.reduce((sum, { window }) => sum + window.queuedUnits, 0);
  }

  /** Call this periodically while the link is active. */
  checkTimeout(): void {
    const nowMs = this.host.now();
    const backoffMs = Math.min(MIN_TIMEOUT_MS * 2 ** this.#timeouts, MAX_TIMEOUT_MS);
    const limitMs = Math.max(backoffMs, TIMEOUT_ROUND_TRIPS * Math.min(this.window.roundTripMs, MAX_TIMEOUT_MS));
    if (!this.isActive || nowMs - this.#waitsSinceMs < limitMs) return;
    this.#waitsSinceMs = nowMs;
    if (++this.#timeouts >= TCP_TIMEOUTS) this.giveUpTcp();
    this.#probe(this.#usesTcp);
    if (!this.isSilent) return;
    // Paxos tolerates lost messages, and these would be stale by now.
    this.streams = [];
    this.#flights = [];
    this.#inFlight = 0;
  }

  protected giveUpTcp(): void {
    this.#usesTcp = false;
  }

  #probe(tcp: boolean): void {
    const { id = "", kind = "message", text = "" } = this.streams[0] ?? {};
    const sentAtMs = Math.floor(this.host.now());
    if (tcp) this.#probedAtMs = sentAtMs;
    this.host.send({ type: "chunk", id, kind, length: text.length, offset: text.length, text: "", sentAtMs, tcp });
  }

  #fillWindow(): void {
    while (this.#inFlight < this.windowUnits) {
      const stream = this.#nextStream();
      if (stream === undefined) return;
      if (!this.#usesTcp && this.host.now() - this.#probedAtMs >= TCP_PROBE_MS) this.#probe(true);
      const [start, end] = stream.unsent.shift()!;
      const from = Math.max(start, stream.upTo);
      if (from >= end) continue;
      const chunk = this.#nextChunk(stream, from, end);
      const to = from + chunk.text.length;
      if (to < end) stream.unsent.unshift([to, end]);
      this.#inFlight += to - from;
      this.#flights.push({ stream, range: [from, to], sentAtMs: chunk.sentAtMs, inFlight: this.#inFlight });
      this.host.send(chunk);
    }
  }

  /**
   * The oldest stream and the shortest take turns, so that neither starves. All writes wait for a proposal, so it
   * counts as the shortest.
   */
  #nextStream(): Stream | undefined {
    const waiting = this.streams.filter(({ unsent }) => unsent.length > 0);
    if (waiting.length < 2 || this.#turn++ % 2 === 0) return waiting[0];
    const left = ({ kind, text, upTo }: Stream) => kind === "proposal" ? 0 : text.length - upTo;
    return waiting.reduce((shortest, stream) => left(stream) < left(shortest) ? stream : shortest);
  }

  #nextChunk({ id, kind, text }: Stream, offset: number, end: number): Chunk {
    const sentAtMs = Math.floor(this.host.now());
    // A message with references is short, and must not wait until the link has found TCP blocked.
    const tcp = this.#usesTcp && text.length > PACKET_UNITS;
    const isWhole = tcp && text.length <= this.windowUnits;
    for (let units = Math.min(isWhole ? Infinity : this.#chunkUnits, end - offset);;) {
      // UTF-8 cannot encode half of a surrogate pair.
      const part = text.slice(offset, offset + units + Number(text.codePointAt(offset + units - 1)! > 0xffff));
      const chunk: Chunk = { type: "chunk", id, kind, length: text.length, offset, text: part, sentAtMs, tcp };
      const excess = tcp ? 0 : this.host.sizeOf(chunk) - PACKET_BYTES;
      if (excess <= 0 || units === 1) return chunk;
      units = Math.max(units - Math.ceil(excess / MAX_BYTES_PER_UNIT) - TRIM_UNITS, 1);
    }
  }
}
