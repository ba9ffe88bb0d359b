import type { PeerMessage } from "../node/messages.ts";
import type { ClientAddress, Input } from "../node/ports.ts";
import type { ClientResponse, ProposedResult } from "../node/requests.ts";
import { encodePeerMessage } from "../wire/datagram.ts";
import { encodeText } from "../platform/bytes.ts";
import { InboundFilter, type InboundOptions } from "./inbound_filter.ts";
import { ResponseBatcher } from "./response_batcher.ts";
import { type Counts, Transport } from "./transport.ts";

/** The traffic since the start of the process. */
export interface Traffic extends Counts {
  /** Responses to writes, by outcome. */
  readonly outcomes: Record<ProposedResult["outcome"], number>;
}

/** A burst of this many datagrams fills a third of Linux's default receive buffer. */
export const OVERLOAD_DATAGRAMS = 64;

/** Inputs beyond this number are not held back to share a save. */
const MAX_BURST = 4096;

/** Microtask ticks within which a socket delivers an already queued datagram. */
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

  constructor(readonly options: InboundOptions) {
    this.transport = new Transport(options, this.traffic);
    this.inbound = new InboundFilter(options, this.transport);
    this.#responses = new ResponseBatcher(this.transport, options.sender.cluster, options.log);
  }

  /** Delivers valid messages until `close`, batching those that arrive together. */
  run(received: (inputs: readonly Input[]) => void): Promise<void> {
    let burst: Input[] = [];
    let datagrams = 0;
    const deliver = () => {
      if (datagrams >= OVERLOAD_DATAGRAMS) this.transport.tcpFallback.onOverload();
      datagrams = 0;
      const inputs = burst;
      burst = [];
      received(inputs);
    };
    // Waiting one event loop turn lets queued datagrams share a save. That adds latency, so a lone datagram is delivered at once.
    const deliverSoon = async () => {
      const { received } = this.traffic;
      for (let step = 0; step < RECEIVE_TICKS; step++) await null;
      if (this.traffic.received === received) deliver();
      else setImmediate(deliver);
    };
    return this.transport.run((bytes, from, connection) => {
      const inputs = this.inbound.accept(bytes, from, connection);
      if (burst.length === 0 && inputs.length > 0) {
        if (connection === null) deliverSoon();
        else setImmediate(deliver);
      }
      if (connection === null && inputs[0]?.kind === "request") datagrams++;
      burst.push(...inputs);
      if (burst.length >= MAX_BURST) deliver();
    }, (connection) => this.inbound.rejectOversized(connection));
  }

  /** Sends a message to a peer, best effort. */
  send(to: string, message: PeerMessage): void {
    const { sender, log } = this.options;
    if (log.showsMessages) log.sent(to, message);
    // A broadcast passes the same object for every peer, so it is encoded only once.
    if (this.#lastSent?.message !== message) {
      this.#lastSent = { message, bytes: encodeText(encodePeerMessage(message, sender)) };
    }
    this.transport.toPeer(to, this.#lastSent.bytes);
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
