// The way back to a node's clients. The node treats a client's address as opaque. It is "local NUMBER" for a client in
// this process, and otherwise "[NAME PROTECTION ]HOST:PORT[ tcp]".
import type { ClientAddress } from "../../node/ports.ts";
import type { ClientResponse } from "../../protocol/requests.ts";
import { encodeResponses, MAX_PACKED_UNITS, MAX_REMOTE_UNITS } from "../../protocol/wire/datagram.ts";
import { shortAnswer, withoutAdvice } from "../../protocol/wire/large_answers.ts";
import { formatAddress, isLoopback } from "../../system/net/addresses.ts";
import type { Connection } from "../../system/net/connection.ts";
import { encodeText } from "../../system/platform/bytes.ts";
import { PLAIN, type Protection } from "../../system/security/message_security.ts";
import type { NodeLog } from "./log.ts";
import type { Origin, Transport } from "./transport.ts";

/**
 * Smallest batch that is sent ahead of a save. Smaller ones wait, so that their clients' next updates share a fuller
 * entry.
 */
const LARGE_BATCH = 65;
/** Each client name and secret on a connection has its own address. */
const MAX_CLIENTS_PER_CONNECTION = 64;

/** The name of a client in this process, in the log. */
export const LOCAL = "local";

/** The parts of a remote client's address. */
interface Route {
  /** Empty if the client is unauthenticated. */
  readonly name: string;
  readonly protection: Protection;
  /** `null` if the client's connection has closed. */
  readonly to: Deno.NetAddr | Connection | null;
}

/** Gives each client an address, and packs the responses of one step into as few datagrams per client as possible. */
export class Clients {
  readonly #local = new Map<ClientAddress, (response: ClientResponse) => void>();
  readonly #connections = new Map<ClientAddress, Connection>();
  readonly #clientsOf = new Map<Connection, ClientAddress[]>();
  #responses = new Map<ClientAddress, ClientResponse[]>();
  #responseCount = 0;

  constructor(private readonly transport: Transport, private readonly cluster: string, private readonly log: NodeLog) {}

  addLocal(receive: (response: ClientResponse) => void): ClientAddress {
    const client = `${LOCAL} ${this.#local.size}`;
    this.#local.set(client, receive);
    return client;
  }

  /** Returns the address of a message's sender, and registers its connection, if any. */
  addRemote({ from, connection, verifiedName, protection }: Origin): ClientAddress {
    const address = verifiedName === null
      ? formatAddress(from)
      : `${verifiedName} ${protection} ${formatAddress(from)}`;
    if (connection === null) return address;
    const client = `${address} tcp`;
    connection.isVerified = true;
    if (this.#connections.get(client) === connection) return client;
    const clients = [...this.#clientsOf.get(connection) ?? [], client];
    this.#connections.set(client, connection);
    this.#clientsOf.set(connection, clients);
    if (clients.length > MAX_CLIENTS_PER_CONNECTION) connection.close();
    return client;
  }

  /** Forgets a connection that has closed, and returns its clients. */
  remove(connection: Connection): ClientAddress[] {
    const clients = this.#clientsOf.get(connection)?.filter((client) => this.#connections.get(client) === connection);
    for (const client of clients ?? []) this.#connections.delete(client);
    this.#clientsOf.delete(connection);
    return clients ?? [];
  }

  /** Responds to a client once the step has ended, best effort. */
  respond(client: ClientAddress, response: ClientResponse): void {
    if (response.result === "proposed") this.transport.traffic.outcomes[response.outcome]++;
    if (this.#responseCount++ === 0) queueMicrotask(this.flush);
    const others = this.#responses.get(client);
    if (others === undefined) this.#responses.set(client, [response]);
    else others.push(response);
  }

  /** Called before a save blocks the process. Responses queued by then do not depend on that save. */
  beforeSave(): void {
    if (this.#responseCount >= LARGE_BATCH) this.flush();
  }

  readonly flush = (): void => {
    const { cluster, log } = this;
    for (const [client, responses] of this.#responses) {
      const receive = this.#local.get(client);
      if (receive !== undefined) {
        for (const response of responses) {
          if (log.showsMessages) log.sent(LOCAL, response);
          receive(response);
        }
        continue;
      }
      const [route, address] = this.#routeTo(client);
      if (log.showsMessages) { for (const response of responses) log.sent(address, response); }
      // Over TCP each response gets its own line, which keeps third-party clients simple.
      const hostname = route.to !== null && "hostname" in route.to ? route.to.hostname : null;
      const maxUnits = hostname === null ? 0 : isLoopback(hostname) ? MAX_PACKED_UNITS : MAX_REMOTE_UNITS;
      for (const text of encodeResponses(responses, cluster, maxUnits)) this.#send(route, text);
    }
    // Unlike `clear`, a new map lets V8 collect the old responses early.
    this.#responses = new Map();
    this.#responseCount = 0;
  };

  /** Answers a message that the node will not see. */
  refuse(origin: Origin, response: ClientResponse, cluster: string): void {
    const [route] = this.#routeTo(this.addRemote(origin));
    this.#send(route, encodeResponses([response], cluster)[0]!, true);
  }

  /** Takes an address apart. Also returns its "HOST:PORT". */
  #routeTo(client: ClientAddress): [Route, address: string] {
    const words = client.split(" ");
    const isConnected = words.at(-1) === "tcp";
    const address = words.at(isConnected ? -2 : -1)!;
    const [name = "", protection = PLAIN] = words.length > 2 ? words : [];
    if (isConnected) return [{ name, protection, to: this.#connections.get(client) ?? null }, address];
    const colon = address.lastIndexOf(":");
    const hostname = address[0] === "[" ? address.slice(1, colon - 1) : address.slice(0, colon);
    return [{ name, protection, to: { transport: "udp", hostname, port: Number(address.slice(colon + 1)) } }, address];
  }

  #send(route: Route, text: string, isLastTry = false): void {
    const { security } = this.transport.options;
    const bytes = security === null ? encodeText(text) : security.seal(route.name, encodeText(text), route.protection);
    // There are no bytes if the client's secret was retired after the request arrived.
    if (bytes === null || route.to === null) return;
    this.transport.send(route.to, bytes, isLastTry ? undefined : () => this.#resendSmaller(route, text));
  }

  /** Resends an oversized datagram as individual responses. A response that is too large by itself is abbreviated. */
  #resendSmaller(route: Route, datagram: string): void {
    const { responses } = JSON.parse(datagram) as { responses: ClientResponse[] };
    const smaller = responses.length > 1 ? responses : responses.flatMap((one) => withoutAdvice(one) ?? []);
    const isLastTry = smaller.length === 0;
    for (const text of encodeResponses(isLastTry ? responses.map(shortAnswer) : smaller, this.cluster, 0)) {
      this.#send(route, text, isLastTry);
    }
  }
}
