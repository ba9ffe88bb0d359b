// A message travels whole if its link can carry it in about a round trip, as a fast link can any message. On a slow
// link, a larger one would delay the votes and lease renewals behind it until they time out, and their retransmissions
// would add to the queue. It then travels in chunks, which a `Link` paces and `Reassembly` joins. Entries shrink to
// what the links carry, and a single update that exceeds that, or the largest batch, is `SentAhead` of its proposal.
//
// The node sees only whole messages, which are validated like those from the network. Otherwise they are only delayed,
// reordered or dropped, which Paxos tolerates. So none of this state is saved.
import { setBounded } from "../../common/bounded_map.ts";
import { tryParse } from "../../common/json.ts";
import { type Chunk, type FlowMessage, isFlowMessage, type StreamKind } from "../../protocol/chunks.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import { messageJson, parseMessage } from "../../protocol/wire/datagram.ts";
import { update as validUpdate } from "../../protocol/wire/entry_shapes.ts";
import { peerMessage } from "../../protocol/wire/peer_shapes.ts";
import { MAX_STREAM_UNITS, SMALL_BYTES } from "../../store/limits.ts";
import type { Update } from "../../store/operations.ts";
import { randomId } from "../membership/storage_id.ts";
import type { Input } from "../ports.ts";
import type { ReplicatedValue } from "../replicated_value.ts";
import { type Links, LINKS_CHANGED } from "../replication/links.ts";
import { Link, type LinkHost, PACKET_BYTES } from "./link.ts";
import { Reassembly } from "./reassembly.ts";
import { type LargeUpdate, SentAhead } from "./sent_ahead.ts";

/** The fraction of the window that an entry may fill. */
const ENTRY_SHARE = 0.9;
/** An update waits while this many are being sent ahead, not counting those of more than twice its size. */
const MAX_AHEAD = 2;
/** A shorter wait for the peers outside the majority would take longer to time than it lasts. */
const MIN_WAIT_MS = 50;
/** A stream counts as stalled after this long without a chunk. A slice's sender may first have to fall back to UDP. */
const STALL_TIMEOUT_MS = { update: 300, proposal: 300, slice: 1500, message: 0 };
/** The delay of chunks extends the node's timeouts by at most this much, and for this long after the last chunk. */
const MAX_CONGESTION_MS = 800;

export interface FlowHost {
  /** Returns the size of a message on the wire, in bytes. */
  sizeOf(message: PeerMessage): number;
  send(to: string, message: PeerMessage): void;
  /** Reports a message that travels in chunks, so that the network does not see it. */
  report(direction: "sent" | "received", peer: string, message: PeerMessage): void;
  drop(reason: string): void;
}

/** Keeps large messages from holding up small ones. It stands between a node and the network. */
export class FlowControl implements Links {
  /** The peers that have shown that their host has flow control. The others get every message as it is. */
  readonly #links = new Map<string, Link>();
  readonly #reassembly = new Reassembly();
  readonly #ahead: SentAhead;
  /** The latest message that refers to an update which has not arrived. */
  #held: Readonly<{ from: string; kind: StreamKind; text: string; missing: Set<string> }> | null = null;
  /** For each kind of stream that is arriving, when its last chunk came. */
  readonly #arriving = new Map<StreamKind, number>();
  /** When the last chunk was sent to any peer. */
  #activeAtMs = -Infinity;

  constructor(private readonly node: ReplicatedValue, private readonly host: FlowHost) {
    this.#ahead = new SentAhead(node.env);
  }

  // The `Links` interface, which the node queries.

  get coversAllPeers(): boolean {
    const { peers, membership: { heartbeats } } = this.node;
    return peers.every((name) => this.#links.has(name) || heartbeats.of(name) === null);
  }

  get entryBytes(): number | null {
    if (!this.coversAllPeers) return null;
    const windows = this.#peerLinks.map((link) => link.isSilent ? 0 : link.windowUnits).sort((a, b) => b - a);
    // This node is part of the quorum, so the slowest peer that it needs has the index `quorumSize - 2`.
    const window = windows[this.node.quorumSize - 2];
    return window === undefined ? null : Math.max(ENTRY_SHARE * window, SMALL_BYTES);
  }

  get roundTripMs(): number {
    if (this.node.env.now() - this.#activeAtMs > MAX_CONGESTION_MS) return 0;
    const timesMs = this.#peerLinks.map((link) => link.roundTripMs(MAX_CONGESTION_MS));
    return timesMs.sort((a, b) => a - b)[this.node.quorumSize - 2] ?? 0;
  }

  get silentPeers(): readonly string[] {
    return this.node.peers.filter((name) => this.#links.get(name)?.isSilent && this.#links.get(name)!.isActive);
  }

  get isReady(): boolean {
    return !this.#arriving.has("proposal");
  }

  mayPropose(update: Update, bytes: number): boolean {
    if (!this.isReady) return false;
    // The leader runs a command itself, so no peer needs its argument.
    if (bytes <= SMALL_BYTES || (update.kind === "command" && this.node.promisedEarlier)) return true;
    const known = this.#ahead.find(update);
    if (known === undefined && this.#peerLinks.every((link) => link.carries(bytes))) return true;
    if (known === undefined && this.#countAhead(2 * bytes) >= MAX_AHEAD) return false;
    const large = known ?? this.#ahead.add(update);
    if (this.#isAtQuorum(large)) return !this.#waitsForOthers(large);
    for (const peer of this.node.peers) this.#sendAhead(peer, large);
    return false;
  }

  /** A peer without flow control gets the update in the accept. */
  #isAtQuorum({ holders, isReferenced }: LargeUpdate): boolean {
    const { name: self, state: { members }, membership: { heartbeats } } = this.node;
    const has = (name: string) => this.#links.has(name) ? holders.has(name) : heartbeats.of(name) !== null;
    return isReferenced || members.hasQuorum((name) => name === self || has(name));
  }

  /** A peer that lacks the update could not apply the entry, so its clients would wait. It gets as long again. */
  #waitsForOthers(large: LargeUpdate): boolean {
    const ageMs = this.node.env.now() - large.addedAtMs;
    const quorumMs = large.quorumMs ??= ageMs;
    const isReceiving = (link: Link) => !link.isLate && link.has(large.id);
    return quorumMs >= MIN_WAIT_MS && ageMs < 2 * quorumMs && this.#peerLinks.some(isReceiving);
  }

  /** Returns how many updates of up to this length are on their way to a majority. */
  #countAhead(maxUnits: number): number {
    const updates = this.#peerLinks.flatMap(({ streams }) => streams.flatMap(({ id }) => this.#ahead.withId(id) ?? []));
    return new Set(updates.filter((large) => large.text.length <= maxUnits && !this.#isAtQuorum(large))).size;
  }

  get #peerLinks(): Link[] {
    return this.node.peers.flatMap((name) => this.#links.get(name) ?? []);
  }

  // Sending.

  send(to: string, message: PeerMessage): void {
    if (message.type === "hello" || message.type === "fetch") message = { ...message, takesChunks: true };
    const link = this.#links.get(to);
    const bytes = this.host.sizeOf(message);
    if (link === undefined || bytes <= PACKET_BYTES) return this.host.send(to, message);
    const [kind, key] = classify(message);
    if (link.takesAsItIs(message.type, key, bytes)) return this.host.send(to, message);
    this.host.report("sent", to, message);
    if (this.isOnItsWay(link, key)) return;
    const text = this.#ahead.compress(messageJson(message));
    if (text.length > MAX_STREAM_UNITS) return this.host.drop(`${message.type}: too large to send`);
    link.add({ id: randomId(this.node.env), kind, key, text });
  }

  protected isOnItsWay(link: Link, key: string): boolean {
    return link.has(key);
  }

  #sendAhead(peer: string, { id, text, holders }: LargeUpdate): void {
    const link = this.#links.get(peer);
    if (link !== undefined && !holders.has(peer) && !link.has(id)) link.add({ id, key: id, kind: "update", text });
  }

  /** These messages bypass the `Outbox`, which would add the cluster ID. */
  #stamp(message: FlowMessage): PeerMessage {
    const { clusterId } = this.node.state;
    return clusterId === undefined ? message : { ...message, clusterId };
  }

  #connect(peer: string): void {
    const { env } = this.node;
    const link = this.createLink({
      links: this.#links,
      now: () => env.now(),
      sizeOf: (chunk) => this.host.sizeOf(this.#stamp(chunk)),
      send: (chunk) => {
        this.#activeAtMs = env.now();
        this.host.send(peer, this.#stamp(chunk));
      },
    });
    setBounded(this.#links, peer, link);
  }

  protected createLink(host: LinkHost): Link {
    return new Link(host);
  }

  // Receiving.

  /** Returns the input for the node, if there is one. */
  receive(from: string, message: PeerMessage): Input | null {
    if (message.type === "hello" || message.type === "fetch") {
      if (!message.takesChunks) this.#links.delete(from);
      else if (!this.#links.has(from)) this.#connect(from);
    }
    switch (message.type) {
      case "chunk":
        return this.#receiveChunk(from, message);
      case "ack":
        if (this.#links.get(from)?.receive(message)?.kind !== "update") return null;
        this.#ahead.withId(message.id)?.holders.add(from);
        return { kind: "timer", name: LINKS_CHANGED };
      case "wants": {
        const large = this.#ahead.withId(message.id);
        // A second host with this node's name gets the request too, and would send a second copy.
        if (!large?.isOffered) return null;
        large.holders.delete(from);
        this.#sendAhead(from, large);
        return null;
      }
      case "hello": {
        const nowMs = this.node.env.now();
        this.#reassembly.expire(nowMs);
        this.#ahead.expire();
        // Add a millisecond, because the timestamps are rounded.
        this.#links.get(from)?.heardHeartbeat(nowMs - (message.hello.echoMs ?? Infinity) + 1);
      }
    }
    return { kind: "message", from, message };
  }

  #receiveChunk(from: string, chunk: Chunk): Input | null {
    const { id, kind, length, offset, sentAtMs, tcp } = chunk;
    const nowMs = this.node.env.now();
    const { upTo, text } = this.#ahead.withId(id) ? { upTo: length } : this.#reassembly.add(chunk, nowMs);
    this.host.send(from, this.#stamp({ type: "ack", id, offset, upTo, sentAtMs, tcp }));
    if (upTo < length && chunk.text !== "") this.#arriving.set(kind, nowMs);
    if (this.#held?.kind === "slice" && this.#held.missing.has(id)) this.#arriving.set("slice", nowMs);
    if (text === undefined) return null;
    this.#arriving.delete(kind);
    if (kind !== "update") return this.#decode(from, kind, text);
    const update = tryParse(text);
    if (validUpdate(update) !== null) return this.#drop();
    this.#ahead.add(update as Update, id, text).holders.add(from);
    const held = this.#held;
    this.#held = null;
    return held && this.#decode(held.from, held.kind, held.text);
  }

  #decode(from: string, kind: StreamKind, compressed: string): Input | null {
    const text = this.#ahead.expand(compressed);
    if (typeof text !== "string") {
      this.#held = { from, kind, text: compressed, missing: text };
      // A slice counts as arriving until its updates have arrived, or it would be fetched again.
      if (kind === "slice") this.#arriving.set(kind, this.node.env.now());
      if (!this.#arriving.has("update")) text.forEach((id) => this.host.send(from, this.#stamp({ type: "wants", id })));
      return null;
    }
    const message = parseMessage(text) as PeerMessage;
    if (peerMessage(message) !== null || isFlowMessage(message)) return this.#drop();
    this.host.report("received", from, message);
    return this.receive(from, message);
  }

  #drop(): null {
    this.host.drop("a malformed message in chunks");
    return null;
  }

  // Timeouts.

  /** Whether `review` must be called periodically. */
  get isActive(): boolean {
    for (const link of this.#links.values()) if (link.isActive) return true;
    return this.#arriving.size > 0;
  }

  review(): void {
    for (const link of this.#links.values()) link.checkTimeout();
    for (const [kind, atMs] of this.#arriving) {
      if (this.node.env.now() - atMs > STALL_TIMEOUT_MS[kind]) this.#arriving.delete(kind);
    }
  }

  /** Returns whether a stream of this kind is arriving or, for a proposal, is still being sent to a peer. */
  isInTransit(kind: StreamKind): boolean {
    const isSending = (link: Link) => !link.isSilent && link.streams.some((stream) => stream.kind === kind);
    return this.#arriving.has(kind) || (kind === "proposal" && this.#links.values().some(isSending));
  }
}

/** Returns a message's kind of stream, and a key that it shares with the messages that repeat it. */
function classify(message: PeerMessage): readonly [kind: StreamKind, key: string] {
  const { type } = message;
  if (type === "accept" || type === "promise") {
    const ticket = type === "accept" ? message.ticket : undefined;
    return ["proposal", `${type} ${message.instanceNumber} ${message.proposalId.number} ${ticket}`];
  }
  if (type === "snapshot" || type === "slice") {
    const { slice } = message;
    // The first page comes with the donor's current instance, so `since` differs when it is repeated.
    const key = JSON.stringify([slice?.page?.cursor ?? slice?.since, type === "snapshot" ? message.answers : null]);
    return [slice === undefined ? "message" : "slice", key];
  }
  if (type === "slow_run") return ["message", `run ${message.run.instanceNumber}`];
  return ["message", type === "forward" ? `forward ${message.updates[0]?.session} ${message.updates.length}` : type];
}
