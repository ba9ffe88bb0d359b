import type { PeerMessage } from "../../protocol/messages.ts";
import type { Input } from "../../node/ports.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import { isFlowMessage } from "../../protocol/chunks.ts";
import { encodePeerMessage } from "../../protocol/wire/datagram.ts";
import type { Connection } from "../../system/net/connection.ts";
import { encodeText } from "../../system/platform/bytes.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";
import { InboundFilter, type InboundOptions } from "./inbound_filter.ts";
import { Clients, LOCAL } from "./clients.ts";
import { Transport } from "./transport.ts";
import { nextTurn } from "../../system/platform/steady_timers.ts";

export type { Traffic } from "./transport.ts";

/** A burst of this many datagrams fills a third of Linux's default receive buffer. */
export const OVERLOAD_DATAGRAMS = 64;

/** Inputs beyond this number are not held back to share a save. */
const MAX_BURST = 4096;

/** Microtask ticks within which Deno delivers an already queued datagram. Node.js does so only in a later callback. */
const RECEIVE_TICKS = 4;

/** Sends and receives a node's messages. */
export class Messenger {
  #lastSent: { readonly message: PeerMessage; readonly bytes: Uint8Array } | null = null;
  readonly transport: Transport;
  readonly inbound: InboundFilter;
  readonly clients: Clients;
  /** The inputs that wait to be delivered together. */
  #burst: Input[] = [];
  #requestDatagrams = 0;
  /** `null` until `run` is called. */
  #onInputs: ((inputs: readonly Input[]) => void) | null = null;

  constructor(readonly options: InboundOptions) {
    this.transport = new Transport(options, {
      received: this.#receive,
      tooLong: (connection) => this.inbound.rejectOversized(connection),
      closed: (connection) => this.clients.remove(connection).forEach((client) => options.disconnected?.(client)),
    });
    this.clients = new Clients(this.transport, options.sender.cluster, options.log);
    this.inbound = new InboundFilter(options, this.transport, this.clients);
  }

  /** Delivers valid messages until `close`, batching those that arrive together. */
  run(received: (inputs: readonly Input[]) => void): Promise<void> {
    this.#onInputs = received;
    return this.transport.run();
  }

  readonly #receive = (bytes: Uint8Array, from: Deno.NetAddr, connection: Connection | null): void => {
    if (this.#onInputs === null) return;
    this.transport.traffic.received++;
    this.transport.traffic.receivedBytes += bytes.length;
    const inputs = this.inbound.accept(bytes, from, connection);
    if (this.#burst.length === 0 && inputs.length > 0) {
      if (connection === null && serverPlatform.runtime === "deno") this.#deliverSoon();
      else nextTurn(this.#deliver);
    }
    if (connection === null && inputs[0]?.kind === "request") this.#requestDatagrams++;
    if (this.#burst.push(...inputs) >= MAX_BURST) this.#deliver();
  };

  /** Waiting one event loop turn lets queued datagrams share a save. That adds latency, so a lone one does not wait. */
  async #deliverSoon(): Promise<void> {
    const { received } = this.transport.traffic;
    for (let tick = 0; tick < RECEIVE_TICKS; tick++) await null;
    if (this.transport.traffic.received === received) this.#deliver();
    else nextTurn(this.#deliver);
  }

  /**
   * Connects a client in this process, whose messages need no encoding. Returns the function that sends its requests.
   */
  connect(receive: (response: ClientResponse) => void): (request: ClientRequest) => void {
    const { log } = this.options;
    const from = this.clients.addLocal(receive);
    return (request) => {
      if (log.showsMessages) log.received(LOCAL, request);
      // The requests of one event loop turn share a save or a poll.
      if (this.#burst.push({ kind: "request", from, request }) === 1) nextTurn(this.#deliver);
    };
  }

  readonly #deliver = (): void => {
    if (this.#requestDatagrams >= OVERLOAD_DATAGRAMS) this.transport.overloadedAtMs = performance.now();
    this.#requestDatagrams = 0;
    const inputs = this.#burst;
    this.#burst = [];
    this.#onInputs?.(inputs);
  };

  /** Sends a message to a peer, best effort. */
  send(to: string, message: PeerMessage): void {
    const { log } = this.options;
    if (log.showsMessages && !isFlowMessage(message)) log.sent(to, message);
    this.transport.toPeer(to, this.encode(message), message.type === "chunk" && message.tcp);
  }

  /** A broadcast passes the same object for every peer, so it is encoded only once. */
  encode(message: PeerMessage): Uint8Array {
    if (this.#lastSent?.message !== message) {
      this.#lastSent = { message, bytes: encodeText(encodePeerMessage(message, this.options.sender)) };
    }
    return this.#lastSent.bytes;
  }

  close(): void {
    this.clients.flush();
    this.transport.close();
  }
}
