import type { ClientAddress } from "../../node/ports.ts";
import type { ClientResponse } from "../../protocol/requests.ts";
import { encodeResponses, MAX_PACKED_UNITS, MAX_REMOTE_UNITS } from "../../protocol/wire/datagram.ts";
import { shortAnswer, withoutAdvice } from "../../protocol/wire/large_answers.ts";
import { formatAddress, isLoopback } from "../../system/net/addresses.ts";
import { encodeText } from "../../system/platform/bytes.ts";
import type { NodeLog } from "./log.ts";
import { parseClient } from "./client_address.ts";
import type { Transport } from "./transport.ts";

/**
 * Smallest batch that is sent ahead of a save. Smaller ones wait, so that their clients' next updates share a fuller
 * entry.
 */
const LARGE_BATCH = 65;

/** The name of a client in this process, in the log. */
export const LOCAL = "local";

/** Packs the responses of one step into as few datagrams per client as possible. */
export class ResponseBatcher {
  #responses = new Map<ClientAddress, ClientResponse[]>();
  #responseCount = 0;
  readonly #localClients = new Map<ClientAddress, (response: ClientResponse) => void>();

  constructor(private readonly transport: Transport, private readonly cluster: string, private readonly log: NodeLog) {}

  addLocalClient(receive: (response: ClientResponse) => void): ClientAddress {
    const address = `${LOCAL} ${this.#localClients.size}`;
    this.#localClients.set(address, receive);
    return address;
  }

  add(to: ClientAddress, response: ClientResponse): void {
    if (this.#responses.size === 0) queueMicrotask(() => this.flush());
    this.#responseCount++;
    const others = this.#responses.get(to);
    if (others === undefined) this.#responses.set(to, [response]);
    else others.push(response);
  }

  flushIfLarge(): void {
    if (this.#responseCount >= LARGE_BATCH) this.flush();
  }

  flush(): void {
    const { cluster, log } = this;
    for (const [to, responses] of this.#responses) {
      const receive = this.#localClients.get(to);
      if (receive !== undefined) {
        for (const response of responses) {
          if (log.showsMessages) log.sent(LOCAL, response);
          receive(response);
        }
        continue;
      }
      const { address, isConnected } = parseClient(to);
      if (log.showsMessages) {
        const receiver = formatAddress(address);
        for (const response of responses) log.sent(receiver, response);
      }
      // Over TCP each response gets its own line, which keeps third-party clients simple.
      const maxUnits = isConnected ? 0 : isLoopback(address.hostname) ? MAX_PACKED_UNITS : MAX_REMOTE_UNITS;
      for (const text of encodeResponses(responses, cluster, maxUnits)) {
        this.transport.toClient(to, encodeText(text), () => this.#resendSmaller(to, text));
      }
    }
    // Unlike `clear`, a new map lets V8 collect the old responses early.
    this.#responses = new Map();
    this.#responseCount = 0;
  }

  /** Resends an oversized datagram as individual responses. A response that is too large by itself is abbreviated. */
  #resendSmaller(to: ClientAddress, datagram: string): void {
    const { cluster, responses } = JSON.parse(datagram) as { cluster: string; responses: ClientResponse[] };
    const smaller = responses.length > 1 ? responses : responses.flatMap((one) => withoutAdvice(one) ?? []);
    const isLastTry = smaller.length === 0;
    for (const text of encodeResponses(isLastTry ? responses.map(shortAnswer) : smaller, cluster, 0)) {
      this.transport.toClient(to, encodeText(text), isLastTry ? undefined : () => this.#resendSmaller(to, text));
    }
  }
}
