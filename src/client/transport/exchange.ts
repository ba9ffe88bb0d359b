// Retransmits requests until they are answered or time out.
import { BRIEF, BRIEF_ID, type ClientRequest, type ClientResponse, OPEN_ID } from "../../protocol/requests.ts";
import { clientRequest } from "../../protocol/wire/client_shapes.ts";
import { CallTimers } from "./call_timers.ts";
import { Downloads } from "./downloads.ts";
import { InFlightMap } from "../../common/in_flight_map.ts";
import type { ExchangeOptions, Link, Pending } from "./link.ts";
import { isLiveQuery, isLongPoll, queryNameOf, RetryTiming, workOf } from "./retry_timing.ts";
import { isInFlightOverTcp } from "./transmitter.ts";

/** A request that takes this long suggests that the cluster has moved. */
const LATE_MS = 1000;

/** A request without its ID. */
export type Question = ClientRequest extends infer R ? R extends ClientRequest ? Omit<R, "requestId"> : never : never;

export interface AskOptions {
  readonly timeoutMs: number;
  /**
   * Holds the open requests of one call, so that it can end them. An `AbortSignal` would cost more than a local node's
   * answer.
   */
  readonly copies?: Pending[];
  /** Whether the request is so large that only one of its copies may be on its way. */
  readonly isUpload?: boolean;
  /** See `Pending.isRelayed`. */
  readonly isRelayed?: boolean;
}

/** Matches responses to requests. Request IDs are random, so an off-path sender cannot forge a response. */
export class Exchange {
  readonly timing: RetryTiming = new RetryTiming();
  readonly timers: CallTimers = new CallTimers();
  readonly pending: InFlightMap<string, Pending> = new InFlightMap();
  readonly downloads: Downloads = new Downloads(this.pending);
  /** The total size of the large writes that wait for an outcome, and so compete for bandwidth. */
  writingBytes = 0;
  readonly link: Link;
  #closed = false;

  constructor(readonly options: ExchangeOptions, connect: (exchange: Exchange) => Link) {
    this.link = connect(this);
  }

  /** Asks a node; returns `null` if there is no answer in time. All copies of the request have the same ID. */
  ask(
    node: string,
    question: Question,
    { timeoutMs, copies = [], isUpload, isRelayed = false }: AskOptions,
  ): Promise<ClientResponse | null> {
    if (this.#closed) return Promise.resolve(null);
    const requestId = `${BRIEF in question ? BRIEF_ID : OPEN_ID}${crypto.randomUUID()}`;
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
    return new Promise((resolve, fail) => {
      let stopTimer = () => {};
      // The time before the last transmission may be due to an outage, so it counts only up to the query's known peak.
      let countsFromMs = beganMs;
      let isOverdue = false;
      const finish = (response: ClientResponse | null) => {
        stopTimer();
        if (this.pending.delete(requestId)) copies.splice(copies.indexOf(pending), 1);
        this.link.ended?.(pending);
        // The answer to a live query looks like that of a read, but its delay is not latency.
        if (response !== null && !pending.hasBypassed && !isLiveQuery(request)) {
          const nowMs = performance.now();
          this.timing.answered(node, work, response, nowMs - beganMs, isOverdue || pending.sent > 1);
          if (pending.query !== undefined) this.timing.queryAnswered(node, pending.query, nowMs - countsFromMs);
        }
        resolve(response);
      };
      const abort = () => finish(null);
      const pending: Pending = {
        node,
        request,
        copies,
        query: queryNameOf(request),
        beganMs,
        deadlineMs,
        finish,
        fail,
        sent: 0,
        connection: null,
        isRelayed,
      };
      const send = (nowMs = performance.now()) => {
        const leftMs = deadlineMs - nowMs;
        if (leftMs <= 0) return finish(null);
        pending.resume = undefined;
        if (isLongPoll(request) && this.link.parks?.(pending)) {
          stopTimer = this.timers.start(leftMs, abort);
          pending.resume = () => {
            stopTimer();
            send();
          };
          return;
        }
        // A late answer triggers a survey, except for long polls, which are silent by design, and status requests,
        // which surveys use.
        const isLate = nowMs - beganMs >= LATE_MS && !isLongPoll(request) &&
          request.operation !== "status";
        if (isLate) this.options.tracker.doubt();
        const mustWait = isUpload
          ? copies.some((copy) => copy !== pending && !copy.isStalled && isInFlightOverTcp(copy))
          : this.downloads.isAnsweredElsewhere(pending);
        if (!mustWait) this.link.send(pending);
        countsFromMs = Math.max(nowMs - (this.timing.peakMsOf(pending.query) ?? 0), beganMs);
        // Cap the delay, so that even a slow node gets a retry before the deadline.
        const retryDelayMs = this.timing.retryDelayMs(node, work, pending.sent + 1, timeoutMs / 2);
        stopTimer = this.timers.start(Math.min(retryDelayMs, leftMs), retry, nowMs);
      };
      const retry = (): void => {
        // One slow query must not delay the retries of other reads, so it counts as late even if it is not resent.
        isOverdue = true;
        const patienceMs = this.timing.patienceMs(pending, "retry");
        if (patienceMs > 0) stopTimer = this.timers.start(patienceMs, retry);
        else send();
      };
      copies.push(pending);
      this.pending.set(requestId, pending);
      send(beganMs);
    });
  }

  get closed(): boolean {
    return this.#closed;
  }

  get isWaiting(): boolean {
    return this.pending.size > 0;
  }

  /** Ends the requests that name a session or an instance, because they must not reach another cluster. */
  endClusterRequests(): void {
    for (const { request, finish } of [...this.pending.values()]) {
      if (isLongPoll(request) || request.operation === "changes" || workOf(request) === "write") finish(null);
    }
  }

  /** Ends all waiting requests, and closes the link. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.timers.close();
    this.link.close();
    for (const { finish } of [...this.pending.values()]) finish(null);
  }

  /**
   * Returns whether the response is from the tracked cluster. The status of another cluster ends its request anyway.
   */
  accepts(pending: Pending, response: ClientResponse): boolean {
    if (pending.isRelayed) return true;
    const isAccepted = this.options.tracker.accepts(response);
    if (!isAccepted && response.result === "status") pending.finish(response);
    return isAccepted;
  }
}
