// Sends requests until they are answered or their time is up: first as datagrams, and over a connection if that does not help.
import { type ClientRequest, type ClientResponse, OPEN_ID } from "../node/requests.ts";
import type { AddressBook } from "../net/address_book.ts";
import { isLoopback } from "../net/addresses.ts";
import { encodeText } from "../platform/bytes.ts";
import type { Connection } from "../net/connection.ts";
import { Connections } from "../net/connections.ts";
import { type DatagramSocket, maxDatagramBytes, receiveAll } from "../net/datagram_socket.ts";
import { isNamed } from "../platform/errors.ts";
import { platform } from "../platform/platform.ts";
import { CipherNegotiation, type Letter } from "../security/cipher_negotiation.ts";
import { type AuthFailure, objectionIn, unsealedRefusalIn } from "../security/auth_failures.ts";
import { fingerprintIn, type MessageSecurity, PLAIN, type Protection } from "../security/message_security.ts";
import { ROUTINE_LOOK_MS, URGENT_LOOK_MS } from "../security/secret_file.ts";
import { clientRequest } from "../wire/client_shapes.ts";
import { decodeDatagram, encodeRequests, MAX_PACKED_UNITS, MAX_REMOTE_UNITS } from "../wire/datagram.ts";
import { ASK_OVER_TCP } from "../wire/large_answers.ts";
import { Pace, workOf } from "./pace.ts";

/** After how many datagrams without an answer to try a connection. */
const MAX_UNANSWERED = 2;
/**
 * A node answers all copies of a waiting request once, perhaps by a datagram that cannot arrive. So this ends the ID of a read that travels
 * over a connection, which then gets an answer of its own.
 */
const CONNECTED = "~";
/** Other requests must not wait twice at a node. The connection repeats them with one of so many datagrams, and the node then has the answer. */
const REPEAT_EVERY = 5;
/** How long a node counts as one of the first release, in milliseconds. It may be upgraded meanwhile. */
const SIGNED_MS = 10_000;
/** How long an objection explains why a node is silent, in milliseconds. */
const OBJECTION_MS = 3000;

/** A request without its ID. */
export type Question = ClientRequest extends infer R ? R extends ClientRequest ? Omit<R, "requestId"> : never : never;

/** The options of a question. */
export interface AskOptions {
  /** How long to wait for an answer, in milliseconds. */
  readonly timeoutMs: number;
  /** Ends the wait. */
  readonly signal?: AbortSignal;
}

/** The parts of an exchange. */
export interface ExchangeOptions {
  /** The socket. `close` closes it. */
  readonly socket: DatagramSocket;
  /** The cluster's name. */
  readonly cluster: string;
  /** The addresses of the nodes. */
  readonly book: AddressBook;
  /** Protects messages, if there is a secret. */
  readonly seal: MessageSecurity | null;
}

interface Pending {
  readonly node: string;
  readonly request: ClientRequest;
  readonly finish: (response: ClientResponse | null) => void;
  readonly fail: (error: unknown) => void;
  /** How often it was sent. */
  sent: number;
  /** Whether it waits for a connection that is being opened. */
  isWaiting?: boolean;
  /** The last connection that carried it. */
  connection: Connection | null;
}

function isRead({ operation }: ClientRequest): boolean {
  return operation === "get" || operation === "status";
}

/** Returns whether a connection takes care of the request. A large one must not be queued again and again on a long link. */
function isUnderWay({ isWaiting = false, connection }: Pending): boolean {
  return isWaiting || (connection !== null && !connection.isClosed);
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Matches answers with requests. Request IDs are random, so nobody can guess them. */
export class Exchange {
  /** Knows how long answers take. */
  readonly pace: Pace = new Pace();
  #pending = new Map<string, Pending>();
  /** Requests to send at the end of this step, by node. */
  #outbox = new Map<string, Pending[]>();
  readonly #connections = new Connections((line, connection) => this.#receivedLine(line, connection));
  /** Nodes whose answers probably arrive only over a connection. They are asked there at once. */
  readonly #unreached = new Set<string>();
  readonly #forms: CipherNegotiation | null;
  /** The last objection of each node that has not answered since. */
  readonly #objections = new Map<string, { readonly objection: AuthFailure | null; readonly atMs: number }>();
  /** How the last requests were protected. */
  #manner: Protection = PLAIN;
  #closed = false;

  /** Listens from now on. */
  constructor(readonly options: ExchangeOptions) {
    this.#forms = options.seal && new CipherNegotiation(options.seal, SIGNED_MS);
    receiveAll(options.socket, (bytes, from) => this.#received(bytes, from, false)).catch(() => this.close());
  }

  /** Asks a node; returns `null` if there is no answer in time. All copies of the request have the same ID. */
  ask(node: string, question: Question, { timeoutMs, signal }: AskOptions): Promise<ClientResponse | null> {
    if (signal?.aborted || this.#closed) return Promise.resolve(null);
    const requestId = `${OPEN_ID}${crypto.randomUUID()}`;
    const request: ClientRequest = { ...question, requestId };
    // Requests share datagrams, and one invalid request would make a node discard them all.
    const trouble = clientRequest(request);
    if (trouble !== null) {
      return Promise.resolve({ result: "refused", reason: `the request is not valid: ${trouble}`, requestId, node });
    }
    const work = workOf(question);
    const beganMs = performance.now();
    const deadlineMs = beganMs + timeoutMs;
    return new Promise((resolve, reject) => {
      let stopTimer = () => {};
      const finish = (response: ClientResponse | null) => {
        stopTimer();
        this.#pending.delete(requestId);
        signal?.removeEventListener("abort", giveUp);
        if (response !== null) this.pace.answered(node, work, response, performance.now() - beganMs, pending.sent > 1);
        resolve(response);
      };
      const giveUp = () => finish(null);
      const pending: Pending = { node, request, finish, fail: reject, sent: 0, connection: null };
      const send = () => {
        const leftMs = deadlineMs - performance.now();
        if (leftMs <= 0) return finish(null);
        this.#sendSoon(pending);
        // However slow the node has been, a call has time for a second copy.
        const pauseMs = this.pace.pauseMs(node, work, pending.sent + 1, timeoutMs / 2);
        stopTimer = platform.startTimer(Math.min(pauseMs, leftMs), send);
      };
      signal?.addEventListener("abort", giveUp);
      this.#pending.set(requestId, pending);
      send();
    });
  }

  /** Returns why the node does not answer, if it has just said so. */
  objectionOf(node: string): AuthFailure | null {
    const last = this.#objections.get(node);
    return last !== undefined && performance.now() - last.atMs < OBJECTION_MS ? last.objection : null;
  }

  /** Whether it has been closed. */
  get closed(): boolean {
    return this.#closed;
  }

  /** Ends all waiting requests, and closes the socket. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.options.socket.close();
    this.#connections.close();
    for (const { finish } of [...this.#pending.values()]) finish(null);
  }

  /** Requests to the same node share a datagram. */
  #sendSoon(pending: Pending): void {
    const others = this.#outbox.get(pending.node);
    if (others !== undefined) return void others.push(pending);
    if (this.#outbox.size === 0) queueMicrotask(() => this.#sendAll());
    this.#outbox.set(pending.node, [pending]);
  }

  /** The node has turned out to be one of the first release, which did not understand the requests. */
  #askAgain(node: string): void {
    for (const pending of this.#pending.values()) if (pending.node === node) this.#sendSoon(pending);
  }

  /** Goes on with a changed secret file. It may be the reason why a request has to be sent again. */
  #followSecrets(all: readonly Pending[]): void {
    const { seal } = this.options;
    if (seal === null) return;
    seal.refresh(all.some(({ sent }) => sent > 0) ? URGENT_LOOK_MS : ROUTINE_LOOK_MS);
    if (seal.manner === this.#manner) return;
    this.#manner = seal.manner;
    // An answer has the secret of its request, which will soon be given up. So connections must carry the requests once more.
    for (const pending of this.#pending.values()) pending.connection = null;
  }

  #sendAll(): void {
    for (const [node, all] of this.#outbox) {
      this.#followSecrets(all);
      for (const pending of all) pending.sent++;
      const addresses = this.options.book.addressesOf(node);
      const maxUnits = addresses.every(({ hostname }) => isLoopback(hostname)) ? MAX_PACKED_UNITS : MAX_REMOTE_UNITS;
      const large: Uint8Array[] = [];
      if (all.some(({ sent }) => sent > MAX_UNANSWERED)) this.#forms?.doubt(node);
      for (const { bytes, question } of this.#encode(node, all.map(({ request }) => request), maxUnits)) {
        const datagram = question ?? bytes;
        const isSmall = addresses.every((address) => datagram.length <= maxDatagramBytes(address));
        if (!isSmall) large.push(bytes);
        if (isSmall) this.#send(addresses, datagram, all);
        else if (question !== null) this.#send(addresses, this.#forms!.ask(node), all);
      }
      const isUnreached = this.#unreached.has(node) && this.#connections.to(node) !== null;
      for (const pending of large.length === 0 ? all : []) {
        if (pending.sent % REPEAT_EVERY === 0 && !isRead(pending.request)) pending.connection = null;
      }
      const late = all.filter((pending) =>
        (large.length > 0 || isUnreached || pending.sent > MAX_UNANSWERED) &&
        !isUnderWay(pending)
      );
      this.#connect(node, late, () => {
        for (const bytes of large) this.#send(addresses, bytes, all);
      });
    }
    this.#outbox.clear();
  }

  /** Sends requests over a connection. If there is none, calls `otherwise`. */
  #connect(node: string, all: readonly Pending[], otherwise: () => void): void {
    let isRefused = false;
    const settle = (connection: Connection | null) => {
      for (const pending of all) Object.assign(pending, { connection, isWaiting: false });
    };
    for (const pending of all) pending.isWaiting = true;
    const requests = all.map(({ request }) =>
      isRead(request) ? { ...request, requestId: request.requestId + CONNECTED } : request
    );
    for (const { bytes } of this.#encode(node, requests, MAX_PACKED_UNITS)) {
      const line = this.options.seal?.toLine(bytes) ?? bytes;
      this.#connections.send(node, () => this.options.book.allAddressesOf(node), line, () => {
        settle(null);
        if (!isRefused) otherwise();
        isRefused = true;
      }, settle);
    }
  }

  #encode(node: string, requests: readonly ClientRequest[], maxUnits: number): Letter[] {
    return encodeRequests(requests, this.options.cluster, maxUnits).map((text) => {
      const bytes = encodeText(text);
      return this.#forms?.write(node, bytes) ?? { bytes, question: null };
    });
  }

  #send(addresses: readonly Deno.NetAddr[], bytes: Uint8Array, all: readonly Pending[]): void {
    for (const address of addresses) {
      this.options.socket.send(bytes, address).catch((error) => {
        // A datagram that cannot be sent counts as lost, unless the program has no permission to send.
        if (isNamed(error, "NotCapable")) { for (const { fail } of all) fail(error); }
      });
    }
  }

  #receivedLine(line: Uint8Array, connection: Connection): void {
    const refusal = unsealedRefusalIn(line);
    if (refusal === null) return this.#received(line, connection.stream.address, true);
    const node = [...this.#pending.values()].find(({ node }) => this.#connections.to(node) === connection)?.node;
    if (node === undefined) return;
    const objection = objectionIn(refusal, node, this.#manner === PLAIN ? null : fingerprintIn(this.#manner));
    this.#objections.set(node, { objection, atMs: performance.now() });
  }

  #received(bytes: Uint8Array, from: Deno.NetAddr, isConnected: boolean): void {
    const { seal, book } = this.options;
    const opened = seal === null ? { sender: null, payload: bytes, manner: PLAIN } : seal.open(bytes);
    if ("refused" in opened) return;
    const { sender, payload, manner } = opened;
    const decoded = decodeDatagram(decoder.decode(payload));
    if (decoded.kind !== "responses") return;
    if (sender !== null) this.#forms?.heard(sender, manner);
    for (const response of decoded.responses) {
      if (sender !== null && this.#forms?.refused(sender, response.requestId)) this.#askAgain(sender);
      const pending = this.#pending.get(isConnected ? response.requestId.replace(CONNECTED, "") : response.requestId);
      if (pending === undefined || (sender !== null && sender !== pending.node)) continue;
      this.#objections.delete(pending.node);
      if (response.result === "refused" && response.reason === ASK_OVER_TCP) {
        if (!isRead(pending.request)) pending.connection = null;
        this.#connections.insist(pending.node);
        if (!isUnderWay(pending)) this.#connect(pending.node, [pending], () => pending.finish(response));
        continue;
      }
      const isLarge = bytes.length > maxDatagramBytes(from);
      if (!isConnected) {
        book.heard(pending.node, from);
        if (isLarge) this.#unreached.delete(pending.node);
      } else if (isLarge || !book.isHeard(pending.node)) this.#unreached.add(pending.node);
      pending.finish(response);
    }
  }
}
