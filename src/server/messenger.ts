import type { PeerMessage } from "../node/messages.ts";
import type { ClientAddress, Input } from "../node/ports.ts";
import type { ClientResponse, ProposedResult } from "../node/requests.ts";
import {
  ANY_CLUSTER,
  type Decoded,
  decodeDatagram,
  encodePeerMessage,
  encodeResponses,
  MAX_PACKED_UNITS,
  MAX_REMOTE_UNITS,
  type Sender,
} from "../wire/datagram.ts";
import { shortAnswer } from "../wire/large_answers.ts";
import { formatAddress, isLoopback } from "../net/addresses.ts";
import { encodeText } from "../platform/bytes.ts";
import { type Connection, MAX_LINE_BYTES } from "../net/connection.ts";
import type { NodeLog } from "./log.ts";
import { reasonToObject } from "../security/auth_failures.ts";
import { isSigned, PLAIN, type Refused } from "../security/message_security.ts";
import { isClientName } from "../security/secret.ts";
import { StaleKeyClients } from "../security/stale_key_clients.ts";
import { type Counts, type Origin, parseClient, Transport, type TransportOptions } from "./transport.ts";
import type { HealthMonitor } from "./health_monitor.ts";

/** The traffic since the start of the process. */
export interface Traffic extends Counts {
  /** Answers to clients that wanted to write, by outcome. */
  readonly outcomes: Record<ProposedResult["outcome"], number>;
}

/** The parts of a messenger. */
export interface MessengerOptions extends TransportOptions {
  /** The first fields of every message. */
  readonly sender: Sender;
  /** Called about senders with another secret or configuration. */
  readonly watchman: Pick<HealthMonitor, "unproved" | "differs" | "agrees">;
  /** Returns whether to accept the message although only one of both nodes may become master. */
  readonly mixes?: (peer: string, message: PeerMessage) => boolean;
  /** Receives every message. */
  readonly log: NodeLog;
}

/** How long a node may take to introduce itself before its other mode is reported, in milliseconds. */
const INTRODUCTION_MS = 1000;

/** So many answers leave before a save. Fewer wait for it, because their clients' next updates then share a fuller entry. */
const MANY_RESPONSES = 65;

/** So many datagrams that arrive together fill a third of the usual socket of Linux. */
export const CROWD_DATAGRAMS = 64;

/** Within so many microtasks a socket returns a datagram that is already waiting. */
const RECEIVE_STEPS = 4;

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Sends and receives the messages of a node. It counts and ignores invalid messages and those from other clusters. */
export class Messenger {
  /** The traffic so far. */
  readonly traffic: Traffic = {
    ...{ sent: 0, sentBytes: 0, received: 0, receivedBytes: 0 },
    outcomes: { chosen: 0, not_chosen: 0, unknown: 0 },
  };
  /** Since when each peer in another mode has not introduced itself. */
  #unknownSinceMs = new Map<string, number>();
  #responses = new Map<ClientAddress, ClientResponse[]>();
  #responseCount = 0;
  #lastSent: { readonly message: PeerMessage; readonly bytes: Uint8Array } | null = null;
  /** Carries the messages. */
  readonly transport: Transport;
  /** The clients that lag behind its secret file, if it has one. */
  readonly stragglers: StaleKeyClients | null;

  /** Receives nothing until `run` is called. */
  constructor(readonly options: MessengerOptions) {
    this.transport = new Transport(options, this.traffic);
    this.stragglers = options.seal && new StaleKeyClients(options.seal);
  }

  /** Passes incoming messages to the node until `close`. Messages that arrive together are passed together. */
  run(received: (inputs: readonly Input[]) => void): Promise<void> {
    let burst: Input[] = [];
    let datagrams = 0;
    const handOver = () => {
      if (datagrams >= CROWD_DATAGRAMS) this.transport.crowded();
      datagrams = 0;
      const inputs = burst;
      burst = [];
      received(inputs);
    };
    // Datagrams that are already waiting arrive before the next turn of the event loop. So they share one save. But that turn takes time, so
    // a datagram that no other one follows at once does not wait for it.
    const handOverSoon = async () => {
      const { received } = this.traffic;
      for (let step = 0; step < RECEIVE_STEPS; step++) await null;
      if (this.traffic.received === received) handOver();
      else setImmediate(handOver);
    };
    const tooLong = (connection: Connection) => {
      const origin = { from: connection.stream.address, connection, manner: PLAIN };
      const { seal, sender: { cluster } } = this.options;
      // Only a valid tag would show who sent the line.
      if (seal !== null) connection.close();
      else this.#refuse(undefined, `a line has at most ${MAX_LINE_BYTES} bytes`, cluster, null, origin);
    };
    return this.transport.run((bytes, from, connection) => {
      const inputs = this.#understand(bytes, from, connection);
      if (burst.length === 0 && inputs.length > 0) {
        if (connection === null) handOverSoon();
        else setImmediate(handOver);
      }
      if (connection === null && inputs[0]?.kind === "request") datagrams++;
      burst.push(...inputs);
    }, tooLong);
  }

  /** Sends a message to a peer. It may get lost. */
  send(to: string, message: PeerMessage): void {
    const { sender, log } = this.options;
    if (log.showsMessages) log.sent(to, message);
    // A message to all nodes is one object, so it is encoded only once.
    if (this.#lastSent?.message !== message) {
      this.#lastSent = { message, bytes: encodeText(encodePeerMessage(message, sender)) };
    }
    this.transport.toPeer(to, this.#lastSent.bytes);
  }

  /** Answers a client. Answers from the same step share a datagram. They may get lost. */
  respond(to: ClientAddress, response: ClientResponse): void {
    if (response.result === "proposed") this.traffic.outcomes[response.outcome]++;
    if (this.#responses.size === 0) queueMicrotask(() => this.#sendResponses());
    this.#responseCount++;
    const others = this.#responses.get(to);
    if (others === undefined) this.#responses.set(to, [response]);
    else others.push(response);
  }

  /** Call this before a save blocks the process. All answers that the messenger has by then are safe to send. */
  beforeSave(): void {
    if (this.#responseCount >= MANY_RESPONSES) this.#sendResponses();
  }

  /** Sends what is waiting, and closes the transport. */
  close(): void {
    this.#sendResponses();
    this.transport.close();
  }

  #sendResponses(): void {
    const { sender: { cluster }, log } = this.options;
    for (const [to, responses] of this.#responses) {
      const { address, isConnected } = parseClient(to);
      if (log.showsMessages) {
        const receiver = formatAddress(address);
        for (const response of responses) log.sent(receiver, response);
      }
      // Over a connection each answer has a line of its own, which is the simplest for other programs.
      const maxUnits = isConnected ? 0 : isLoopback(address.hostname) ? MAX_PACKED_UNITS : MAX_REMOTE_UNITS;
      for (const text of encodeResponses(responses, cluster, maxUnits)) {
        this.transport.toClient(to, encodeText(text), () => this.#sendShorter(to, text));
      }
    }
    // Unlike `clear`, this lets V8 forget the old responses soon.
    this.#responses = new Map();
    this.#responseCount = 0;
  }

  /** The datagram is too large. Its answers leave one by one, and a single one is replaced. */
  #sendShorter(to: ClientAddress, datagram: string): void {
    const { cluster, responses } = JSON.parse(datagram) as { cluster: string; responses: ClientResponse[] };
    const isSingle = responses.length === 1;
    const shorter = isSingle ? responses.flatMap((response) => shortAnswer(response) ?? []) : responses;
    for (const text of encodeResponses(shorter, cluster, 0)) {
      this.transport.toClient(to, encodeText(text), isSingle ? undefined : () => this.#sendShorter(to, text));
    }
  }

  #understand(bytes: Uint8Array, from: Deno.NetAddr, connection: Connection | null): readonly Input[] {
    const { seal, watchman, drops, allSeal } = this.options;
    const origin = { from, connection, manner: PLAIN };
    if (seal === null) return this.#take(decodeDatagram(decoder.decode(bytes)), null, origin);
    const opened = seal.open(bytes);
    if ("refused" in opened) {
      watchman.unproved(formatAddress(from), opened);
      drops.count(opened.refused);
      if (connection !== null) this.#explain(opened, connection);
      return [];
    }
    const { sender, payload, manner } = opened;
    // Somebody who drops or repeats messages could otherwise make a node go back to those that hide nothing.
    if (sender !== null && !isClientName(sender) && isSigned(manner) && allSeal?.()) {
      drops.count("only a signature");
      return [];
    }
    // It only asks whether this node understands it.
    if (payload.length === 0) return [];
    return this.#take(decodeDatagram(decoder.decode(payload)), sender, { from, connection, manner });
  }

  /**
   * Tells a stranger why its line is refused. Otherwise somebody with an old secret file could not tell this node from a silent one. Datagrams
   * get no such answer, for their senders can be made up.
   */
  #explain(refusal: Refused, connection: Connection): void {
    const { from: node } = this.options.sender;
    const reason = reasonToObject(node, refusal);
    const [text = ""] = encodeResponses([{ result: "refused", reason, requestId: "", node }], ANY_CLUSTER);
    connection.send(encodeText(text));
    connection.end();
  }

  /** `proved` is the verified sender, if there is a secret. */
  #take(decoded: Decoded, proved: string | null, origin: Origin): readonly Input[] {
    const { sender, log, drops } = this.options;
    const { from, connection } = origin;
    const isForAny = decoded.kind === "requests" && decoded.cluster === ANY_CLUSTER;
    if (decoded.cluster !== undefined && decoded.cluster !== sender.cluster && !isForAny) {
      drops.count("a datagram of another cluster");
      if (decoded.kind === "peer") {
        this.#differs(decoded, `belongs to cluster ${JSON.stringify(decoded.cluster)}`, origin);
      }
      const reason = `node ${sender.from} belongs to cluster ${JSON.stringify(sender.cluster)}, ` +
        `and the request is for ${JSON.stringify(decoded.cluster)}: check the configuration`;
      if (decoded.kind === "requests") {
        this.#refuse(decoded.requests[0]?.requestId, reason, decoded.cluster, proved, origin);
      }
      return [];
    }
    switch (decoded.kind) {
      case "peer":
        if (decoded.from === sender.from || (proved !== null && proved !== decoded.from)) break;
        if (decoded.leaseWindowMs !== sender.leaseWindowMs && !this.#mixes(decoded)) {
          const { leaseWindowMs } = decoded;
          const how = leaseWindowMs === 0 ? "runs without --master" : `has leases of ${leaseWindowMs} ms`;
          if (this.#mayMixSoon(decoded)) {
            this.options.watchman.differs(decoded.from, how, true);
            drops.count("a node in another mode that has not introduced itself yet");
          } else this.#differs(decoded, how, origin);
          break;
        }
        this.transport.heard(decoded.from, origin);
        this.#unknownSinceMs.delete(decoded.from);
        // An introduction passes in any mode, so it does not show that a difference is over.
        if (decoded.message.type !== "sync") this.options.watchman.agrees(decoded.from);
        if (log.showsMessages) log.received(decoded.from, decoded.message);
        return [{ kind: "message", from: decoded.from, message: decoded.message }];
      case "requests": {
        if (proved !== null && !isClientName(proved)) break;
        if (log.showsMessages) {
          const address = formatAddress(from);
          for (const request of decoded.requests) log.received(address, request);
        }
        this.stragglers?.heard(from, origin.manner);
        const client = this.transport.clientAt(proved, origin);
        return decoded.requests.map((request) => ({ kind: "request", from: client, request }));
      }
      case "responses": {
        const [response] = decoded.responses;
        if (proved === null || isClientName(proved) || response?.result !== "refused") break;
        this.transport.refused(proved, response.requestId);
        return [];
      }
      case "bad":
        this.#refuse(decoded.requestId, decoded.reason, sender.cluster, proved, origin);
        drops.count("a malformed datagram");
        return [];
    }
    connection?.close();
    drops.count(`${decoded.kind}: not for this node`);
    return [];
  }

  /** A node that has just started in another mode is not different for long. */
  #mayMixSoon({ from: peer, leaseWindowMs }: Extract<Decoded, { kind: "peer" }>): boolean {
    if (this.options.mixes === undefined || !this.#hasOtherMode(leaseWindowMs)) return false;
    const nowMs = performance.now();
    const sinceMs = this.#unknownSinceMs.get(peer) ?? nowMs;
    this.#unknownSinceMs.set(peer, sinceMs);
    return nowMs - sinceMs < INTRODUCTION_MS;
  }

  #mixes({ from, leaseWindowMs, message }: Extract<Decoded, { kind: "peer" }>): boolean {
    return this.#hasOtherMode(leaseWindowMs) && (this.options.mixes?.(from, message) ?? false);
  }

  /** Whether only one of both nodes may become master. */
  #hasOtherMode(leaseWindowMs: number): boolean {
    return (leaseWindowMs === 0) !== (this.options.sender.leaseWindowMs === 0);
  }

  /**
   * Ignores a node from another cluster or in another mode. If that node wants to join, it gets an answer, so that it notices the
   * difference too.
   */
  #differs({ from: peer, message }: Extract<Decoded, { kind: "peer" }>, how: string, { from }: Origin): void {
    const { sender, watchman } = this.options;
    watchman.differs(peer, how);
    if (message.type !== "join") return;
    const answer = encodePeerMessage({ type: "sync", instanceNumber: 0 }, sender);
    this.transport.toAddress(from, peer, encodeText(answer));
  }

  /** Tells a client what is wrong with its request. */
  #refuse(
    requestId: string | undefined,
    reason: string,
    cluster: string,
    proved: string | null,
    origin: Origin,
  ): void {
    const { connection } = origin;
    // Only a connection shows which request is meant if the request does not say it.
    if (requestId === undefined && connection === null) return;
    const response = { result: "refused", reason, requestId: requestId ?? "", node: this.options.sender.from } as const;
    const [text = ""] = encodeResponses([response], cluster);
    this.transport.toClient(this.transport.clientAt(proved, origin), encodeText(text));
    // A browser can be made to send HTTP to this port. What follows its first line must not count.
    if (requestId === undefined) connection?.end();
  }
}
