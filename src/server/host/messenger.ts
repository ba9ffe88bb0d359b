import type { PeerMessage } from "../../protocol/messages.ts";
import type { ClientAddress, Input } from "../../node/ports.ts";
import type { ClientRequest, ClientResponse, ProposedResult } from "../../protocol/requests.ts";
import { isFlowMessage } from "../../protocol/chunks.ts";
import { encodePeerMessage } from "../../protocol/wire/datagram.ts";
import { encodeText } from "../../system/platform/bytes.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";
import { InboundFilter, type InboundOptions } from "./inbound_filter.ts";
import { LOCAL, ResponseBatcher } from "./response_batcher.ts";
import { type Counts, Transport } from "./transport.ts";
import { nextTurn } from "../../system/platform/steady_timers.ts";

/** The traffic since the start of the process. */
export interface Traffic extends Counts {
  /** Responses to writes, by outcome. */
  readonly outcomes: Record<ProposedResult["outcome"], number>;
}

/** A burst of this many datagrams fills a third of Linux's default receive buffer. */
export const OVERLOAD_DATAGRAMS = 64;

/** Inputs beyond this number are not held back to share a save. */
const MAX_BURST = 4096;

/** Microtask ticks within which Deno delivers an already queued datagram. Node.js does so only in a later callback. */
const RECEIVE_TICKS = 4;

/** Sends and receives a node's messages. */
export class Messenger {
  readonly traffic: Traffic = {
    ...{ sent: 0, sentBytes: 0, received: 0, receivedBytes: 0 },
    outcomes: { chosen: 0, not_chosen: 0, unknown: 0 },
  };
  #lastSent: { readonly message: PeerMessage; readonly bytes: Uint8Array } | null = null;
  readonly transport: Transport;
  readonly inbound: InboundFilter;
  readonly #responses: ResponseBatcher;
  /** The inputs that wait to be delivered together. */
  #burst: Input[] = [];
  #requestDatagrams = 0;
  #onInputs: (inputs: readonly Input[]) => void = () => {};

  constructor(readonly options: InboundOptions) {
    this.transport = new Transport(options, this.traffic);
    this.inbound = new InboundFilter(options, this.transport);
    this.#responses = new ResponseBatcher(this.transport, options.sender.cluster, options.log);
  }

  /** Delivers valid messages until `close`, batching those that arrive together. */
  run(received: (inputs: readonly Input[]) => void): Promise<void> {
    this.#onInputs = received;
    // Waiting one event loop turn lets queued datagrams share a save. That adds latency, so a lone datagram is
    // delivered at once.
    const deliverSoon = async () => {
      const { received } = this.traffic;
      for (let step = 0; step < RECEIVE_TICKS; step++) await null;
      if (this.traffic.received === received) this.#deliver();
      else nextTurn(this.#deliver);
    };
    return this.transport.run((bytes, from, connection) => {
      const inputs = this.inbound.accept(bytes, from, connection);
      if (this.#burst.length === 0 && inputs.length > 0) {
        if (connection === null && serverPlatform.runtime === "deno") deliverSoon();
        else nextTurn(this.#deliver);
      }
      if (connection === null && inputs[0]?.kind === "request") this.#requestDatagrams++;
      if (this.#burst.push(...inputs) >= MAX_BURST) this.#deliver();
    }, (connection) => this.inbound.rejectOversized(connection));
  }

  /**
   * Connects a client in this process, whose messages need no encoding. Returns the function that sends its requests.
   */
  connect(receive: (response: ClientResponse) => void): (request: ClientRequest) => void {
    const { log } = this.options;
    const from = this.#responses.addLocalClient(receive);
    return (request) => {
      if (log.showsMessages) log.received(LOCAL, request);
      // The requests of one event loop turn share a save or a poll.
      if (this.#burst.push({ kind: "request", from, request }) === 1) nextTurn(this.#deliver);
    };
  }

  readonly #deliver = (): void => {
    if (this.#requestDatagrams >= OVERLOAD_DATAGRAMS) this.transport.tcpFallback.onOverload();
    this.#requestDatagrams = 0;
    const inputs = this.#burst;
    this.#burst = [];
    this.#onInputs(inputs);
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

  /** Responds to a client, best effort. Responses from the same step share a datagram. */
  respond(to: ClientAddress, response: ClientResponse): void {
    if (response.result === "proposed") this.traffic.outcomes[response.outcome]++;
    this.#responses.add(to, response);
  }

  /** Called before a save blocks the process. Responses queued by then do not depend on that save. */
  beforeSave(): void {
    this.#responses.flushIfLarge();
  }

  close(): void {
    this.#responses.flush();
    this.transport.close();
  }
}
