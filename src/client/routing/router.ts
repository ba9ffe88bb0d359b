import { BRIEF_STATUS, type ClientResponse, isLiveCheck, type StatusResult } from "../../protocol/requests.ts";
import { resolveAddress } from "../../system/net/addresses.ts";
import { lazySocket, openSocket } from "../../system/net/datagram_socket.ts";
import { MessageSecurity } from "../../system/security/message_security.ts";
import { randomClientName } from "../../system/security/secret.ts";
import { SecretFile } from "../../system/security/secret_file.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { codeOf, localAddress } from "../transport/answers.ts";
import { pause } from "../transport/call_timers.ts";
import { ClusterTracker, SURVEY_MS } from "./cluster_tracker.ts";
import { Exchange, type Question } from "../transport/exchange.ts";
import { askWithFailover, type BestResponse, type Verdict } from "../transport/failover.ts";
import { LongTask } from "../transport/long_task.ts";
import { NodeList } from "./node_list.ts";
import type { ClientOptions, UrlOptions } from "../api/options.ts";
import { BEFORE_RETRY, COMPLETES, ON_PAUSE } from "../api/on_behalf.ts";
import type { GetOutcome, OutcomeCode, ProposeOutcome } from "../api/outcomes.ts";
import { isLiveQuery, isLongPoll } from "../transport/retry_timing.ts";
import { SessionPool } from "./sessions.ts";
import { SocketLink } from "../transport/socket_link.ts";
import type { Link, Pending } from "../transport/link.ts";
import { sleep } from "../../system/platform/steady_timers.ts";

/** How long to look for a node that is not in the configuration, in milliseconds. */
const DISCOVERY_MS = 1000;
/**
 * How long another node that has answered is preferred to the local one. Each return to a slow node delays some calls.
 */
const AWAY_MS = 2000;
/** A node renews its budget for large answers this often. */
const BUDGET_MS = 50;
/** The backoff of a call that is `unavailable`. */
const FIRST_PAUSE_MS = 25;
const MAX_PAUSE_MS = 1000;
/** The share of the timeout that is left for the last attempt. A timeout would make a definite refusal `unknown`. */
const RESERVE_SHARE = 1 / 5;
/** Further calls are refused at once, so that they cannot use up the HTTP service's room for other requests. */
const MAX_PAUSED = 256;
/** Without this delay, a caller that retries in a loop would keep the event loop from finishing the other calls. */
const STOPPED_PAUSE_MS = 10;
const STATUS: Question = { operation: "status", reach: false };
const SURVEY: Question = { ...BRIEF_STATUS, reach: true };

/** A client's connection to one cluster. It chooses the nodes for each request, and follows them when they move. */
export class Router {
  readonly exchange: Exchange;
  readonly tracker: ClusterTracker;
  /** Discarded when the cluster is replaced. */
  readonly sessions: SessionPool = new SessionPool();
  /** The node that last reported an update as chosen, and so is unlikely to redirect the next one. */
  lastWriter: string | null = null;
  /** Set once the node that owns this client stops. New calls are then refused. */
  isStopping = false;
  /** The number of calls that wait to be repeated, because the state machine is unavailable. */
  #pausedCalls = 0;
  #compoundWrites = 0;
  #returnAtMs = 0;
  #task: LongTask | null = null;

  static async open(options: ClientOptions | UrlOptions): Promise<Router> {
    const router =
      await ("nodes" in options && options.nodes ? Router.#atNodes(options) : Router.#atUrls(options as UrlOptions));
    const { taskTimeoutMs } = options;
    if (taskTimeoutMs !== undefined) router.#task = new LongTask(taskTimeoutMs, () => router.tracker.survey());
    return router;
  }

  static async #atUrls(options: UrlOptions): Promise<Router> {
    const { Endpoints, HttpLink } = await import("../transport/https/http_link.ts");
    const list = new NodeList({});
    const endpoints = await Endpoints.open(options, list);
    return new Router(list, {}, (exchange) => new HttpLink(exchange, endpoints));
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
    const linkOf = (exchange: Exchange) => new SocketLink(exchange, { ...exchange.options, socket, cluster, security });
    return new Router(list, options, linkOf);
  }

  constructor(
    readonly nodes: NodeList,
    { locate, localNode }: Pick<ClientOptions, "locate" | "localNode">,
    connect: (exchange: Exchange) => Link,
  ) {
    this.tracker = new ClusterTracker({
      nodes,
      locate,
      ask: (nodes, judge) =>
        askWithFailover(this.exchange, SURVEY, { nodes, timeoutMs: SURVEY_MS, redirected: () => {} }, judge),
      isWaiting: () => this.exchange.isWaiting,
      replaced: () => {
        this.sessions.clear();
        this.exchange.endClusterRequests();
      },
    });
    this.exchange = new Exchange({ book: nodes.book, local: localNode, tracker: this.tracker }, connect);
  }

  close(): void {
    this.tracker.close();
    this.exchange.close();
  }

  /** Whether a write is in progress, or a call waits to be repeated. */
  get isBusy(): boolean {
    return this.sessions.hasOutstanding || this.#compoundWrites > 0 || this.#pausedCalls > 0;
  }

  /** Whether a request with these options comes too late, because the local node stops. */
  refuses(options: object): boolean {
    return this.isStopping && (this.exchange.closed || !(COMPLETES in options));
  }

  /** Runs a write of several requests. Once it has begun, a stopping node waits for all of them. */
  compoundWrite<Options extends object, T>(options: Options, write: (options: Options) => Promise<T>): Promise<T> {
    if (this.isStopping || this.exchange.options.local === undefined) return write(options);
    const outcome = write({ ...options, [COMPLETES]: true });
    this.#compoundWrites++;
    return outcome.finally(() => this.#compoundWrites--);
  }

  /** Returns the details of the refusal for a call that has had no effect, because the local node stops. */
  async stopRefusal(): Promise<{ reason: string; cause: "busy"; code: OutcomeCode }> {
    await sleep(STOPPED_PAUSE_MS, true);
    const reason = `node ${this.exchange.options.local?.name} is shutting down: try again at another node`;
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

  /** Asks the nodes with failover. The one that gives a final response is asked first next time. */
  async ask<T>(
    nodes: readonly string[],
    request: Question,
    untilMs: number,
    judge: (response: ClientResponse) => Verdict<T>,
    signal?: AbortSignal,
  ): Promise<BestResponse<T> | null> {
    const ask = (request: Question, untilMs: number, signal?: AbortSignal) =>
      askWithFailover(this.exchange, request, {
        nodes,
        timeoutMs: untilMs - performance.now(),
        redirected: ({ master, address }) => this.nodes.learn(master, address),
        ...(signal && { signal }),
      }, judge);
    const found =
      await (this.#task === null || signal ? ask(request, untilMs, signal) : this.#task.ask(request, untilMs, ask));
    // Live queries stay with a node that is slower than the others.
    const isLive = isLiveCheck(request) || isLiveQuery(request);
    if (found?.kind === "final" && !isLive && this.nodes.has(found.node)) {
      this.nodes.preferred = this.#nextChoice(found.node, nodes[0]);
    }
    if (!isLongPoll(request) && found?.node !== nodes[0]) this.tracker.doubt();
    else this.tracker.refresh();
    return found;
  }

  /**
   * Repeats a read that the nodes have throttled, while time remains. A few values of 1 MB are enough to use up a
   * node's budget.
   */
  async askWithinBudget<T>(
    nodes: readonly string[],
    request: Question,
    untilMs: number,
    judge: (response: ClientResponse) => Verdict<T>,
    signal?: AbortSignal,
  ): Promise<BestResponse<T> | null> {
    while (true) {
      let isThrottled = false;
      const found = await this.ask(nodes, request, untilMs, (response) => {
        if (codeOf(response) !== "over_budget") return judge(response);
        isThrottled = true;
        // Wait only briefly for the other nodes: they may be down, and this one will soon have budget again.
        return { ...judge(response), graceMs: 2 * BUDGET_MS };
      }, signal);
      if (!isThrottled || found?.kind !== "refusal" || untilMs - performance.now() < 4 * BUDGET_MS) return found;
      await pause(BUDGET_MS * (1 + Math.random()));
    }
  }

  /**
   * Repeats a call of the state machine while it awaits a deploy, a migration or an index. Each attempt of a command is
   * refused in the chain, so the next one cannot apply it twice.
   */
  async rideOut<T extends Readonly<{ outcome: string; code?: OutcomeCode; node?: string | null }>>(
    timeoutMs: number,
    attempt: (timeoutMs: number) => Promise<T>,
    options: object & { readonly [ON_PAUSE]?: () => void; readonly [BEFORE_RETRY]?: () => void } = {},
  ): Promise<T> {
    const untilMs = performance.now() + timeoutMs;
    let outcome = await attempt(timeoutMs);
    for (let pauseMs = FIRST_PAUSE_MS; outcome.code === "unavailable"; pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
      const spareMs = untilMs - performance.now() - RESERVE_SHARE * timeoutMs;
      if (spareMs < FIRST_PAUSE_MS || this.#pausedCalls >= MAX_PAUSED || this.isStopping) break;
      options[ON_PAUSE]?.();
      this.#pausedCalls++;
      await pause(Math.min(pauseMs * (1 + Math.random()) / 2, spareMs));
      this.#pausedCalls--;
      if (this.exchange.closed || performance.now() >= untilMs) break;
      options[BEFORE_RETRY]?.();
      const next = await attempt(untilMs - performance.now());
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
    return this.exchange.ask(name, request, { timeoutMs, copies, isRelayed: true });
  }

  /** Appends a recent authentication failure to the reason of an unknown outcome. */
  withAuthFailure<T extends GetOutcome | ProposeOutcome>(result: T): T {
    if (result.outcome !== "unknown") return result;
    const [failure] = this.nodes.names.flatMap((node) => this.exchange.link.authFailureOf(node) ?? []);
    return failure === undefined ? result : { ...result, reason: `${result.reason}; ${failure.text}` };
  }

  /**
   * Returns how long a call that was due at `untilMs` has waited in vain. In a long task, that exceeds its timeout, and
   * a stopping node may cut it short.
   */
  waitedMs(timeoutMs: number, untilMs: number): number {
    const overtimeMs = this.#task?.isUnderWay || this.isStopping ? performance.now() - untilMs : 0;
    return timeoutMs + 100 * Math.round(overtimeMs / 100);
  }

  /**
   * Returns the node to ask first from now on: the one that has answered, unless it is time to return to the local
   * node.
   */
  #nextChoice(answered: string, askedFirst: string | undefined): string {
    const { local } = this.exchange.options;
    if (local === undefined || answered === local.name) return answered;
    const nowMs = performance.now();
    if (askedFirst === local.name) this.#returnAtMs = nowMs + AWAY_MS;
    return nowMs >= this.#returnAtMs && local.isInTouch() ? local.name : answered;
  }
}
