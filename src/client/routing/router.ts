import {
  BRIEF_STATUS,
  type ClientResponse,
  isLiveCheck,
  type RedirectedResult,
  type StatusResult,
} from "../../protocol/requests.ts";
import { resolveAddress } from "../../system/net/addresses.ts";
import { lazySocket, openSocket } from "../../system/net/datagram_socket.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { sleep } from "../../system/platform/steady_timers.ts";
import { MessageSecurity } from "../../system/security/message_security.ts";
import { randomClientName } from "../../system/security/secret.ts";
import { SecretFile } from "../../system/security/secret_file.ts";
import {
  BEFORE_RETRY,
  type CallOptions,
  type ClientOptions,
  COMPLETES,
  DEFAULT_TIMEOUT_MS,
  ON_PAUSE,
  RESERVE_SHARE,
  ROUTER,
  type UrlOptions,
  withTimeLeft,
} from "../api/options.ts";
import type { OutcomeCode } from "../api/outcomes.ts";
import { type Judge, localAddress, type Verdict } from "../transport/answers.ts";
import { pause } from "../transport/call_timers.ts";
import { Exchange, type Pending, type Question, type Transport } from "../transport/exchange.ts";
import { type BestResponse, Failover, type FailoverListener, type FailoverOptions } from "../transport/failover.ts";
import type { LongTask } from "../transport/long_task.ts";
import { isLongPoll } from "../transport/timing.ts";
import { SocketTransport } from "../transport/socket_transport.ts";
import { CallOrder } from "./call_order.ts";
import { ClusterTracker, NodeList, SURVEY_MS } from "./cluster_tracker.ts";
import { ReadWindow } from "./read_window.ts";
import { SessionPool } from "./sessions.ts";

/** How long to look for a node that is not in the configuration, in milliseconds. */
const DISCOVERY_MS = 1000;
/**
 * How long another node that has answered is preferred to the local one. Each return to a slow node delays some calls.
 */
export const AWAY_MS = 2000;
/** The backoff of a call that is `unavailable`. */
const FIRST_PAUSE_MS = 25;
const MAX_PAUSE_MS = 1000;
/** Further calls are refused at once, so that they cannot crowd out the HTTP service's other requests. */
const MAX_PAUSED = 256;
/** Without this delay, a caller that retries in a loop would keep the event loop from finishing the other calls. */
const STOPPED_PAUSE_MS = 10;
/** How long `drain` waits for reads. One that is cut off can safely be refused, and without a quorum none ends. */
const DRAIN_READS_MS = 250;
const DRAIN_POLL_MS = 4;
const CLOSED = "the client is closed: await its calls before close, or open a new one";
const STATUS: Question = { operation: "status", reach: false };
const SURVEY: Question = { ...BRIEF_STATUS, reach: true };

export function routerOf(client: { readonly [ROUTER]: unknown }): Router {
  return client[ROUTER] as Router;
}

/** A client's connection to one cluster. It chooses the nodes for each request, and follows them when they move. */
export class Router implements FailoverListener {
  readonly exchange: Exchange;
  readonly tracker: ClusterTracker;
  readonly reads: ReadWindow;
  /** Discarded when the cluster is replaced. */
  readonly sessions: SessionPool = new SessionPool();
  readonly order: CallOrder = new CallOrder();
  /** The node that last reported an update as chosen, and so is unlikely to redirect the next one. */
  lastWriter: string | null = null;
  /** Set once the client is closed, or the node that owns it stops. New calls are then refused. */
  isStopping = false;
  /** The number of batches of queries that wait for the local node without a request. */
  directReads = 0;
  /** The number of calls that wait to be repeated, because the state machine is unavailable. */
  #pausedCalls = 0;
  #compoundWrites = 0;
  #returnAtMs = 0;
  #task: LongTask | null = null;

  static async open(options: ClientOptions | UrlOptions): Promise<Router> {
    const router =
      await ("nodes" in options && options.nodes ? Router.#atNodes(options) : Router.#atUrls(options as UrlOptions));
    const { taskTimeoutMs } = options;
    if (taskTimeoutMs !== undefined) {
      const { LongTask } = await import("../transport/long_task.ts");
      router.#task = new LongTask(taskTimeoutMs, () => router.tracker.survey());
    }
    router.order.isEnabled = taskTimeoutMs === undefined && !("isShared" in options && options.isShared);
    return router;
  }

  static async #atUrls(options: UrlOptions): Promise<Router> {
    const { Endpoints, HttpTransport } = await import("../transport/https/http_transport.ts");
    const list = new NodeList({});
    const endpoints = await Endpoints.open(options, list);
    return new Router(list, {}, (exchange) => new HttpTransport(exchange, endpoints));
  }

  static async #atNodes(options: ClientOptions): Promise<Router> {
    const { cluster, nodes, secretFile, localNode } = options;
    if (typeof cluster !== "string") {
      throw new ConfigurationError("The option cluster is missing: pass the name of the cluster, as in paxos.json.");
    }
    const list = new NodeList(nodes);
    if (localNode) list.preferred = localNode.name;
    const { book } = list;
    const hostname = localNode?.hostname;
    const names = hostname ? [] : list.names;
    await book.findMajority(names);
    const addresses = names.flatMap((name) => book.addressesOf(name).slice(0, 1));
    // A host that is not even valid was never looked up.
    if (addresses.length === 0 && names.length > 0) await resolveAddress(nodes[names[0]!]!);
    const security = secretFile === undefined
      ? null
      : await MessageSecurity.create(randomClientName(), await SecretFile.open(secretFile));
    book.from = localAddress(hostname ? [{ hostname }] : addresses);
    const socket = (hostname ? lazySocket : openSocket)({ hostname: book.from, port: 0 });
    return new Router(list, options, (exchange) => new SocketTransport(exchange, socket, cluster, security));
  }

  constructor(
    readonly nodes: NodeList,
    { locate, localNode }: Pick<ClientOptions, "locate" | "localNode">,
    connect: (exchange: Exchange) => Transport,
  ) {
    this.tracker = new ClusterTracker({
      nodes,
      locate,
      ask: (nodes, judge) => new Failover(this.exchange, nodes, SURVEY, performance.now() + SURVEY_MS, judge).run(),
      isWaiting: () => this.exchange.pending.size > 0,
      replaced: () => {
        this.sessions.clear();
        this.exchange.endClusterRequests();
      },
    });
    this.exchange = new Exchange(nodes.book, this.tracker, localNode, connect);
    this.reads = new ReadWindow(this.exchange.timers);
  }

  close(): void {
    this.isStopping = true;
    this.tracker.close();
    this.exchange.close();
  }

  /**
   * Refuses new calls, and waits for those in progress, before the local node stops. A write with the default timeout
   * gets all of its time.
   */
  async drain(): Promise<void> {
    this.isStopping = true;
    const beganMs = performance.now();
    const isRead = ({ request, isLongPoll }: Pending) =>
      !isLongPoll && !(request.operation === "status" && request.reach);
    const limitMs = (): number => {
      if (this.sessions.hasOutstanding || this.#compoundWrites > 0 || this.#pausedCalls > 0) return DEFAULT_TIMEOUT_MS;
      return this.directReads > 0 || [...this.exchange.pending.values()].some(isRead) ? DRAIN_READS_MS : 0;
    };
    // A call that has just begun shows only after some microtasks. The polls count too, as a test may stop the clock.
    let polls = 0;
    do await sleep(DRAIN_POLL_MS, true); while (
      Math.max(performance.now() - beganMs, DRAIN_POLL_MS * polls++) < limitMs()
    );
  }

  /** Whether a request with these options comes too late, because the client or the local node stops. */
  refuses(options: object): boolean {
    return this.isStopping && (this.exchange.closed || !(COMPLETES in options));
  }

  /** Runs a write of several requests. Once it has begun, a stopping node waits for all of them. */
  compoundWrite<Options extends object, T>(options: Options, write: (options: Options) => Promise<T>): Promise<T> {
    if (this.isStopping || this.exchange.local === undefined) return write(options);
    const outcome = write({ ...options, [COMPLETES]: true });
    this.#compoundWrites++;
    return outcome.finally(() => this.#compoundWrites--);
  }

  /** Returns the details of the refusal for a call that has had no effect, because the client or its node stops. */
  async stopRefusal(): Promise<{ reason: string; cause: "busy"; code: OutcomeCode }> {
    await sleep(STOPPED_PAUSE_MS, true);
    const { local } = this.exchange;
    const reason = local ? `node ${local.name} is shutting down: try again at another node` : CLOSED;
    return { reason, cause: "busy", code: "unavailable" };
  }

  /** Returns the nodes to ask. If the name is unknown, looks for it in the list of members. */
  async candidates(node?: string): Promise<readonly string[]> {
    if (node !== undefined && !this.nodes.has(node)) {
      const judge = (response: ClientResponse): Verdict<null> => {
        this.learnMembers(response);
        return { kind: this.nodes.has(node) ? "final" : "refusal", value: null };
      };
      await this.ask(this.nodes.candidates(), STATUS, performance.now() + DISCOVERY_MS, judge);
    }
    return this.nodes.candidates(node);
  }

  /** Returns the response if it is a status, and records the addresses of its members. */
  learnMembers(response: ClientResponse): StatusResult | null {
    if (response.result !== "status") return null;
    if (!this.tracker.accepts(response)) return response;
    for (const { name, address } of response.members) this.nodes.learn(name, address);
    return response;
  }

  /** Asks the nodes with failover. Returns `null` if none responds in time. */
  ask<T>(
    nodes: readonly string[],
    question: Question,
    untilMs: number,
    judge: Judge<T>,
    options?: FailoverOptions,
  ): Promise<BestResponse<T> | null> {
    if (this.#task === null || options?.signal) {
      return new Failover(this.exchange, nodes, question, untilMs, judge, options, this).run();
    }
    return this.#task.ask(
      question,
      untilMs,
      (question, untilMs, signal) =>
        new Failover(this.exchange, nodes, question, untilMs, judge, { ...options, signal }, this).run(),
    );
  }

  redirected({ master, address }: RedirectedResult): void {
    this.nodes.learn(master, address);
  }

  /** The node that has given a final response is asked first next time. */
  ended(question: Question, askedFirst: string | undefined, best: BestResponse<unknown> | null): void {
    const isPoll = isLongPoll(question);
    // Live queries stay with a node that is slower than the others.
    const isLive = isPoll ? question.operation === "get" : isLiveCheck(question);
    if (best?.kind === "final" && !isLive && this.nodes.has(best.node)) this.#prefer(best.node, askedFirst);
    if (!isPoll && best?.node !== askedFirst) this.tracker.doubt();
    else this.tracker.refresh();
  }

  /**
   * Repeats a call whose `outcome` is `unavailable`, because the state machine awaits a deploy, a migration or an
   * index. Each attempt of a command is refused in the chain, so the next one cannot apply it twice.
   */
  async retryUnavailable<T extends Readonly<{ outcome: string; code?: OutcomeCode; node?: string | null }>>(
    outcome: T,
    options: CallOptions & { readonly [ON_PAUSE]?: () => void; readonly [BEFORE_RETRY]?: () => void },
    timeoutMs: number,
    untilMs: number,
    attempt: (options: CallOptions) => Promise<T>,
  ): Promise<T> {
    for (let pauseMs = FIRST_PAUSE_MS; outcome.code === "unavailable"; pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
      const spareMs = untilMs - performance.now() - RESERVE_SHARE * timeoutMs;
      if (spareMs < FIRST_PAUSE_MS || this.#pausedCalls >= MAX_PAUSED || this.isStopping) break;
      options[ON_PAUSE]?.();
      this.#pausedCalls++;
      await pause(Math.min(pauseMs * (1 + Math.random()) / 2, spareMs));
      this.#pausedCalls--;
      if (this.exchange.closed || performance.now() >= untilMs) break;
      options[BEFORE_RETRY]?.();
      const next = await attempt(withTimeLeft(options, timeoutMs, untilMs - performance.now()));
      // The retries themselves can fill the client's queue, and that must not hide their reason.
      if (next.outcome !== "not_chosen" || next.node !== null) outcome = next;
    }
    return outcome;
  }

  /** Asks one member for another client, which does its own failover. */
  relay(
    { name, address }: { name: string; address: string },
    request: Question,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<ClientResponse | null> {
    if (!this.nodes.has(name)) this.nodes.learn(name, address);
    const copies: Pending[] = [];
    signal.addEventListener("abort", () => copies[0]?.finish(null));
    return this.exchange.ask(name, request, timeoutMs, { copies, isRelayed: true });
  }

  /** Appends a recent authentication failure to the reason of an unknown outcome. */
  withAuthFailure(reason: string): string {
    const [failure] = this.nodes.names.flatMap((node) => this.exchange.remote.authFailureOf?.(node) ?? []);
    return failure === undefined ? reason : `${reason}; ${failure.text}`;
  }

  /**
   * Returns how long a call that was due at `untilMs` has waited in vain. In a long task, that exceeds its timeout. A
   * stop or a replaced cluster cuts it short.
   */
  waitedMs(timeoutMs: number, untilMs: number): number {
    const overtimeMs = Math.min(performance.now() - untilMs, this.#task?.isUnderWay ? Infinity : 0);
    return Math.max(timeoutMs + 100 * Math.round(overtimeMs / 100), 0);
  }

  /** Prefers the node that has answered, unless it is time to return to the local node. */
  #prefer(answered: string, askedFirst: string | undefined): void {
    const { local } = this.exchange;
    this.nodes.preferred = answered;
    if (local === undefined || answered === local.name) return;
    const nowMs = performance.now();
    if (askedFirst === local.name) this.#returnAtMs = nowMs + AWAY_MS;
    if (nowMs >= this.#returnAtMs && local.isInTouch()) this.nodes.preferred = local.name;
  }
}
