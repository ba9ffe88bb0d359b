import type { RefusedResult } from "../../protocol/responses.ts";
import type { ConflictMessage, PeerMessage } from "../../protocol/messages.ts";
import { TCP_ID_SUFFIX } from "../../protocol/requests.ts";
import { isFlowMessage } from "../../protocol/chunks.ts";
import type { ClientAddress, Input } from "../../node/ports.ts";
import {
  ANY_CLUSTER,
  type Decoded,
  decodeDatagram,
  encodePeerMessage,
  encodeResponses,
  type Sender,
} from "../../protocol/wire/datagram.ts";
import { formatAddress } from "../../system/net/addresses.ts";
import { encodeText } from "../../system/platform/bytes.ts";
import { type Connection, MAX_LINE_BYTES } from "../../system/net/connection.ts";
import type { Clients } from "./clients.ts";
import type { NodeLog } from "./log.ts";
import { authRefusal } from "../../system/security/auth_failures.ts";
import { isSigned, PLAIN, type Refused } from "../../system/security/message_security.ts";
import { isClientName } from "../../system/security/secret.ts";
import { StaleKeyClients } from "../../system/security/stale_key_clients.ts";
import type { HealthMonitor } from "./health_monitor.ts";
import type { Origin, Transport, TransportOptions } from "./transport.ts";

export interface InboundOptions extends TransportOptions {
  /** This node's identity, which heads every message it sends. */
  readonly sender: Sender;
  readonly monitor: Pick<
    HealthMonitor,
    "onAuthFailure" | "onMismatch" | "onMatch" | "onOtherProtocol" | "onSameProtocol"
  >;
  /** Returns whether a name is that of a member. */
  readonly isMember: (peer: string) => boolean;
  /** Returns whether to accept a peer's message although its `--master` or `leaseWindowMs` differs. */
  readonly allowsMixedMode?: (peer: string, message: PeerMessage) => boolean;
  readonly clusterId?: () => string | undefined;
  /** Returns the reply to a node of another cluster. */
  readonly foreignReply?: () => ConflictMessage;
  /** Called for each client whose connection has closed. */
  readonly disconnected?: (client: ClientAddress) => void;
  readonly log: NodeLog;
}

type FromPeer = Extract<Decoded, { kind: "peer" }>;

/** How long to wait for a peer's first heartbeat before logging a mode mismatch. */
const HEARTBEAT_GRACE_MS = 1000;

/** Maximum number of requests in one message. It is more than a datagram can hold. */
export const MAX_REQUESTS = 2048;

const ANY_MODE: ReadonlySet<string> = new Set(["hello", "conflict", "fetch", "slice"]);

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Authenticates and decodes incoming messages. Drops those that are malformed or from an incompatible sender. */
export class InboundFilter {
  readonly staleClients: StaleKeyClients | null;
  /** When each peer was first seen in the other mode without a heartbeat. */
  readonly #unknownSinceMs = new Map<string, number>();

  constructor(
    private readonly options: InboundOptions,
    private readonly transport: Transport,
    private readonly clients: Clients,
  ) {
    this.staleClients = options.security && new StaleKeyClients(options.security);
  }

  rejectOversized(connection: Connection): void {
    const origin = { from: connection.stream.address, connection, verifiedName: null, protection: PLAIN };
    const { security, sender: { cluster } } = this.options;
    // An oversized line cannot be authenticated, so it gets no response.
    if (security !== null) connection.close();
    else this.#refuse(undefined, { reason: `a line has at most ${MAX_LINE_BYTES} bytes` }, cluster, origin);
  }

  /** Returns the node's inputs from one datagram or line; none if it is dropped. */
  accept(bytes: Uint8Array, from: Deno.NetAddr, connection: Connection | null): readonly Input[] {
    const { security, monitor, drops } = this.options;
    const opened = security?.open(bytes) ?? { sender: null, payload: bytes, protection: PLAIN };
    if ("refused" in opened) {
      monitor.onAuthFailure(formatAddress(from), opened);
      drops.count(opened.refused);
      if (connection !== null) this.#sendAuthFailure(opened, connection);
      return [];
    }
    const { sender, payload, protection } = opened;
    // Only clients may sign, because nodes always encrypt.
    if (sender !== null && !isClientName(sender) && isSigned(protection)) {
      drops.count("only a signature");
      return [];
    }
    // A client may send a wrapper without a message ahead of a large request.
    if (security !== null && payload.length === 0) return [];
    return this.#validate(decodeDatagram(decoder.decode(payload)), {
      from,
      connection,
      verifiedName: sender,
      protection,
    });
  }

  /**
   * Explains an authentication failure, so that a client with a stale secret can tell it from a dead node. TCP only,
   * because UDP source addresses can be spoofed.
   */
  #sendAuthFailure(refusal: Refused, connection: Connection): void {
    const { from: node } = this.options.sender;
    const response = { result: "refused", ...authRefusal(node, refusal), requestId: "", node } as const;
    const [text = ""] = encodeResponses([response], ANY_CLUSTER);
    connection.send(encodeText(text));
    connection.end();
  }

  #validate(decoded: Decoded, origin: Origin): readonly Input[] {
    const { sender, log, drops, allowsMixedMode } = this.options;
    const { from, connection, verifiedName } = origin;
    const isForAny = (decoded.kind === "requests" || decoded.kind === "bad") && decoded.cluster === ANY_CLUSTER;
    if (decoded.cluster !== undefined && decoded.cluster !== sender.cluster && !isForAny) {
      drops.count("a datagram of another cluster");
      if (decoded.kind === "peer") {
        this.#reportMismatch(decoded, `belongs to cluster ${JSON.stringify(decoded.cluster)}`, origin);
      }
      const reason = `node ${sender.from} belongs to cluster ${JSON.stringify(sender.cluster)}, ` +
        `and the request is for ${JSON.stringify(decoded.cluster)}: check the configuration`;
      if (decoded.kind === "requests") {
        const why = { reason, code: "other_cluster_name" } as const;
        this.#refuse(decoded.requests[0]?.requestId, why, decoded.cluster, origin);
      }
      return [];
    }
    switch (decoded.kind) {
      case "peer":
        if (decoded.from === sender.from || (verifiedName !== null && verifiedName !== decoded.from)) break;
        if (decoded.leaseWindowMs !== sender.leaseWindowMs && !allowsMixedMode?.(decoded.from, decoded.message)) {
          const { leaseWindowMs } = decoded;
          const mismatch = leaseWindowMs === 0 ? "runs without --master" : `has leases of ${leaseWindowMs} ms`;
          if (this.#isInGracePeriod(decoded)) {
            this.options.monitor.onMismatch(decoded.from, mismatch, true);
            drops.count("a node in another mode that has not introduced itself yet", true);
          } else {
            this.#reportMismatch(decoded, mismatch, origin);
            drops.count("a node in another mode");
          }
          connection?.close();
          return [];
        }
        this.#recordRoute(decoded, origin);
        this.#unknownSinceMs.delete(decoded.from);
        this.options.monitor.onSameProtocol(decoded.from);
        if (isFlowMessage(decoded.message)) return [{ kind: "message", from: decoded.from, message: decoded.message }];
        // These are accepted in any mode, so they do not show that a mismatch is resolved.
        if (!ANY_MODE.has(decoded.message.type)) this.options.monitor.onMatch(decoded.from);
        if (log.showsMessages) log.received(decoded.from, decoded.message);
        return [{ kind: "message", from: decoded.from, message: decoded.message }];
      case "requests": {
        if (verifiedName !== null && !isClientName(verifiedName)) break;
        if (decoded.requests.length > MAX_REQUESTS) {
          const reason = `a message has at most ${MAX_REQUESTS} requests`;
          this.#refuse(undefined, { reason }, sender.cluster, origin);
          drops.count("too many requests in one message");
          return [];
        }
        if (log.showsMessages) {
          const address = formatAddress(from);
          for (const request of decoded.requests) log.received(address, request);
        }
        this.staleClients?.heard(from, origin.protection);
        // The suffix identifies our own client library.
        if (connection !== null && decoded.requests[0]?.requestId.endsWith(TCP_ID_SUFFIX)) connection.reconnects = true;
        const client = this.clients.addRemote(origin);
        return decoded.requests.map((request) => ({ kind: "request", from: client, request }));
      }
      case "other_protocol":
        if (verifiedName !== null && verifiedName !== decoded.from) break;
        if (this.options.isMember(decoded.from)) this.options.monitor.onOtherProtocol(decoded.from, decoded.protocol);
        drops.count("a node with another protocol", true);
        connection?.close();
        return [];
      case "responses":
        break;
      case "bad":
        this.#refuse(decoded.requestId, { reason: decoded.reason }, sender.cluster, origin);
        drops.count("a malformed datagram");
        return [];
    }
    connection?.close();
    drops.count(`${decoded.kind}: not for this node`);
    return [];
  }

  /**
   * Records how to reach the peer, unless the sender has another cluster ID and is not asking to join. Such a sender
   * gets a direct reply to its sync instead, so that it can report the conflict.
   */
  #recordRoute({ from: peer, message }: FromPeer, origin: Origin): void {
    const clusterId = this.options.clusterId?.();
    if (clusterId === undefined || (message.clusterId ?? clusterId) === clusterId || message.type === "join") {
      return this.transport.onPeerMessage(peer, origin);
    }
    if ((message.type !== "sync" && message.type !== "hello") || origin.connection !== null) return;
    const reply = this.options.foreignReply?.() ?? { type: "conflict" };
    this.#reply(origin.from, peer, { ...reply, clusterId });
  }

  /** Returns whether a peer in the other mode may just have restarted and not yet sent a heartbeat. */
  #isInGracePeriod({ from: peer }: FromPeer): boolean {
    if (this.options.allowsMixedMode === undefined) return false;
    const nowMs = performance.now();
    const sinceMs = this.#unknownSinceMs.get(peer) ?? nowMs;
    this.#unknownSinceMs.set(peer, sinceMs);
    return nowMs - sinceMs < HEARTBEAT_GRACE_MS;
  }

  /**
   * Reports a peer with a different cluster or mode. A joining peer gets a reply, so that it detects the mismatch too.
   */
  #reportMismatch({ from: peer, message }: FromPeer, mismatch: string, { from }: Origin): void {
    this.options.monitor.onMismatch(peer, mismatch);
    if (message.type === "join") this.#reply(from, peer, { type: "conflict" });
  }

  #reply(address: Deno.NetAddr, peer: string, message: PeerMessage): void {
    const bytes = encodeText(encodePeerMessage(message, this.options.sender));
    this.transport.send(address, this.options.security?.seal(peer, bytes) ?? bytes);
  }

  #refuse(
    requestId: string | undefined,
    why: Pick<RefusedResult, "reason" | "code">,
    cluster: string,
    origin: Origin,
  ): void {
    const { connection } = origin;
    // Over UDP, a client cannot match a refusal that has no request ID.
    if (requestId === undefined && connection === null) return;
    const { from: node } = this.options.sender;
    const response = { result: "refused", ...why, cause: "invalid", requestId: requestId ?? "", node } as const;
    this.clients.refuse(origin, response, cluster);
    // A web page can make a browser send HTTP to this port. Closing keeps its body from being parsed as a request.
    if (requestId === undefined) connection?.end();
  }
}
