/**
 * The client library for Deno, Node and Bun. It reports each write as chosen, not chosen or unknown.
 *
 * @module
 */
import type { Update } from "../node/entry.ts";
import { jsonBytes, tooLarge, transactionTooLarge } from "../node/state/limits.ts";
import { isRenewal, type Step } from "../node/state/steps.ts";
import type { ClientResponse, ExplainedResult, StatusResult } from "../node/requests.ts";
import { type NodeAddress, resolveAddress } from "../net/addresses.ts";
import { currentNodes, loadConfiguration } from "../config/configuration.ts";
import { openSocket } from "../net/datagram_socket.ts";
import { ConfigurationError, type ReportedError } from "../platform/errors.ts";
import type { AuthFailure } from "../security/auth_failures.ts";
import { MessageSecurity } from "../security/message_security.ts";
import { randomClientName } from "../security/secret.ts";
import { SecretFile } from "../security/secret_file.ts";
import { ANY_CLUSTER } from "../wire/datagram.ts";
import {
  judgeExplained,
  judgeOpened,
  judgeProposed,
  judgeValue,
  localAddress,
  nodeTimeoutMs,
  outcomeOf,
  timeoutOutcome,
} from "./answers.ts";
import { ClusterTracker, SURVEY_MS } from "./cluster_tracker.ts";
import { ComposedCalls } from "./composed.ts";
import { type ConditionOptions, type FormerOptions, optionsOf, proposeArguments } from "./deprecated.ts";
import { Exchange, type ExchangeOptions, type Question } from "./exchange.ts";
import { createKvClient, type KvClient } from "./kv/kv.ts";
import { NodeList } from "./node_list.ts";
import type { CallOptions, ClientOptions, GetOptions, ProposeOptions, StatusOptions, WatchOptions } from "./options.ts";
import { DEFAULT_TIMEOUT_MS, refuseIgnored } from "./options.ts";
import type { GetOutcome, ProposeOutcome, RefusalCause, WatchEvent } from "./outcomes.ts";
import { WatchRefusedError } from "./outcomes.ts";
import { RollCall } from "./roll_call.ts";
import { OTHER_CLUSTER } from "./same_cluster.ts";
import { MAX_OUTSTANDING, SessionPool } from "./sessions.ts";
import { askWithFailover, type BestResponse, type Verdict } from "./failover.ts";
import { watchEvents } from "./watching.ts";

export type { CommandOutcome, ComposedCalls, MachineClient, MachineType, QueryOutcome } from "./composed.ts";
export type { Condition, ConditionOptions, DeprecatedCalls, FormerOptions } from "./deprecated.ts";
export type { CallOptions, ClientOptions, GetOptions, ProposeOptions, StatusOptions, WatchOptions } from "./options.ts";
export type { ExplainedResult, GetOutcome, NodeAddress, ProposeOutcome, RefusalCause, StatusResult, WatchEvent };
export { type HeldLease, LeaseError, type LeaseOptions } from "./leases/lease.ts";
export type { KvClient };
export type * from "./kv/types.ts";
export type {
  CheckStep,
  DeleteStep,
  GrantStep,
  KeyAttributes,
  KeyConditions,
  KeyLease,
  KeyLeaseOptions,
  KeyValue,
  RenewStep,
  RevokeStep,
  SetStep,
  Step,
  StepFailure,
} from "../node/state/steps.ts";
export type { UpdateOptions } from "./options.ts";
export type { UpdateOutcome } from "./outcomes.ts";
export type { ValueChange } from "./update.ts";
export type { Answer, Arguments, Names } from "../machine/definition.ts";
export type { AuthFailure, AuthFailure as Objection };
export type { Straggler, Trouble, TroubleKind } from "../deprecated.ts";
export type { PeerReport, SecretsReport, StaleKeyClient } from "../node/requests.ts";
export type { Decision, PromiseRecord } from "../node/decisions.ts";
export type { Member } from "../node/membership/members.ts";
export type { Diagnostic, DiagnosticKind } from "../node/diagnostic.ts";
export type { ProposalId } from "../paxos/proposal_id.ts";
export { ConfigurationError, type ReportedError, WatchRefusedError };

/** How long to look for a node that is not in the configuration, in milliseconds. */
const DISCOVERY_MS = 1000;
const STATUS: Question = { operation: "status", reach: false };
const SURVEY: Question = { operation: "status", reach: true };
const KEY_HINT = " To use a key, pass { key }.";
const MAY_BE_CHOSEN = "the value may still be chosen";
const MAY_BE_REMOVED = "the member may still be removed";

/**
 * Talks to the nodes of one cluster.
 *
 * Every call ends by its deadline. Requests are resent until they are answered. If a call names no node, the client first asks the one that
 * answered last, and then the others. Each update has a session and sequence number, so it is applied only once, even if several
 * nodes receive it. At most 64 updates can be outstanding; others wait.
 *
 * This example turns on a feature flag, unless somebody has changed it in the meantime, and then watches it:
 *
 * ```ts
 * import { ConfigurationError, PaxosClient, WatchRefusedError } from "@paxos/paxos/client";
 *
 * const at = (port: number) => ({ host: "127.0.0.1", port });
 * const client = await PaxosClient.open({ cluster: "local", nodes: { A: at(1234), B: at(1235), C: at(1236) } });
 * const turned = await client.propose("on", { key: "dark-mode", expect: "off", timeoutMs: 200 });
 * // Without running nodes: unknown no answer from A, B, C in 0.2 s; the value may still be chosen
 * console.log(turned.outcome, turned.outcome === "chosen" ? turned.instanceNumber : turned.reason);
 *
 * try {
 *   for await (const event of client.watch({ key: "dark-mode", signal: AbortSignal.timeout(200) })) {
 *     if (event.kind === "update") console.log("the flag is now", event.value);
 *     else console.log("may have missed a change, and reads:", await client.get({ key: "dark-mode" }));
 *   }
 * } catch (error) {
 *   if (!(error instanceof WatchRefusedError)) throw error;
 * }
 * const failure = await client.get({ node: "nobody" }).catch((error) => error);
 * console.log(failure instanceof ConfigurationError); // true: there is no such node
 * client.close();
 * ```
 *
 * This one makes a backup while no other program does:
 *
 * ```ts
 * import { LeaseError, PaxosClient } from "@paxos/paxos/client";
 *
 * async function backUp(copy: (signal: AbortSignal) => Promise<void>) {
 *   using client = await PaxosClient.fromConfig();
 *   await using lease = await client.acquire("backup");
 *   await copy(lease.signal);
 *   if (lease.signal.reason instanceof LeaseError) console.log(lease.signal.reason.message);
 * }
 * ```
 */
export class PaxosClient extends ComposedCalls {
  readonly #nodes: NodeList;
  readonly #exchange: Exchange;
  readonly #tracker: ClusterTracker;
  readonly #sessions: SessionPool = new SessionPool();
  readonly #rollCall: RollCall = new RollCall(async (node, timeoutMs) =>
    await this.status(node, { timeoutMs }) !== null
  );
  /** Prefixes, transactions, expiring keys and binary values of the built-in store. */
  readonly kv: KvClient = createKvClient({
    ask: (request, options, judge) => this.#read(request, options, judge),
    propose: async (steps, options) => this.#withAuthFailure(await this.#propose(null, options, steps)),
    watch: (options) => this.watch(options),
    isClosed: () => this.#exchange.closed,
  });

  /** @deprecated Name the cluster too. */
  static open(options: FormerOptions): Promise<PaxosClient>;
  /** Opens a client. Rejects with a `ConfigurationError` if no host can be found or the secret cannot be used. */
  static open(options: ClientOptions): Promise<PaxosClient>;
  static async open({ cluster = ANY_CLUSTER, nodes, secretFile, locate }: FormerOptions): Promise<PaxosClient> {
    const list = new NodeList(nodes);
    const { book, names } = list;
    for (const name of names) book.addressesOf(name);
    await book.settled();
    const addresses = names.flatMap((name) => book.addressesOf(name).slice(0, 1));
    const [first] = Object.values(nodes);
    // An unresolvable host is treated as a node that is down. If none resolves, throw the lookup error.
    if (addresses.length === 0 && first !== undefined) await resolveAddress(first);
    const security = secretFile === undefined
      ? null
      : await MessageSecurity.create(randomClientName(), await SecretFile.open(secretFile));
    book.from = localAddress(addresses);
    const socket = openSocket({ hostname: book.from, port: 0 });
    return new PaxosClient(list, locate, { socket, cluster, book, security });
  }

  /**
   * Opens a client for the cluster in a configuration file. It finds the file like the command `paxos`: the given path, `$PAXOS_CONFIG`,
   * `paxos.json` in the current directory, or the built-in configuration. It reads the addresses again while the cluster cannot be reached.
   */
  static fromConfig(path?: string): Promise<PaxosClient> {
    const configuration = loadConfiguration({ configFile: path });
    const { cluster, nodes, secretFile } = configuration;
    const locate = () => currentNodes(configuration);
    return PaxosClient.open({ cluster, nodes: Object.fromEntries(nodes), secretFile, locate });
  }

  private constructor(nodes: NodeList, locate: ClientOptions["locate"], options: Omit<ExchangeOptions, "tracker">) {
    super();
    this.#nodes = nodes;
    this.#tracker = new ClusterTracker({
      nodes,
      locate,
      ask: (nodes, judge) =>
        askWithFailover(this.#exchange, SURVEY, { nodes, timeoutMs: SURVEY_MS, redirected: () => {} }, judge),
      isWaiting: () => this.#exchange.isWaiting,
      replaced: () => {
        this.#sessions.clear();
        this.#exchange.endClusterRequests();
      },
    });
    this.#exchange = new Exchange({ ...options, tracker: this.#tracker });
  }

  /** The ID of the cluster that answers, if it is known. It changes when the cluster is recovered or re-created. */
  get clusterId(): string | undefined {
    return this.#tracker.id;
  }

  /** The nodes known so far. */
  override get nodes(): readonly string[] {
    return this.#nodes.names;
  }

  /** @deprecated Use `propose(value, { node })`. */
  override propose(node: string | null, value: string, options?: ConditionOptions): Promise<ProposeOutcome>;
  /** Sets a value, or deletes it (`null`), and waits for the outcome. */
  override propose(value: string | null, options?: ProposeOptions): Promise<ProposeOutcome>;
  override async propose(
    ...args: [string | null, (string | ProposeOptions)?, ConditionOptions?]
  ): Promise<ProposeOutcome> {
    const [value, options] = proposeArguments(...args);
    refuseIgnored(
      "propose",
      options,
      "use expect, expectInstance, or kv.put and kv.delete",
      "expect",
      "expectInstance",
    );
    const untilMs = performance.now() + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    const outcome = this.#withAuthFailure(await this.#propose(value, options));
    if (!options.current || outcome.outcome !== "not_chosen") return outcome;
    const found = await this.get({ ...options, timeoutMs: untilMs - performance.now() });
    if (found.outcome !== "value") return outcome;
    return { ...outcome, current: { value: found.value, instanceNumber: found.instanceNumber } };
  }

  async #propose(value: string | null, options: ProposeOptions, steps?: readonly Step[]): Promise<ProposeOutcome> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS, key, expect, expectInstance } = options;
    const untilMs = performance.now() + timeoutMs;
    const { epoch } = this.#tracker;
    const nodes = await this.#candidates(node);
    const command = {
      value,
      ...(key !== undefined && { key }),
      ...(expect !== undefined && { expect }),
      ...(expectInstance !== undefined && { expectInstance }),
      ...(steps && { steps }),
    };
    const sizeError = (steps ? transactionTooLarge : tooLarge)(jsonBytes(command));
    if (sizeError !== null) return { outcome: "not_chosen", reason: sizeError, cause: "too_large", node: null };
    if (!await this.#sessions.acquire(timeoutMs)) {
      const reason = `${MAX_OUTSTANDING} proposals from this client are in flight: retry when some have finished`;
      return { outcome: "not_chosen", reason, cause: "busy", node: null };
    }
    const enteredMs = performance.now();
    let session = this.#sessions.next();
    let isReusable = false;
    try {
      if (session === null) {
        const opened = await this.#ask(
          nodes,
          { operation: "open", ...(isRenewal(steps) && { renews: true }) },
          untilMs,
          judgeOpened,
        );
        if (opened === null) return timeoutOutcome(nodes, timeoutMs, MAY_BE_CHOSEN);
        const { value: tag, allRefused } = opened;
        // A node that has not answered may accept a retry.
        if ("outcome" in tag) return allRefused ? tag : { ...tag, cause: "busy" };
        session = [...tag, 1];
      }
      if (expectInstance !== undefined && epoch !== this.#tracker.epoch) return OTHER_CLUSTER;
      const update: Update = { ...command, session };
      const request = { operation: "propose", update, timeoutMs: nodeTimeoutMs(untilMs - performance.now()) } as const;
      const result = await this.#ask(nodes, request, untilMs, judgeProposed);
      const outcome = outcomeOf(result, nodes, timeoutMs, MAY_BE_CHOSEN);
      // Discard the session after "unknown" (it may have expired) and after "busy" (it may be permanently refused).
      isReusable = outcome.outcome === "chosen" || (outcome.outcome === "not_chosen" && outcome.cause !== "busy");
      return outcome;
    } finally {
      this.#sessions.release(isReusable ? session : null, performance.now() - enteredMs);
    }
  }

  /** @deprecated Use `get({ node })`. */
  override get(node: string | null, options?: GetOptions): Promise<GetOutcome>;
  /** Reads a value. */
  override get(options?: GetOptions): Promise<GetOutcome>;
  override async get(first?: string | null | GetOptions, second?: GetOptions): Promise<GetOutcome> {
    const options: GetOptions & WatchOptions = optionsOf(first, second);
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS, key, local = false, prefix } = options;
    refuseIgnored("get", { prefix }, "use kv.list");
    const named = key !== undefined && { key };
    const request: Question = { operation: "get", local, timeoutMs: nodeTimeoutMs(timeoutMs), ...named };
    const call = { timeoutMs, ...(node !== undefined && { node }) };
    return await this.#read(request, call, judgeValue, typeof first === "string" ? KEY_HINT : "");
  }

  async #read<T>(
    request: Question,
    { node, timeoutMs = DEFAULT_TIMEOUT_MS, signal }: CallOptions & WatchOptions,
    judge: (response: ClientResponse) => Verdict<T>,
    hint?: string,
  ): Promise<T | Extract<GetOutcome, { outcome: "unknown" }>> {
    const untilMs = performance.now() + timeoutMs;
    const nodes = await this.#candidates(node, hint);
    const found = await this.#rollCall.explain(this.#ask(nodes, request, untilMs, judge, signal), nodes, timeoutMs);
    return typeof found === "string" ? this.#withAuthFailure({ outcome: "unknown", reason: found }) : found.value;
  }

  /** @deprecated Use `watch({ node })`. */
  watch(node: string | null, options?: WatchOptions): AsyncGenerator<WatchEvent, void, void>;
  /**
   * Returns each update once and in order, as soon as the node has applied it. Missed updates are reported as a gap. Nodes remember the
   * last 1,024 instances since they started. If the cluster is recovered or re-created, a gap from instance 0 follows.
   *
   * It ends with `signal`, with `close`, or when you leave the loop. Throws a `WatchRefusedError` if no node allows it, or if no node with
   * a quorum has answered for five minutes.
   */
  watch(options?: WatchOptions): AsyncGenerator<WatchEvent, void, void>;
  watch(first?: string | null | WatchOptions, second?: WatchOptions): AsyncGenerator<WatchEvent, void, void> {
    const options = optionsOf(first, second);
    const { node, signal } = options;
    return watchEvents({
      tracker: this.#tracker,
      ready: () => this.#candidates(node, typeof first === "string" ? KEY_HINT : ""),
      isClosed: () => this.#exchange.closed,
      ask: (request, untilMs, judge) => this.#ask(this.#nodes.candidates(node), request, untilMs, judge, signal),
    }, options);
  }

  /** Returns the status of a node; `null` if it does not answer in time. */
  async status(node: string, options: StatusOptions = {}): Promise<StatusResult | null> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS, reach = false } = options;
    const [name = node] = await this.#candidates(node);
    const response = await this.#exchange.ask(name, { operation: "status", reach }, { timeoutMs });
    return response && this.#learnMembers(response);
  }

  /** Returns the authentication failure that this node recently reported, if any. */
  objectionOf(node: string): AuthFailure | null {
    return this.#exchange.authFailureOf(node);
  }

  /** Returns how an instance was decided; `null` if no node answers in time. */
  async explain(instanceNumber: number, options: CallOptions = {}): Promise<ExplainedResult | null> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    const nodes = await this.#candidates(node);
    const found = await this.#ask(nodes, { operation: "explain", instanceNumber }, untilMs, judgeExplained);
    return found?.value ?? null;
  }

  /** Removes a member, which then shuts down. Without `force`, it is refused if the others would have no live quorum. */
  async remove(member: string, options: CallOptions & { readonly force?: boolean } = {}): Promise<ProposeOutcome> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    const nodes = await this.#candidates(node);
    const judge = (response: ClientResponse): Verdict<StatusResult | null> => {
      const status = this.#learnMembers(response);
      if (status === null) return { value: null, kind: "refusal" };
      const hasQuorum = status.votes && 2 * (status.voters ?? status.members).length > status.members.length;
      return { value: status, kind: hasQuorum ? "final" : "inconclusive" };
    };
    const asked = await this.#ask(nodes, { operation: "status", reach: true }, untilMs, judge);
    if (!asked?.value) return timeoutOutcome(nodes, timeoutMs, MAY_BE_REMOVED);
    const found = asked.value.members.find(({ name }) => name === member);
    if (found === undefined) {
      const names = asked.value.members.map(({ name }) => name).join(", ");
      return { outcome: "not_chosen", reason: `${member} is no member: the members are ${names}`, node: asked.node };
    }
    const nodeMs = nodeTimeoutMs(untilMs - performance.now());
    const request = { operation: "remove", member, memory: found.memory, timeoutMs: nodeMs } as const;
    // Only one node is asked, because a refusal is final only if no other node works on the request.
    const answer = await this.#ask(
      [asked.node],
      { ...request, ...(options.force && { force: true }) },
      untilMs,
      judgeProposed,
    );
    return outcomeOf(answer, [asked.node], timeoutMs, MAY_BE_REMOVED);
  }

  /**
   * Moves the cluster's instance number forward to at least this one. `paxos restore` uses it to keep fencing tokens rising.
   *
   * @internal
   */
  async advance(instanceNumber: number, options: CallOptions = {}): Promise<ProposeOutcome> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const nodes = await this.#candidates(node);
    const request = { operation: "advance", instanceNumber, timeoutMs: nodeTimeoutMs(timeoutMs) } as const;
    const answer = await this.#ask(nodes, request, performance.now() + timeoutMs, judgeProposed);
    return outcomeOf(answer, nodes, timeoutMs, "the instance number may still move");
  }

  /** Closes the socket. Waiting calls end with an unknown outcome. Leases end too, but others get them only after their ttl. */
  override close(): void {
    super.close();
    this.#tracker.close();
    this.#exchange.close();
  }

  /** Returns the nodes to ask. If the name is unknown, looks for it in the list of members. */
  async #candidates(node?: string, hint?: string): Promise<readonly string[]> {
    if (node !== undefined && !this.#nodes.has(node)) {
      const judge = (response: ClientResponse): Verdict<null> => {
        this.#learnMembers(response);
        return { kind: this.#nodes.has(node) ? "final" : "refusal", value: null };
      };
      await this.#ask(this.#nodes.candidates(), STATUS, performance.now() + DISCOVERY_MS, judge);
    }
    return this.#nodes.candidates(node, hint);
  }

  /** Appends a recent authentication failure to the reason of an unknown outcome. */
  #withAuthFailure<T extends GetOutcome | ProposeOutcome>(result: T): T {
    if (result.outcome !== "unknown") return result;
    const [failure] = this.nodes.flatMap((node) => this.objectionOf(node) ?? []);
    return failure === undefined ? result : { ...result, reason: `${result.reason}; ${failure.text}` };
  }

  #learnMembers(response: ClientResponse): StatusResult | null {
    if (response.result !== "status") return null;
    if (!this.#tracker.accepts(response)) return response;
    for (const { name, address } of response.members) this.#nodes.learn(name, address);
    return response;
  }

  async #ask<T>(
    nodes: readonly string[],
    request: Question,
    untilMs: number,
    judge: (response: ClientResponse) => Verdict<T>,
    signal?: AbortSignal,
  ): Promise<BestResponse<T> | null> {
    const failover = {
      nodes,
      timeoutMs: untilMs - performance.now(),
      redirected: ({ master, address }: { master: string; address: string }) => this.#nodes.learn(master, address),
      ...(signal && { signal }),
    };
    const found = await askWithFailover(this.#exchange, request, failover, judge);
    if (found?.kind === "final" && this.#nodes.has(found.node)) this.#nodes.preferred = found.node;
    if (request.operation !== "watch" && found?.node !== nodes[0]) this.#tracker.doubt();
    else this.#tracker.refresh();
    return found;
  }
}
