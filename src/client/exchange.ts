// Retransmits requests until they are answered or time out.
import { type ClientRequest, type ClientResponse, OPEN_ID } from "../protocol/requests.ts";
import type { Connection } from "../net/connection.ts";
import { receiveAll } from "../net/datagram_socket.ts";
import { platform } from "../platform/platform.ts";
import { type AuthFailure, parseAuthFailure, parsePlaintextRefusal } from "../security/auth_failures.ts";
import { fingerprintIn, PLAIN, type Protection } from "../security/message_security.ts";
import { MIN_RELOAD_INTERVAL_MS, RELOAD_INTERVAL_MS } from "../security/secret_file.ts";
import { clientRequest } from "../wire/client_shapes.ts";
import { decodeDatagram } from "../wire/datagram.ts";
import { noTcp } from "./blocked_tcp.ts";
import { CallTimers } from "./call_timers.ts";
import { Downloads } from "./downloads.ts";
import { legacyCauseOf } from "./legacy_causes.ts";
import { isLongPoll, RetryTiming, workOf } from "./retry_timing.ts";
import { type ExchangeOptions, isInFlightOverTcp, type Pending, TCP_ID_SUFFIX, Transmitter } from "./transmitter.ts";

/** A request that takes this long suggests that the cluster has moved. */
const LATE_MS = 1000;
/** How long an authentication failure is reported as the reason for a node's silence. */
const AUTH_FAILURE_MS = 3000;

/** A request without its ID. */
export type Question = ClientRequest extends infer R ? R extends ClientRequest ? Omit<R, "requestId"> : never : never;

export interface AskOptions {
  readonly timeoutMs: number;
  /** Holds the open requests of one call, so that it can end them. An `AbortSignal` would cost more than a local node's answer. */
  readonly copies?: Pending[];
  /** Whether the request is so large that only one of its copies may be on its way. */
  readonly isUpload?: boolean;
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Matches responses to requests. Request IDs are random, so an off-path sender cannot forge a response. */
export class Exchange {
  readonly timing: RetryTiming = new RetryTiming();
  readonly timers: CallTimers = new CallTimers();
  #pending = new Map<string, Pending>();
  readonly downloads: Downloads = new Downloads(this.#pending);
  /** The size of the large writes that wait for an outcome. They share the links. */
  writingBytes = 0;
  readonly #transmitter: Transmitter;
  /** The last authentication failure of each node that has not responded since. */
  readonly #authFailures = new Map<string, { readonly failure: AuthFailure | null; readonly atMs: number }>();
  /** How the last requests were protected. */
  #protection: Protection = PLAIN;
  #stopSecretsTimer: (() => void) | null = null;
  #closed = false;

  /** Starts receiving on the socket. */
  constructor(readonly options: ExchangeOptions) {
    this.#transmitter = new Transmitter(options, {
      sending: (batch) => this.#reloadSecrets(batch),
      received: (line, connection) => this.#receivedLine(line, connection),
      receivedPart: (connection, bytes) => this.downloads.progressed(connection, bytes),
      closed: (connection) => {
        this.downloads.ended(connection);
        this.#resumeWatches(connection);
      },
      receivedLocally: (response) => {
        const pending = this.#pending.get(response.requestId);
        if (pending !== undefined && this.#accepts(pending, response)) pending.finish(response);
      },
    });
    receiveAll(options.socket, (bytes, from) => this.#received(bytes, from, false)).catch(() => this.close());
  }

  /** Asks a node; returns `null` if there is no answer in time. All copies of the request have the same ID. */
  ask(
    node: string,
    question: Question,
    { timeoutMs, copies = [], isUpload }: AskOptions,
  ): Promise<ClientResponse | null> {
    if (this.#closed) return Promise.resolve(null);
    const requestId = `${OPEN_ID}${crypto.randomUUID()}`;
    const request: ClientRequest = { ...question, requestId };
    // Requests share datagrams, and one invalid request would make a node discard them all.
    const problem = clientRequest(request);
    if (problem !== null) {
      return Promise.resolve({
        result: "refused",
        reason: `the request is not valid: ${problem}`,
        cause: "invalid",
        requestId,
        node,
      });
    }
    const work = workOf(question);
    const beganMs = performance.now();
    const deadlineMs = beganMs + timeoutMs;
    return new Promise((resolve, reject) => {
      let stopTimer = () => {};
      const finish = (response: ClientResponse | null) => {
        stopTimer();
        if (this.#pending.delete(requestId)) copies.splice(copies.indexOf(pending), 1);
        if (response !== null && !pending.hasBypassed) {
          this.timing.answered(node, work, response, performance.now() - beganMs, pending.sent > 1);
        }
        resolve(response);
      };
      const abort = () => finish(null);
      const pending: Pending = { node, request, copies, finish, fail: reject, sent: 0, connection: null };
      const send = () => {
        const leftMs = deadlineMs - performance.now();
        if (leftMs <= 0) return finish(null);
        pending.resume = undefined;
        if (isLongPoll(request) && pending.connection?.isClosed === false) {
          stopTimer = this.timers.start(leftMs, abort);
          pending.resume = () => {
            stopTimer();
            send();
          };
          return this.#watchSecrets();
        }
        // Watches are silent by design, and surveys must not cause further surveys.
        const isLate = performance.now() - beganMs >= LATE_MS && !isLongPoll(request) &&
          request.operation !== "status";
        if (isLate) this.options.tracker.doubt();
        const mustWait = isUpload
          ? copies.some((copy) => copy !== pending && !copy.isStalled && isInFlightOverTcp(copy))
          : this.downloads.isAnsweredElsewhere(pending);
        if (!mustWait) this.#transmitter.sendSoon(pending);
        // Cap the delay, so that even a slow node gets a retry before the deadline.
        const retryDelayMs = this.timing.retryDelayMs(node, work, pending.sent + 1, timeoutMs / 2);
        stopTimer = this.timers.start(Math.min(retryDelayMs, leftMs), send);
      };
      copies.push(pending);
      this.#pending.set(requestId, pending);
      send();
    });
  }

  /** Returns the authentication failure that this node recently reported, if any. */
  authFailureOf(node: string): AuthFailure | null {
    const last = this.#authFailures.get(node);
    return last !== undefined && performance.now() - last.atMs < AUTH_FAILURE_MS ? last.failure : null;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get isWaiting(): boolean {
    return this.#pending.size > 0;
  }

  /** Ends the requests that name a session or an instance, because they must not reach another cluster. */
  endClusterRequests(): void {
    for (const { request, finish } of [...this.#pending.values()]) {
      if (["watch", "changes"].includes(request.operation) || workOf(request) === "write") finish(null);
    }
  }

  /** Ends all waiting requests, and closes the socket. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stopSecretsTimer?.();
    this.timers.close();
    this.options.socket.close();
    this.#transmitter.connections.close();
    for (const { finish } of [...this.#pending.values()]) finish(null);
  }

  /** Resends pending requests after negotiation shows that the node could not decrypt them. */
  #resendTo(node: string): void {
    for (const pending of this.#pending.values()) if (pending.node === node) this.#transmitter.sendSoon(pending);
  }

  /** Reloads the secret file, sooner when retransmitting, because a rotated secret may be the cause. */
  #reloadSecrets(batch: readonly Pending[]): void {
    const { security } = this.options;
    if (security === null) return;
    security.refresh(batch.some(({ sent }) => sent > 0) ? MIN_RELOAD_INTERVAL_MS : RELOAD_INTERVAL_MS);
    if (security.protection === this.#protection) return;
    this.#protection = security.protection;
    // Responses use the secret of their request, which is being retired, so resend over TCP with the new one.
    for (const pending of this.#pending.values()) pending.connection = null;
    this.#resumeWatches(null);
  }

  /** Parked watches send nothing, so they need a timer to notice a rotation. */
  #watchSecrets(): void {
    if (this.options.security === null) return;
    this.#stopSecretsTimer ??= platform.startTimer(RELOAD_INTERVAL_MS / 2, () => {
      this.#stopSecretsTimer = null;
      this.#reloadSecrets([]);
      if ([...this.#pending.values()].some(({ resume }) => resume)) this.#watchSecrets();
    });
  }

  #resumeWatches(connection: Connection | null): void {
    if (this.#closed) return;
    for (const pending of this.#pending.values()) {
      if (pending.connection !== connection) continue;
      if (connection !== null) this.options.tracker.doubt();
      pending.resume?.();
    }
  }

  #receivedLine(line: Uint8Array, connection: Connection): void {
    this.downloads.ended(connection);
    const refusal = parsePlaintextRefusal(line);
    if (refusal === null) return this.#received(line, connection.stream.address, true);
    const node = [...this.#pending.values()].find(({ node }) => this.#transmitter.connections.to(node) === connection)
      ?.node;
    if (node === undefined) return;
    const failure = parseAuthFailure(
      refusal,
      node,
      this.#protection === PLAIN ? null : fingerprintIn(this.#protection),
    );
    this.#authFailures.set(node, { failure, atMs: performance.now() });
  }

  #received(bytes: Uint8Array, from: Deno.NetAddr, isConnected: boolean): void {
    const { security } = this.options;
    const opened = security === null ? { sender: null, payload: bytes, protection: PLAIN } : security.open(bytes);
    if ("refused" in opened) return;
    const { sender, payload, protection } = opened;
    const decoded = decodeDatagram(decoder.decode(payload));
    if (decoded.kind !== "responses") return;
    if (sender !== null) this.#transmitter.negotiation?.heard(sender, protection);
    for (const response of decoded.responses) {
      if (sender !== null && this.#transmitter.negotiation?.refused(sender, response.requestId)) this.#resendTo(sender);
      const pending = this.#pending.get(
        isConnected ? response.requestId.replace(TCP_ID_SUFFIX, "") : response.requestId,
      );
      if (pending === undefined || (sender !== null && sender !== pending.node)) continue;
      this.#authFailures.delete(pending.node);
      if (!this.#accepts(pending, response)) {
        // Ignore the route too: the node of the right cluster may be at another address.
        pending.connection = null;
        if (isConnected && response.result !== "status") pending.resume?.();
        continue;
      }
      if (response.result === "refused" && (response.cause ?? legacyCauseOf(response)) === "use_tcp") {
        if (this.downloads.isAnsweredElsewhere(pending)) continue;
        const reason = `the answer of node ${pending.node} is too large for UDP, and ${noTcp([from])}`;
        this.#transmitter.switchToTcp(pending, () => pending.finish({ ...response, reason, cause: "use_tcp" }));
        continue;
      }
      this.#transmitter.answered(pending.node, bytes, from, isConnected);
      pending.finish(response);
    }
  }

  /** Returns whether the response is from the tracked cluster. The status of another cluster ends its request anyway. */
  #accepts(pending: Pending, response: ClientResponse): boolean {
    const isAccepted = this.options.tracker.accepts(response);
    if (!isAccepted && response.result === "status") pending.finish(response);
    return isAccepted;
  }
}
