// Sends the encoded calls of a state machine: alone, in batches once calls overlap, or as direct reads.
import { queryTooLong } from "../../store/limits.ts";
import { AT_LEAST, type CallOptions, type WatchOptions } from "../api/options.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import { CommandBatches, type CommandLane } from "../batching/command_batches.ts";
import { DirectReads } from "../batching/direct_reads.ts";
import { type Found, QueryBatches } from "../batching/query_batches.ts";
import type { Router } from "../routing/router.ts";
import { SocketTransport } from "../transport/socket_transport.ts";
import type { OutageMonitor } from "./outages.ts";
import { readValue } from "./reads.ts";
import { proposeUpdate, retryValue } from "./writes.ts";

const TOKEN = /^([\w-]*)\.(\d{1,15})$/;

const INVALID_TOKEN = "the option atLeast is invalid: pass a connection's token unchanged, or undefined";
const FOREIGN_TOKEN =
  "the token in atLeast is not from this cluster, is ahead of it, or predates its recovery: ask without it";

type Token = Readonly<{ text: unknown; clusterId: string; instance: number }>;

/** Built-in calls have no versions, and go alone. */
export function isBuiltIn(name: string): boolean {
  return String(name).startsWith(".");
}

/** All connections of a client share one sender, so that their calls can share a batch. */
export class CallSender {
  /** The number of commands and queries in progress. A connection counts its call before it sends it. */
  openCalls = 0;
  readonly #commands: CommandBatches;
  readonly #queries: QueryBatches;
  readonly #direct: DirectReads | undefined;
  #lastToken: Token | undefined;

  constructor(private readonly router: Router, private readonly outages: OutageMonitor) {
    this.#commands = new CommandBatches(router);
    this.#queries = new QueryBatches(router);
    const node = router.exchange.local?.direct;
    this.#direct = node && new DirectReads(router, node, this.#queries);
  }

  get clusterId(): string | undefined {
    return this.router.tracker.id;
  }

  get isClosed(): boolean {
    return this.router.exchange.closed;
  }

  command(name: string, text: string, options: CallOptions, lane: CommandLane): Promise<ProposeOutcome> {
    const { router } = this;
    // A worker's claims and renewals must not wait behind the commands of its connection.
    if (String(name).startsWith(".actions.")) {
      return retryValue(router, text, options, (write, options) => proposeUpdate(router, write, options, null));
    }
    const call = { name, text, options, lane };
    // Over HTTPS, each command is checked and logged as a request of its own.
    if (!(router.exchange.remote instanceof SocketTransport)) return this.#commands.sendAlone(call);
    return this.#commands.add(call, this.openCalls === 1);
  }

  /** Returns a text if the query is too long, or its token is refused. */
  query(name: string, text: string, options: CallOptions, atLeast: unknown): string | Promise<Found | string> {
    const tooLong = queryTooLong(text);
    if (tooLong !== null) return tooLong;
    const token = atLeast === undefined || atLeast === null ? null : this.#parse(atLeast);
    if (token === undefined) return INVALID_TOKEN;
    if (token === null && isBuiltIn(name)) return readValue(this.router, text, options);
    // A query with a token needs no quorum, and a named node may be down.
    return this.router.reads.run<Found | string>(
      token === null && options.node === undefined ? name : `${name} ${token !== null} ${options.node}`,
      options,
      (options) => token === null ? this.#send(name, text, options) : this.#queryWithToken(name, text, options, token),
    );
  }

  #send(name: string, text: string, options: CallOptions): Promise<Found> {
    return this.#direct?.add(name, text, options) ?? this.#queries.add({ name, text, options }, this.openCalls === 1);
  }

  /** Yields the text of a query's answer, and of each changed one. */
  async *watch(key: string, options: WatchOptions): AsyncGenerator<{ readonly value: string | null }, void, void> {
    const { watchQuery } = await import("./live_query.ts");
    yield* this.outages.limitWatch(options, (options) => watchQuery(this.router, key, options));
  }

  /** Returns `undefined` if the token is invalid. */
  #parse(text: unknown): Token | undefined {
    if (text === this.#lastToken?.text) return this.#lastToken;
    const [, clusterId, instance] = (typeof text === "string" && TOKEN.exec(text)) || [];
    return this.#lastToken = clusterId === undefined ? undefined : { text, clusterId, instance: Number(instance) };
  }

  /**
   * A query with the token of a command sees that command, and may miss later ones. So any node that has applied the
   * command can answer it without asking its peers.
   */
  async #queryWithToken(
    name: string,
    text: string,
    options: CallOptions,
    { clusterId, instance }: Token,
  ): Promise<Found | string> {
    const isForeign = (): boolean => (this.clusterId ?? clusterId) !== clusterId;
    // Without `AT_LEAST`, the read is linearizable. That also lets the client find a cluster that has replaced its own.
    const all = isForeign() ? options : { ...options, [AT_LEAST]: instance };
    const found = await this.#send(name, text, all);
    if (found.outcome !== "value") return found.outcome === "refused" && isForeign() ? FOREIGN_TOKEN : found;
    return (this.clusterId ?? "") === clusterId && found.nodeInstanceNumber > instance ? found : FOREIGN_TOKEN;
  }
}
