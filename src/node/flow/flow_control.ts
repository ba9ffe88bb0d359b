// On a slow link, one large message would delay the votes and lease renewals behind it until they time out, and their
// retransmissions would add to the queue. Flow control keeps that queue short. `Link` paces the chunks to one peer,
// `Reassembly` joins them, and `LargeUpdates` sends updates ahead of their proposals. This file routes among them.
//
// Each peer is in one of two states:
//
// - Without a link: it gets every message as it is. Peers start here, and those on a host without flow control stay
//   here.
// - With a link: a message is first abridged, which replaces its large updates with IDs. If it still exceeds a packet,
//   `#needsStream` decides whether it becomes a stream. Repetitions of a stream are dropped while it is on its way.
//
// A peer gets a link when it sends `takesChunks`, `has` or a message of flow control. It loses the link with a
// heartbeat or a fetch that lacks that field.
//
// An incoming message is reassembled, expanded and then passed to the node. If an accept or promise for this instance
// or the next names an unknown update, it is held while the sender is asked for that update.
//
// Invariants:
//
// - The node sees no chunks or IDs. A rebuilt message is validated like one from the network.
// - An entry or a slice arrives complete or not at all. Only a forward may lose updates, which its sender repeats.
// - Otherwise, messages are only delayed, reordered or dropped, which Paxos tolerates. So none of this state is saved.
// - At most one message is held for each peer.
import { setBounded } from "../../common/bounded_map.ts";
import type { ReplicatedValue } from "../replicated_value.ts";
import type { Links } from "../replication/links.ts";
import { randomId } from "../membership/storage_id.ts";
import { type Ack, type Chunk, type FlowMessage, isFlowMessage, type StreamKind } from "../../protocol/chunks.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { Update } from "../../store/operations.ts";
import { MAX_DATAGRAM_BYTES, MAX_NAMED, MAX_STREAM_UNITS, SMALL_BYTES } from "../../store/limits.ts";
import { update as validUpdate } from "../../protocol/wire/entry_shapes.ts";
import { peerMessage } from "../../protocol/wire/peer_shapes.ts";
import { abridge, classify, expand, reportsFlowControl } from "./abridgment.ts";
import { LargeUpdates } from "./large_updates.ts";
import { Link, type LinkHost, PACKET_BYTES } from "./link.ts";
import { Reassembly } from "./reassembly.ts";
import { fromStreamText, type Swap, toStreamText } from "./stream_text.ts";

/** The fraction of the window that an entry may fill. */
const ENTRY_SHARE = 0.9;
/** The fraction of the window above which a single update counts as large. */
const LARGE_SHARE = 0.5;
/** Maximum number of messages of one kind that wait for a link. */
const MAX_QUEUED = 8;
/**
 * A stream counts as stalled after this long without a chunk. A slice gets longer, because its sender may first have to
 * fall back to UDP.
 */
const STALL_TIMEOUT_MS = { proposal: 300, slice: 1500 };
/**
 * The delay of chunks extends the node's timeouts by at most this much, and for this long after the last chunk was
 * sent.
 */
const MAX_CONGESTION_MS = 800;

/** The frequent messages that always fit in a packet. */
const ALWAYS_SMALL = new Set<PeerMessage["type"]>(["accepted", "sync", "position_request", "position"]);

export interface FlowHost {
  /** Returns the size of a message on the wire, in bytes. */
  sizeOf(message: PeerMessage): number;
  send(to: string, message: PeerMessage): void;
  /** Reports a message that travels in chunks or abridged, so that the network does not see it whole. */
  report(direction: "sent" | "received", peer: string, message: PeerMessage): void;
  drop(reason: string): void;
  /** A faster way than this layer has, since it cannot turn text into bytes. */
  readonly swap?: Swap;
}

/**
 * Keeps large messages from holding up small ones. It stands between a node and the network, and sees messages only
 * after the save.
 */
export class FlowControl implements Links {
  readonly #links = new Map<string, Link>();
  readonly #large: LargeUpdates;
  readonly #reassembly = new Reassembly();
  /**
   * By peer and message type, the key of the last message that exceeded a packet but was sent whole. A repetition is
   * streamed.
   */
  readonly #lastUnstreamedKeys = new Map<string, string>();
  /** Each peer's latest message that names an update which has not arrived. */
  readonly #held = new Map<string, unknown>();
  /** The last streamed message. A broadcast passes the same object for every peer, and is encoded once. */
  #lastStream: Readonly<{ message: PeerMessage; content: unknown; bytes: number; text: string }> | null = null;
  #reviewedInInstance = -1;
  /** Whether a chunk was sent since all links were last found idle. No link becomes active without one. */
  #mayHaveActiveLinks = false;
  /** When the last chunk or probe was sent to any peer. */
  #activeAtMs = -Infinity;
  /**
   * When a chunk of a proposal with large outputs last arrived; `null` if none is arriving. A prepare meanwhile would
   * cause a resend.
   */
  #outputsAtMs: number | null = null;
  /** Whether `review` has work that should not wait for the timer. */
  needsReview = false;

  constructor(private readonly node: ReplicatedValue, private readonly host: FlowHost) {
    this.#large = new LargeUpdates(node, this.#links, host.swap);
  }

  // The `Links` interface, which the node queries.

  get entryBytes(): number | null {
    const { peers, membership: { heartbeats } } = this.node;
    if (peers.some((name) => !this.#links.has(name) && heartbeats.of(name) !== null)) return null;
    const window = this.#quorumWindow;
    return window === null ? null : Math.max(ENTRY_SHARE * window, SMALL_BYTES);
  }

  get roundTripMs(): number {
    const { env, peers, quorumSize } = this.node;
    if (env.now() - this.#activeAtMs > MAX_CONGESTION_MS) return 0;
    const timesMs = peers.flatMap((name) => this.#links.get(name)?.roundTripMs(MAX_CONGESTION_MS) ?? []);
    // This node is part of the quorum, so the slowest peer that it needs has the index `quorumSize - 2`.
    return timesMs.sort((a, b) => a - b)[quorumSize - 2] ?? 0;
  }

  get silentPeers(): readonly string[] {
    return this.node.peers.filter((name) => this.#links.get(name)?.isSilent && this.#links.get(name)!.isActive);
  }

  get isReady(): boolean {
    return this.#outputsAtMs === null;
  }

  mayPropose(update: Update, bytes: number): boolean {
    if (!this.isReady) return false;
    if (bytes <= SMALL_BYTES) return true;
    // The leader runs the command itself, so no peer needs its argument.
    if (this.node.promisedEarlier && update.kind === "command") return true;
    // The window may have grown while the update was queued.
    if ((this.#large.of(update)?.phase ?? "queued") === "queued" && !this.#isLarge(bytes)) {
      this.#large.release(update);
      return true;
    }
    const large = this.#large.intern(update, bytes);
    // After a decision, the next large update may be sent.
    this.needsReview ||= large.phase === "kept" || this.#reviewedInInstance !== this.node.instanceNumber;
    if (large.phase === "kept") large.phase = "queued";
    return large.phase === "ready";
  }

  /** The narrowest window of the fastest majority; `null` if none has flow control, or this node is one by itself. */
  get #quorumWindow(): number | null {
    const { peers, quorumSize } = this.node;
    const links = peers.flatMap((name) => this.#links.get(name) ?? []);
    return links.map((link) => link.isSilent ? 0 : link.windowUnits).sort((a, b) => b - a)[quorumSize - 2] ?? null;
  }

  #isLarge(bytes: number): boolean {
    const window = this.#quorumWindow;
    return window !== null && bytes > Math.min(LARGE_SHARE * window, MAX_DATAGRAM_BYTES);
  }

  // Sending.

  send(to: string, given: PeerMessage): void {
    if (ALWAYS_SMALL.has(given.type)) return this.host.send(to, given);
    let message = given;
    if (given.type === "fetch") message = { ...given, has: this.#large.undecidedIds };
    else if (given.type === "hello" && reportsFlowControl(given)) message = { ...given, takesChunks: true };
    const link = this.#links.get(to);
    if (link === undefined) return this.host.send(to, message);
    // A slice is abridged for its peer.
    const known = this.#lastStream?.message === message && classify(message)[0] !== "slice" ? this.#lastStream : null;
    const content = known?.content ?? abridge(message, this.#large, link.peerHas);
    // The peer's list of updates is used for only one slice, because the peer may restart and lose them.
    if (link.peerHas.length > 0 && classify(message)[0] === "slice") link.peerHas = [];
    const whole = content === message ? message : this.#stamp({ type: "abridged", content });
    const bytes = known?.bytes ?? this.host.sizeOf(whole);
    const isStreamed = bytes > PACKET_BYTES && this.#needsStream(to, link, message, bytes);
    if (isStreamed || whole !== message) this.host.report("sent", to, message);
    if (!isStreamed) return this.host.send(to, whole);
    const [kind, key] = classify(message);
    if (this.isOnItsWay(link, key)) return;
    const text = known?.text ?? toStreamText(content, this.host.swap);
    this.#lastStream = { message, content, bytes, text };
    if (text.length > MAX_STREAM_UNITS) return this.host.drop(`${message.type}: too large to send`);
    // Drop the second oldest: the oldest is already being sent, and the newest are the most useful.
    const queued = link.streams.filter((stream) => stream.kind === kind);
    if (queued.length >= MAX_QUEUED) link.cancel((stream) => stream === queued[1]);
    link.add({ id: randomId(this.node.env), kind, key, text });
  }

  protected isOnItsWay(link: Link, key: string): boolean {
    return link.find(key) !== undefined;
  }

  #needsStream(to: string, link: Link, message: PeerMessage, bytes: number): boolean {
    // The peer may only be dropping chunks, as a host of another cluster does, so send whole whatever fits in a
    // datagram.
    if (link.isDown) return bytes > MAX_DATAGRAM_BYTES;
    if (bytes > link.chunkUnits || link.isCongested || message.type === "snapshot") return true;
    const slot = `${to} ${message.type}`;
    const [, key] = classify(message);
    if (this.#lastUnstreamedKeys.get(slot) === key || link.find(key) !== undefined) return true;
    setBounded(this.#lastUnstreamedKeys, slot, key);
    return false;
  }

  /** These messages bypass the `Outbox`, which would add the cluster ID. */
  #stamp(message: FlowMessage): PeerMessage {
    const { clusterId } = this.node.state;
    return clusterId === undefined ? message : { ...message, clusterId };
  }

  // Receiving.

  /** Returns the message for the node, if there is one. */
  receive(from: string, message: PeerMessage): PeerMessage | null {
    const link = this.#links.get(from);
    switch (message.type) {
      case "chunk": {
        if (link === undefined) this.#connect(from);
        const content = this.#receiveChunk(from, message);
        return content === undefined ? null : this.#expand(from, content);
      }
      case "abridged":
        if (link === undefined) this.#connect(from);
        return this.#expand(from, message.content);
      case "ack":
        this.#receiveAck(from, link ?? this.#connect(from), message);
        return null;
      case "wants":
        if (link === undefined) this.#connect(from);
        this.#large.resend(from, message.id);
        return null;
      case "hello": {
        if (!reportsFlowControl(message)) break;
        const nowMs = this.node.env.now();
        const { echoMs } = message.hello;
        this.#reassembly.expire(nowMs);
        if (!message.takesChunks) this.#links.delete(from);
        else if (link === undefined) this.#connect(from);
        // Add a millisecond, because the timestamps are rounded.
        if (echoMs !== undefined) this.#links.get(from)?.heardHeartbeat(nowMs - echoMs + 1);
        break;
      }
      case "fetch":
        if (message.has === undefined) this.#links.delete(from);
        else (link ?? this.#connect(from)).peerHas = message.has;
    }
    this.#links.get(from)?.heard();
    return message;
  }

  #connect(peer: string): Link {
    const { env } = this.node;
    const link = this.createLink({
      links: this.#links,
      now: () => env.now(),
      sizeOf: (chunk) => this.host.sizeOf(this.#stamp(chunk)),
      send: (chunk) => {
        this.#activeAtMs = env.now();
        this.#mayHaveActiveLinks = true;
        this.host.send(peer, this.#stamp(chunk));
      },
    });
    setBounded(this.#links, peer, link);
    // This tells the peer about this node's flow control before the next heartbeat does.
    link.probe(false);
    return link;
  }

  protected createLink(host: LinkHost): Link {
    return new Link(host);
  }

  #receiveAck(from: string, link: Link, ack: Ack): void {
    const complete = link.receive(ack);
    if (complete?.kind !== "update") return;
    this.#large.withId(complete.id)?.holders.add(from);
    this.needsReview = true;
  }

  /** Returns the content of the message that the chunk completes, if any. */
  #receiveChunk(from: string, chunk: Chunk): unknown {
    const { id, kind, length, offset, sentAtMs, tcp } = chunk;
    const { upTo, text } = this.#large.withId(id) ? { upTo: length } : this.#reassembly.add(chunk, this.node.env.now());
    this.host.send(from, this.#stamp({ type: "ack", id, offset, upTo, sentAtMs, tcp }));
    if (kind === "proposal" && length > MAX_DATAGRAM_BYTES && this.node.state.hasMachine) {
      this.#outputsAtMs = upTo < length ? this.node.env.now() : null;
    }
    if (text === undefined) return undefined;
    const content = fromStreamText(text, this.host.swap);
    if (kind !== "update") return content;
    if (validUpdate(content) !== null) return void this.host.drop("a malformed update");
    this.#large.add(id, content as Update, length).holders.add(from);
    const held = this.#held.get(from);
    this.#held.delete(from);
    return held;
  }

  /** Fills in the large updates. If one is missing, it holds the message and asks the sender. */
  #expand(from: string, content: unknown): PeerMessage | null {
    const { message, missing } = expand(content, this.#large) as { message: PeerMessage; missing: string[] };
    if (peerMessage(message) !== null || isFlowMessage(message)) {
      this.host.drop("a message that is malformed, or names a forgotten update");
      return null;
    }
    const { instanceNumber, peers } = this.node;
    const isForwarded = message.type === "forward";
    const isCurrent = "proposalId" in message && [0, 1].includes(message.instanceNumber - instanceNumber);
    if (missing.length > 0 && (isForwarded || isCurrent) && peers.includes(from)) {
      if (isCurrent) this.#held.set(from, content);
      for (const id of missing.slice(0, MAX_NAMED)) this.host.send(from, this.#stamp({ type: "wants", id }));
    }
    // A forwarded update is sent again later, so it may be missing. An entry or a slice is useless unless it is
    // complete.
    if (missing.length > 0 && !isForwarded) return null;
    this.host.report("received", from, message);
    return this.receive(from, message);
  }

  // Timeouts.

  /** Whether `review` must be called periodically. */
  get isActive(): boolean {
    this.#mayHaveActiveLinks &&= this.#links.values().some((link) => link.isActive);
    return this.#mayHaveActiveLinks || !this.#large.isEmpty || this.#outputsAtMs !== null;
  }

  /** Handles timeouts and advances the large updates. Returns whether the answers of `Links` may have changed. */
  review(): boolean {
    this.needsReview = false;
    this.#reviewedInInstance = this.node.instanceNumber;
    this.#lastStream = null;
    for (const link of this.#links.values()) link.checkTimeout();
    const hasStalled = this.node.env.now() - (this.#outputsAtMs ?? Infinity) > STALL_TIMEOUT_MS.proposal;
    if (hasStalled) this.#outputsAtMs = null;
    return this.#large.review(this.#quorumWindow ?? 0) || hasStalled || this.silentPeers.length > 0;
  }

  /** Returns whether a stream of this kind is arriving or, for a proposal, is still being sent to a peer. */
  isInTransit(kind: StreamKind & keyof typeof STALL_TIMEOUT_MS): boolean {
    const isSending = (link: Link) => !link.isSilent && link.streams.some((stream) => stream.kind === kind);
    return this.#reassembly.isArriving(kind, this.node.env.now() - STALL_TIMEOUT_MS[kind]) ||
      (kind === "proposal" && this.#links.values().some(isSending));
  }
}
