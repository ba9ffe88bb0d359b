// The table of open requests. Each goes to one node, and is retransmitted until it is answered or times out.
import { InFlightMap } from "../../common/in_flight_map.ts";
import { type ClientRequest, type ClientResponse, idPrefixOf, PING } from "../../protocol/requests.ts";
import { clientRequest } from "../../protocol/wire/client_shapes.ts";
import type { AddressBook } from "../../system/net/address_book.ts";
import type { Connection } from "../../system/net/connection.ts";
import type { AuthFailure } from "../../system/security/auth_failures.ts";
import type { LocalNode } from "../api/local_node.ts";
import { CallTimers } from "./call_timers.ts";
import { isLongPoll, MIN_RETRY_MS, queryNameOf, RetryTiming, type Work, workOf } from "./timing.ts";

/** A request that takes this long suggests that the cluster has moved. */
const LATE_MS = 1000;
const PING_TIMEOUT_MS = 100;
/** A node cannot tell when a client without a connection has left, so its long polls expire unless they are resent. */
const UNCONNECTED_POLL_MS = 2000;

/** A request without its ID. */
export type Question = ClientRequest extends infer R ? R extends ClientRequest ? Omit<R, "requestId"> : never : never;

/** Carries requests to nodes: over UDP and TCP, over HTTPS, or within the process. */
export interface Transport {
  /** Whether requests are rarely lost, so that the first retransmission can wait twice as long. */
  readonly isReliable: boolean;
  /** Called for each transmission that is due. It may be skipped while an earlier one is on its way. */
  send(pending: Pending): void;
  /** Returns whether a long poll needs no retransmissions until the transport calls its `resume`. */
  parks?(pending: Pending): boolean;
  /** Returns whether a large response to the request is arriving. */
  isDownloading?(pending: Pending): boolean;
  /** Called when nobody waits for the response any longer. */
  ended?(pending: Pending): void;
  /** Returns why this node has recently not answered, if that is known. */
  authFailureOf?(node: string): AuthFailure | null;
  /** Returns whether the node has recently answered a datagram, while its connection stayed silent. */
  hasSilentConnection?(node: string): boolean;
  /** A key that the client may read, if it may not read all. */
  readonly readableKey?: string | undefined;
  close?(): void;
}

/** Waits for the responses to one question, which it may have sent to several nodes. */
export interface Caller {
  readonly deadlineMs: number;
  /** Its open requests. The exchange adds and removes them. */
  readonly copies: Pending[];
  /** Whether the question is a write so large that only one of its copies may be on its way. */
  readonly isUpload?: boolean;
  /** Whether it asks for another client, which tracks the cluster's ID by itself. */
  readonly isRelayed?: boolean;
  /** Called once for each request. The response is `null` if the request has timed out or was cancelled. */
  answered(node: string, response: ClientResponse | null): void;
  failed(error: unknown): void;
  /** Called when a request is not answered at once. Most are, so a caller starts its own timers only now. */
  startTimers?(sentAtMs: number): void;
}

/** Distinguishes the cluster that the client follows from others with the same name. */
interface Tracker {
  readonly id: string | undefined;
  accepts(response: ClientResponse): boolean;
  doubt(): void;
}

/** Matches responses to requests. Request IDs are random, so an off-path sender cannot forge a response. */
export class Exchange {
  readonly pending: InFlightMap<string, Pending> = new InFlightMap();
  readonly timing: RetryTiming = new RetryTiming();
  readonly timers: CallTimers = new CallTimers();
  /** The transport to the nodes in other processes. */
  readonly remote: Transport;
  /** The total size of the large writes that wait for an outcome, and so compete for bandwidth. */
  writingBytes = 0;
  closed = false;
  readonly #inProcess: Transport | undefined;
  readonly #pinged = new Set<string>();

  constructor(
    readonly book: AddressBook,
    readonly tracker: Tracker,
    readonly local: LocalNode | undefined,
    connect: (exchange: Exchange) => Transport,
  ) {
    this.remote = connect(this);
    this.#inProcess = local && inProcessTransport(this, local);
  }

  /** Sends a question to one node. The caller may get its response before this returns. */
  start(node: string, question: Question, caller: Caller): void {
    if (this.closed) return caller.answered(node, null);
    const requestId = `${idPrefixOf(question)}${crypto.randomUUID()}`;
    const request: ClientRequest = { ...question, requestId };
    // Requests share datagrams, and one invalid request would make a node discard them all.
    const problem = clientRequest(request);
    if (problem !== null) {
      const reason = `the request is not valid: ${problem}`;
      return caller.answered(node, { result: "refused", reason, cause: "invalid", requestId, node });
    }
    const pending = new Pending(
      this,
      node === this.local?.name ? this.#inProcess! : this.remote,
      caller,
      node,
      request,
    );
    caller.copies.push(pending);
    this.pending.set(requestId, pending);
    pending.send(pending.beganMs);
  }

  /** Asks one node, without failover. Returns `null` if there is no answer in time. */
  ask(
    node: string,
    question: Question,
    timeoutMs: number,
    options?: Partial<Pick<Caller, "copies" | "isRelayed">>,
  ): Promise<ClientResponse | null> {
    return new Promise((resolve, failed) => {
      const deadlineMs = performance.now() + timeoutMs;
      const answered = (_node: string, response: ClientResponse | null): void => resolve(response);
      this.start(node, question, { deadlineMs, copies: [], answered, failed, ...options });
    });
  }

  /**
   * Pings a node before the first call of a query. It answers the ping before it starts the query, so the silence that
   * follows does not mean that it is down.
   */
  pingBeforeNewQuery({ node, query, sent }: Pending): void {
    if (sent > 1 || this.timing.peakMsOf(query) !== undefined || this.#pinged.has(node)) return;
    this.#pinged.add(node);
    const end = (): boolean => this.#pinged.delete(node);
    this.ask(node, PING, PING_TIMEOUT_MS).then(end, end);
  }

  /** Ends the requests that name a session or an instance, because they must not reach another cluster. */
  endClusterRequests(): void {
    for (const pending of [...this.pending.values()]) {
      if (pending.isLongPoll || pending.request.operation === "changes" || pending.work === "write") {
        pending.finish(null);
      }
    }
  }

  /** Ends all waiting requests, and closes the transport. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.timers.close();
    this.remote.close?.();
    for (const pending of [...this.pending.values()]) pending.finish(null);
  }
}

/** A request that waits for its response. All its transmissions have the same ID. */
export class Pending {
  readonly work: Work;
  /** The name of the query that it runs, if any. */
  readonly query: string | undefined;
  readonly isLongPoll: boolean;
  readonly beganMs: number = performance.now();
  isOpen = true;
  /** Number of transmissions so far. */
  sent = 0;
  /** Whether it is a long poll that waits without retransmissions. */
  isParked = false;

  /** The last TCP connection that carried it. */
  connection: Connection | null = null;
  /** When it was handed to that connection. */
  queuedAtMs = 0;
  /** Whether it waits for a connection that is being opened. `undefined` until it first needs one. */
  isConnecting: boolean | undefined;
  /** Whether an open HTTP request carries it. */
  isPosted = false;
  /** Whether the answer of this read, together with the other awaited ones, may overflow the UDP socket's buffer. */
  mayOverflow = false;
  /** Whether the other copies of this large write have stopped waiting for it. */
  isStalled = false;
  /** Whether it was resent by datagram because its connection was stuck. Its latency must not raise the retry delay. */
  hasBypassed = false;
  /** Set once the node has said that the response does not fit into a datagram. Called if TCP fails too. */
  onNoTcp: (() => void) | undefined;

  #sentAtMs = 0;
  /** The time before the last transmission may be due to an outage, so it counts only up to the query's known peak. */
  #queryBeganMs = this.beganMs;
  #isOverdue = false;
  #stopTimer: (() => void) | undefined;

  constructor(
    private readonly exchange: Exchange,
    readonly transport: Transport,
    readonly caller: Caller,
    readonly node: string,
    readonly request: ClientRequest,
  ) {
    this.work = workOf(request);
    this.isLongPoll = isLongPoll(request);
    this.query = this.isLongPoll ? undefined : queryNameOf(request);
  }

  get isLiveQuery(): boolean {
    return this.isLongPoll && this.request.operation === "get";
  }

  /** Whether it is on a connection, or waiting for one. A large request must not be queued again on a slow link. */
  get isOnConnection(): boolean {
    return this.isConnecting || this.isPosted || this.connection?.isClosed === false;
  }

  /**
   * Returns the request as it is sent. It has the tracked cluster's ID, so that a node of another cluster refuses it.
   * A long poll lasts at most `maxPollMs`.
   */
  message(maxPollMs: number = UNCONNECTED_POLL_MS): ClientRequest {
    const { request, exchange: { tracker: { id } } } = this;
    const isBound = id !== undefined && !this.caller.isRelayed && request.operation !== "status";
    const message = isBound ? { ...request, clusterId: id } : request;
    const isTooLong = this.isLongPoll && "timeoutMs" in message && message.timeoutMs > maxPollMs;
    return isTooLong ? { ...message, timeoutMs: maxPollMs } : message;
  }

  /** Returns whether the response is from the tracked cluster. The status of another one ends the request anyway. */
  accepts(response: ClientResponse): boolean {
    if (this.caller.isRelayed || this.exchange.tracker.accepts(response)) return true;
    if (response.result === "status") this.finish(response);
    return false;
  }

  finish(response: ClientResponse | null): void {
    if (!this.isOpen) return;
    const { exchange: { pending, timing }, caller, node, query } = this;
    this.isOpen = false;
    this.#stopTimer?.();
    pending.delete(this.request.requestId);
    caller.copies.splice(caller.copies.indexOf(this), 1);
    this.transport.ended?.(this);
    // The answer to a live query looks like that of a read, but its delay is not latency.
    if (response !== null && !this.hasBypassed && !this.isLiveQuery) {
      const nowMs = performance.now();
      timing.answered(node, this.work, response, nowMs - this.beganMs, this.#isOverdue || this.sent > 1);
      if (query !== undefined) timing.queryAnswered(node, query, nowMs - this.#queryBeganMs);
    }
    try {
      caller.answered(node, response);
    } catch (error) {
      // This may run in the socket's receive loop, or in a step of the local node.
      caller.failed(error);
    }
  }

  /** Ends the wait of a parked long poll, and retransmits it. */
  resume(): void {
    if (!this.isParked || !this.isOpen) return;
    this.#stopTimer?.();
    this.send();
  }

  send(nowMs: number = performance.now()): void {
    const { exchange, transport, caller } = this;
    const leftMs = caller.deadlineMs - nowMs;
    if (leftMs <= 0) return this.finish(null);
    this.isParked = this.isLongPoll && transport.parks?.(this) === true;
    if (this.isParked) return void (this.#stopTimer = exchange.timers.start(leftMs, () => this.finish(null)));
    // Long polls are silent by design, and surveys themselves consist of status requests.
    const isLate = nowMs - this.beganMs >= LATE_MS && !this.isLongPoll && this.request.operation !== "status";
    if (isLate) exchange.tracker.doubt();
    this.#sentAtMs = nowMs;
    if (nowMs > this.beganMs) {
      this.#queryBeganMs = Math.max(nowMs - (exchange.timing.peakMsOf(this.query) ?? 0), this.beganMs);
    }
    if (caller.copies.length === 1 || !this.isCoveredByOtherCopy()) {
      this.sent++;
      transport.send(this);
    }
    if (!this.isOpen) return;
    // Most requests are answered within the shortest retry delay, and need no estimate of the actual one.
    const delayMs = this.#stopTimer === undefined ? Math.min(MIN_RETRY_MS, leftMs / 2) : this.#retryDelayMs();
    this.#stopTimer = exchange.timers.start(delayMs, () => this.#retryAfter(delayMs), nowMs);
  }

  /** Returns whether another node is receiving this large write, or sending a large response to this request. */
  isCoveredByOtherCopy(): boolean {
    const { copies, isUpload } = this.caller;
    return copies.some((copy) =>
      copy !== this && (isUpload ? !copy.isStalled && copy.isOnConnection : copy.transport.isDownloading?.(copy))
    );
  }

  #retryDelayMs(): number {
    const { deadlineMs } = this.caller;
    const attempts = Math.max(this.sent + Number(this.transport.isReliable), 1);
    // The cap gives even a slow node a retry before the deadline.
    const delayMs = this.exchange.timing.retryDelayMs(this.node, this.work, attempts, (deadlineMs - this.beganMs) / 2);
    return Math.min(delayMs, deadlineMs - this.#sentAtMs);
  }

  /** Retransmits the request if that is due `waitedMs` after the last transmission, and otherwise waits longer. */
  #retryAfter(waitedMs: number): void {
    const { timing, timers } = this.exchange;
    this.caller.startTimers?.(this.beganMs);
    const delayMs = this.#retryDelayMs();
    // One slow query must not delay the retries of other reads, so it counts as late even if it is not resent.
    if (delayMs <= waitedMs) this.#isOverdue = true;
    const restMs = delayMs > waitedMs
      ? this.#sentAtMs + delayMs - performance.now()
      : timing.patienceMs(this, this.caller.deadlineMs, "retry");
    if (restMs <= 0 && delayMs <= waitedMs) return this.send();
    this.#stopTimer = timers.start(Math.max(restMs, 0), () => this.#retryAfter(Infinity));
  }
}

function inProcessTransport(exchange: Exchange, local: LocalNode): Transport {
  const send = local.connect((response) => {
    const pending = exchange.pending.get(response.requestId);
    if (pending?.accepts(response)) pending.finish(response);
  });
  // There may be thousands of relayed polls and live queries, so they are sent once, with their whole timeout.
  const isSentOnce = (pending: Pending): boolean => pending.caller.isRelayed || pending.isLiveQuery;
  return {
    isReliable: true,
    send(pending) {
      if (pending.query !== undefined) exchange.pingBeforeNewQuery(pending);
      send(pending.message(pending.isLongPoll && isSentOnce(pending) ? Infinity : undefined));
    },
    parks: (pending) => isSentOnce(pending) && pending.sent > 0,
  };
}
