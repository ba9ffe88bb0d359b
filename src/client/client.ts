/**
 * The client. It asks nodes over UDP, and always reports the true outcome. It runs on Deno, Node and Bun.
 *
 * @module
 */
import type { Update } from "../node/entry.ts";
import { jsonBytes, tooLarge } from "../node/state/limits.ts";
import type { ClientResponse, ExplainedResult, StatusResult } from "../node/requests.ts";
import { type NodeAddress, resolveAddress } from "../net/addresses.ts";
import { loadConfiguration } from "../config/configuration.ts";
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
  judgeUpdates,
  judgeValue,
  localAddress,
  noAnswer,
  nodeTimeoutMs,
  outcomeOf,
  silence,
} from "./answers.ts";
import { ComposedCalls } from "./composed.ts";
import { type ConditionOptions, type FormerOptions, optionsOf, proposeArguments } from "./deprecated.ts";
import { Exchange, type Question } from "./exchange.ts";
import { NodeList } from "./node_list.ts";
import type { CallOptions, ClientOptions, GetOptions, ProposeOptions, StatusOptions, WatchOptions } from "./options.ts";
import { DEFAULT_TIMEOUT_MS } from "./options.ts";
import type { GetOutcome, ProposeOutcome, RefusalCause, WatchEvent } from "./outcomes.ts";
import { WatchRefusedError } from "./outcomes.ts";
import { MAX_OUTSTANDING, SessionPool } from "./sessions.ts";
import { askInTurn, type Found, type Judgement } from "./turns.ts";

export type { CommandOutcome, ComposedCalls, MachineClient, MachineType, QueryOutcome } from "./composed.ts";
export type { Condition, ConditionOptions, DeprecatedCalls, FormerOptions } from "./deprecated.ts";
export type { CallOptions, ClientOptions, GetOptions, ProposeOptions, StatusOptions, WatchOptions } from "./options.ts";
export type { ExplainedResult, GetOutcome, NodeAddress, ProposeOutcome, RefusalCause, StatusResult, WatchEvent };
export { type HeldLease, LeaseError, type LeaseOptions } from "./leases/lease.ts";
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

/** How long a node keeps a watcher, in milliseconds. Then the client asks again, so that nodes can forget clients that are gone. */
const WATCH_MS = 60_000;
/** How long to look for a node that is not in the configuration, in milliseconds. */
const FIND_MS = 1000;
const STATUS: Question = { operation: "status", reach: false };
const MAY_BE_CHOSEN = "the value may still be chosen";
const MAY_BE_REMOVED = "the member may still be removed";

/**
 * Talks to the nodes of one cluster.
 *
 * Every call ends by its deadline. Requests are resent until they are answered. If a call names no node, the client first asks the one that
 * answered last, and then the others. Each update has a number in a session of this client. So it is applied only once, even if several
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
 * const mistake = await client.get({ node: "nobody" }).catch((error) => error);
 * console.log(mistake instanceof ConfigurationError); // true: there is no such node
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
  readonly #sessions: SessionPool = new SessionPool();

  /** @deprecated Name the cluster too. */
  static open(options: FormerOptions): Promise<PaxosClient>;
  /** Opens a client. Rejects with a `ConfigurationError` if no host can be found or the secret cannot be used. */
  static open(options: ClientOptions): Promise<PaxosClient>;
  static async open({ cluster = ANY_CLUSTER, nodes, secretFile }: FormerOptions): Promise<PaxosClient> {
    const list = new NodeList(nodes);
    const { book, names } = list;
    for (const name of names) book.addressesOf(name);
    await book.settled();
    const addresses = names.flatMap((name) => book.addressesOf(name).slice(0, 1));
    const [first] = Object.values(nodes);
    // If one host is missing, its node counts as silent. If all are missing, this reports why.
    if (addresses.length === 0 && first !== undefined) await resolveAddress(first);
    const seal = secretFile === undefined
      ? null
      : await MessageSecurity.create(randomClientName(), await SecretFile.open(secretFile));
    book.from = localAddress(addresses);
    const socket = openSocket({ hostname: book.from, port: 0 });
    return new PaxosClient(list, new Exchange({ socket, cluster, book, seal }));
  }

  /**
   * Opens a client for the cluster in a configuration file. It finds the file like the command `paxos`: the given path, `$PAXOS_CONFIG`,
   * `paxos.json` in the current directory, or the built-in configuration.
   */
  static fromConfig(path?: string): Promise<PaxosClient> {
    const { cluster, nodes, secretFile } = loadConfiguration({ configFile: path });
    return PaxosClient.open({ cluster, nodes: Object.fromEntries(nodes), secretFile });
  }

  private constructor(nodes: NodeList, exchange: Exchange) {
    super();
    this.#nodes = nodes;
    this.#exchange = exchange;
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
    ...given: [string | null, (string | ProposeOptions)?, ConditionOptions?]
  ): Promise<ProposeOutcome> {
    const [value, options] = proposeArguments(...given);
    const untilMs = performance.now() + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    const outcome = this.#explained(await this.#propose(value, options));
    if (!options.current || outcome.outcome !== "not_chosen") return outcome;
    const found = await this.get({ ...options, timeoutMs: untilMs - performance.now() });
    if (found.outcome !== "value") return outcome;
    return { ...outcome, current: { value: found.value, instanceNumber: found.instanceNumber } };
  }

  async #propose(value: string | null, options: ProposeOptions): Promise<ProposeOutcome> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS, key, expect, expectInstance } = options;
    const untilMs = performance.now() + timeoutMs;
    const nodes = await this.#inTurn(node);
    const command = {
      value,
      ...(key !== undefined && { key }),
      ...(expect !== undefined && { expect }),
      ...(expectInstance !== undefined && { expectInstance }),
    };
    const trouble = tooLarge(jsonBytes(command));
    if (trouble !== null) return { outcome: "not_chosen", reason: trouble, cause: "too_large", node: null };
    if (!await this.#sessions.enter(timeoutMs)) {
      const reason = `${MAX_OUTSTANDING} proposals of this client wait for their outcomes: wait for some of them`;
      return { outcome: "not_chosen", reason, cause: "busy", node: null };
    }
    const enteredMs = performance.now();
    let session = this.#sessions.next();
    let isKnown = false;
    try {
      if (session === null) {
        const opened = await this.#ask(nodes, { operation: "open" }, untilMs, judgeOpened);
        if (opened === null) return silence(nodes, timeoutMs, MAY_BE_CHOSEN);
        const { says, node } = opened;
        if (typeof says === "string") return { outcome: "not_chosen", reason: says, cause: "busy", node };
        session = [...says, 1];
      }
      const update: Update = { ...command, session };
      const question = { operation: "propose", update, timeoutMs: nodeTimeoutMs(untilMs - performance.now()) } as const;
      const told = await this.#ask(nodes, question, untilMs, judgeProposed);
      const outcome = outcomeOf(told, nodes, timeoutMs, MAY_BE_CHOSEN);
      // If the outcome is unknown, the session may have expired. A busy cluster may have refused the session for good.
      isKnown = outcome.outcome === "chosen" || (outcome.outcome === "not_chosen" && outcome.cause !== "busy");
      return outcome;
    } finally {
      this.#sessions.giveBack(isKnown ? session : null, performance.now() - enteredMs);
    }
  }

  /** @deprecated Use `get({ node })`. */
  override get(node: string | null, options?: GetOptions): Promise<GetOutcome>;
  /** Reads a value. */
  override get(options?: GetOptions): Promise<GetOutcome>;
  override async get(first?: string | null | GetOptions, second?: GetOptions): Promise<GetOutcome> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS, key, local = false } = optionsOf(first, second);
    const untilMs = performance.now() + timeoutMs;
    const nodes = await this.#inTurn(node);
    const named = key !== undefined && { key };
    const question: Question = { operation: "get", local, timeoutMs: nodeTimeoutMs(timeoutMs), ...named };
    const found = await this.#ask(nodes, question, untilMs, judgeValue);
    return found?.says ?? this.#explained({ outcome: "unknown", reason: noAnswer(nodes, timeoutMs) });
  }

  /** @deprecated Use `watch({ node })`. */
  watch(node: string | null, options?: WatchOptions): AsyncGenerator<WatchEvent, void, void>;
  /**
   * Returns each update once and in order, as soon as the node has applied it. Missed updates are reported as a gap. Nodes remember the
   * last 1,024 instances since they started.
   *
   * It ends with `signal`, with `close`, or when you leave the loop. Throws a `WatchRefusedError` if no node allows it.
   */
  watch(options?: WatchOptions): AsyncGenerator<WatchEvent, void, void>;
  async *watch(first?: string | null | WatchOptions, second?: WatchOptions): AsyncGenerator<WatchEvent, void, void> {
    const { node, key, signal, from: start = null } = optionsOf(first, second);
    let from = start;
    await this.#inTurn(node);
    while (!signal?.aborted && !this.#exchange.closed) {
      const question = { operation: "watch", from, timeoutMs: WATCH_MS, ...(key !== undefined && { key }) } as const;
      const judge = (answer: ClientResponse) => judgeUpdates(answer, from);
      const untilMs = performance.now() + WATCH_MS;
      const found = await this.#ask(this.#nodes.inTurn(node), question, untilMs, judge, signal);
      if (found === null) continue;
      const { says } = found;
      if (typeof says === "string") throw new WatchRefusedError(`The value cannot be watched: ${says}.`);
      if (from !== null && says.from > from) yield { kind: "gap", from, to: says.from - 1 };
      for (const [instanceNumber, value] of says.updates) yield { kind: "update", instanceNumber, value };
      from = says.next;
    }
  }

  /** Returns the status of a node; `null` if it does not answer in time. */
  async status(node: string, options: StatusOptions = {}): Promise<StatusResult | null> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS, reach = false } = options;
    const [name = node] = await this.#inTurn(node);
    const answer = await this.#exchange.ask(name, { operation: "status", reach }, { timeoutMs });
    return answer && this.#learn(answer);
  }

  /** Returns why a node does not answer, if it has just said that it cannot open the messages of this client. */
  objectionOf(node: string): AuthFailure | null {
    return this.#exchange.objectionOf(node);
  }

  /** Returns how an instance was decided; `null` if no node answers in time. */
  async explain(instanceNumber: number, options: CallOptions = {}): Promise<ExplainedResult | null> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    const nodes = await this.#inTurn(node);
    const found = await this.#ask(nodes, { operation: "explain", instanceNumber }, untilMs, judgeExplained);
    return found?.says ?? null;
  }

  /** Removes a member from the cluster. Its node then ends by itself. */
  async remove(member: string, options: CallOptions = {}): Promise<ProposeOutcome> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    const nodes = await this.#inTurn(node);
    const judge = (answer: ClientResponse): Judgement<StatusResult | null> => {
      const status = this.#learn(answer);
      return { says: status, weight: status === null ? "refusal" : "final" };
    };
    const asked = await this.#ask(nodes, STATUS, untilMs, judge);
    if (!asked?.says) return silence(nodes, timeoutMs, MAY_BE_REMOVED);
    const found = asked.says.members.find(({ name }) => name === member);
    if (found === undefined) {
      const names = asked.says.members.map(({ name }) => name).join(", ");
      return { outcome: "not_chosen", reason: `${member} is no member: the members are ${names}`, node: asked.node };
    }
    const nodeMs = nodeTimeoutMs(untilMs - performance.now());
    const question = { operation: "remove", member, memory: found.memory, timeoutMs: nodeMs } as const;
    return outcomeOf(await this.#ask(nodes, question, untilMs, judgeProposed), nodes, timeoutMs, MAY_BE_REMOVED);
  }

  /** Closes the socket. Waiting calls end with an unknown outcome. Leases end too, but others get them only after their ttl. */
  override close(): void {
    super.close();
    this.#exchange.close();
  }

  /** Returns the nodes to ask. If the name is unknown, looks for it in the list of members. */
  async #inTurn(node?: string): Promise<readonly string[]> {
    if (node !== undefined && !this.#nodes.has(node)) {
      const judge = (answer: ClientResponse): Judgement<null> => {
        this.#learn(answer);
        return { weight: this.#nodes.has(node) ? "final" : "refusal", says: null };
      };
      await this.#ask(this.#nodes.inTurn(), STATUS, performance.now() + FIND_MS, judge);
    }
    return this.#nodes.inTurn(node);
  }

  /** Adds to an unknown outcome why a node does not answer. */
  #explained<T extends GetOutcome | ProposeOutcome>(told: T): T {
    if (told.outcome !== "unknown") return told;
    const [objection] = this.nodes.flatMap((node) => this.objectionOf(node) ?? []);
    return objection === undefined ? told : { ...told, reason: `${told.reason}; ${objection.text}` };
  }

  #learn(answer: ClientResponse): StatusResult | null {
    if (answer.result !== "status") return null;
    for (const { name, address } of answer.members) this.#nodes.learn(name, address);
    return answer;
  }

  async #ask<T>(
    nodes: readonly string[],
    question: Question,
    untilMs: number,
    judge: (answer: ClientResponse) => Judgement<T>,
    signal?: AbortSignal,
  ): Promise<Found<T> | null> {
    const turns = {
      nodes,
      timeoutMs: untilMs - performance.now(),
      redirected: ({ master, address }: { master: string; address: string }) => this.#nodes.learn(master, address),
      ...(signal && { signal }),
    };
    const found = await askInTurn(this.#exchange, question, turns, judge);
    if (found?.weight === "final" && this.#nodes.has(found.node)) this.#nodes.preferred = found.node;
    return found;
  }
}
