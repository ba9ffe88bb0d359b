import type { ClientResult } from "../../../protocol/requests.ts";
import type { AuthFailure } from "../../../system/security/auth_failures.ts";
import { HOLD_MS } from "../../../protocol/wire/relay.ts";
import type { Exchange, Pending, Transport } from "../exchange.ts";
import { largeBytesOf, slowWriteMs } from "../timing.ts";
import { type Endpoint, Endpoints, isAboutRequest } from "./endpoints.ts";
import type { Failure } from "./poster.ts";

export { Endpoints };

/**
 * After this much unexpected silence, a request is also sent on another connection. The time doubles with each open
 * one.
 */
const STALL_MS = 1000;
/** How long an answer that is no longer needed may take. Cancelling it costs the connection, and so a TLS handshake. */
const LINGER_MS = 250;
/**
 * How often to try before a refused token is final. A new token reaches the nodes one by one, and a load balancer hides
 * their number.
 */
const MIN_TOKEN_TRIES = 4;
const TOKEN_RETRY_MS = 50;
/** The maximum number of open requests for one node. More connections would cost more in handshakes than they gain. */
const MAX_ACTIVE = 32;
const RECENT_ANSWER_MS = 250;

/** The HTTP requests that carry one `Pending`. */
interface Delivery {
  readonly open: Set<AbortController>;
  isQueued?: boolean;
  /** Where it was sent since the last answer. */
  tried: Endpoint[];
  /** When the open requests count as stalled. */
  dueMs: number;
  /** When a partly received response counts as stalled, unless more of it arrives. */
  arrivesUntilMs: number;
}

/**
 * Reaches the nodes through `POST /rpc`. A failed HTTP request counts as a lost datagram, unless it was refused for
 * good.
 */
export class HttpTransport implements Transport {
  readonly isReliable = true;
  readonly #deliveries = new Map<Pending, Delivery>();
  readonly #lanes = new Map<string, Lane>();
  readonly #open = new Set<AbortController>();
  /** For each update, the number of HTTP requests that may have reached a node. */
  readonly #liveCopies = new WeakMap<object, number>();

  constructor(private readonly exchange: Exchange, private readonly endpoints: Endpoints) {}

  get readableKey(): string | undefined {
    return this.endpoints.readableKey;
  }

  send(pending: Pending): void {
    const nowMs = performance.now();
    const delivery = this.#deliveries.get(pending) ?? { open: new Set(), tried: [], dueMs: 0, arrivesUntilMs: 0 };
    this.#deliveries.set(pending, delivery);
    if (delivery.isQueued || (delivery.open.size > 0 && nowMs < delivery.dueMs)) return;
    if (pending.caller.copies.some((copy) => this.#isProgressing(copy))) return;
    // A repetition must not wait in line behind requests that are stuck like the first.
    delivery.isQueued = delivery.open.size === 0 && !pending.isLongPoll;
    const post = () => this.#post(pending, delivery).catch((error) => pending.caller.failed(error));
    if (delivery.isQueued) this.#laneOf(pending.node).run(post);
    else post();
  }

  ended(pending: Pending): void {
    const open = this.#deliveries.get(pending)?.open;
    this.#deliveries.delete(pending);
    if (!open?.size || this.exchange.closed) return;
    const lingerMs = pending.isLongPoll ? STALL_MS : LINGER_MS;
    this.exchange.timers.start(lingerMs, () => open.forEach((request) => request.abort()));
  }

  authFailureOf(): AuthFailure | null {
    const text = this.endpoints.problem;
    return text === null ? null : { kind: "other_configuration", text };
  }

  close(): void {
    for (const request of this.#open) request.abort();
    this.endpoints.close();
  }

  #resend(pending: Pending): void {
    pending.sent++;
    this.send(pending);
  }

  #laneOf(node: string): Lane {
    if (!this.#lanes.has(node)) this.#lanes.set(node, new Lane());
    return this.#lanes.get(node)!;
  }

  /**
   * Whether the request's queue is advancing, or its response is arriving. A retransmission would then only add to the
   * load.
   */
  #isProgressing(pending: Pending): boolean {
    const { isQueued, arrivesUntilMs = 0 } = this.#deliveries.get(pending) ?? {};
    return isQueued ? this.#laneOf(pending.node).hasJustAnswered : performance.now() < arrivesUntilMs;
  }

  async #post(pending: Pending, delivery: Delivery): Promise<void> {
    delivery.isQueued = false;
    if (!pending.isOpen) return;
    const { exchange, endpoints } = this;
    const { node, request, isLongPoll } = pending;
    const endpoint = endpoints.choose(node, delivery.tried);
    const cancel = new AbortController();
    const beganMs = performance.now();
    const usualMs = "update" in request ? slowWriteMs(largeBytesOf(request.update)) : isLongPoll ? HOLD_MS : 0;
    const patienceMs = STALL_MS * 2 ** delivery.open.size;
    const begin = (): string | null => {
      if (!pending.isOpen) return null;
      this.#countCopies(pending, 1);
      delivery.dueMs = performance.now() + usualMs + patienceMs;
      // Limit a long poll to the time that its call has left. Otherwise it would have to be cancelled, which costs the
      // connection.
      return JSON.stringify(pending.message(Math.max(Math.ceil(pending.caller.deadlineMs - performance.now()), 1)));
    };
    delivery.dueMs = beganMs + patienceMs;
    delivery.tried.push(endpoint);
    delivery.open.add(cancel);
    this.#open.add(cancel);
    pending.isPosted = true;
    const result = await endpoints.post(endpoint, {
      node: endpoints.urls.includes(node) ? null : node,
      begin,
      isLongPoll,
      // If the connection of the stalled copy is dead, those that have been idle since probably are too.
      maxIdleMs: delivery.open.size > 1 ? STALL_MS : undefined,
      signal: cancel.signal,
      progressed: () => delivery.arrivesUntilMs = performance.now() + STALL_MS,
    });
    delivery.open.delete(cancel);
    this.#open.delete(cancel);
    delivery.arrivesUntilMs = 0;
    pending.isPosted = delivery.open.size > 0;
    if ("via" in result) this.#laneOf(node).answered();
    if (!pending.isOpen) return;
    if ("kind" in result) {
      // Count this copy as not applied only if any node would refuse it, because a proxy may have repeated it on
      // another node.
      if (isAboutRequest(result)) this.#countCopies(pending, -1);
      const isFinal = isAboutRequest(result) ||
        (result.kind === "unauthorized" && delivery.tried.length >= Math.max(endpoints.urls.length, MIN_TOKEN_TRIES));
      if (isFinal) pending.finish({ ...this.#refusal(pending, result), requestId: request.requestId, node });
      else if (result.kind === "unauthorized") {
        exchange.timers.start(TOKEN_RETRY_MS, () => pending.isOpen && this.#resend(pending));
      }
    } else if (result.response !== null) {
      if (pending.accepts(result.response)) pending.finish(result.response);
    } else if (isLongPoll && performance.now() - beganMs > STALL_MS) {
      delivery.tried = [];
      this.#resend(pending);
    }
  }

  /**
   * Converts an HTTP refusal to a result. If an earlier copy may have reached a node, the outcome is unknown: the token
   * may have been valid then.
   */
  #refusal(pending: Pending, { kind, reason }: Failure): ClientResult {
    const cause = kind === "unauthorized" ? "denied" : kind;
    if (this.#countCopies(pending, 0) === 0) return { result: "refused", reason, cause };
    const text = `${reason}; an earlier attempt may have reached a node, so the value may still be chosen`;
    return { result: "proposed", outcome: "unknown", instanceNumber: null, text };
  }

  #countCopies({ request }: Pending, change: number): number {
    if (request.operation !== "propose") return 0;
    const count = (this.#liveCopies.get(request.update) ?? 0) + change;
    this.#liveCopies.set(request.update, count);
    return count;
  }
}

/**
 * Limits the open requests for one node. Each node has its own lane, so that a silent one cannot block the failover.
 */
class Lane {
  #active = 0;
  #answeredAtMs = 0;
  readonly #waiting: (() => void)[] = [];

  /** Whether the node has answered just now, in which case the queued requests need no failover. */
  get hasJustAnswered(): boolean {
    return performance.now() - this.#answeredAtMs < RECENT_ANSWER_MS;
  }

  async run<T>(request: () => Promise<T>): Promise<T> {
    if (++this.#active > MAX_ACTIVE) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const result = await request();
    this.#active--;
    this.#waiting.shift()?.();
    return result;
  }

  answered(): void {
    this.#answeredAtMs = performance.now();
  }
}
