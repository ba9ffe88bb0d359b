import { tokenIn } from "../../client/api/options.ts";
import { judgeValue, nodeTimeoutMs } from "../../client/transport/answers.ts";
import type { GetOutcome, KvListing, KvReadOutcome, PaxosClient } from "../../client/client.ts";
import { InFlightMap } from "../../common/in_flight_map.ts";
import { entryWith } from "../../client/kv/encoding.ts";
import type { LocalNode } from "../../client/api/local_node.ts";
import type { ClientRequest, ClientResponse, GetRequest, ListRequest } from "../../protocol/requests.ts";
import { encodeText } from "../../system/platform/bytes.ts";
import { platform } from "../../system/platform/platform.ts";

/** The interval between checks for late reads. A read counts as late at the second check after it began. */
const CHECK_MS = 50;
/** After a late read, reads go for at least this long through the client, which knows the faster nodes. */
const AVOID_MS = 2000;
/** A late read takes two places in the node's table of reads, and other clients need room too. */
const MAX_WAITING = 128;

type Query = Omit<GetRequest, "timeoutMs" | "requestId"> | Omit<ListRequest, "timeoutMs" | "requestId">;

interface Read {
  /** The number of checks before it began. */
  readonly checks: number;
  /** Takes the node's response, or `null` if that is late. */
  readonly settle: (response: ClientResponse | null) => void;
}

/**
 * Reads single keys from the local node, at a third of the cost of the client's retransmission and failover. A read can
 * be repeated freely, so the client takes over if the node is slow, or gives anything other than the value. Each
 * request names the cluster that the client follows, so that reads and writes never go to different ones.
 */
export class DirectReads {
  readonly #send: (request: ClientRequest) => void;
  readonly #waiting = new InFlightMap<string, Read>();
  /** A node takes requests with the same ID for copies, even if they come from different clients. */
  readonly #idPrefix = crypto.randomUUID().slice(-12);
  #count = 0;
  #checks = 0;
  #stopTimer: (() => void) | null = null;
  #avoidUntilMs: number | null = null;

  constructor(
    private readonly node: LocalNode,
    private readonly client: Pick<PaxosClient, "getOrQuery" | "kv" | "clusterId" | "preferredNode">,
    private readonly timeoutMs: number,
  ) {
    this.#send = node.connect((response) => this.#waiting.get(response.requestId)?.settle(response));
  }

  /** Like `client.getOrQuery`. */
  text(key: string, local: boolean, options: object = {}): Promise<GetOutcome> {
    const askClient = () => this.client.getOrQuery({ key, ...this.#callOptions(local), ...options });
    return this.#read({ operation: "get", key, local, ...tokenIn(options) }, textOf, askClient);
  }

  /** Like `client.kv.get`. */
  entry(key: string, local: boolean, keysOnly = false): Promise<KvReadOutcome<KvListing>> {
    const askClient = () => this.client.kv.get(key, { keysOnly, ...this.#callOptions(local) });
    return this.#read({ operation: "list", key, prefix: false, keysOnly, local }, listingOf, askClient);
  }

  /** Hands the waiting reads to the client, which ends them when it closes. */
  close(): void {
    this.#avoidUntilMs = Infinity;
    this.#stopTimer?.();
    for (const read of this.#waiting.values()) read.settle(null);
  }

  /**
   * Reads go to this node only while the client prefers it. After a write it prefers the master, which can answer
   * without a poll.
   */
  #mayAskNode(): boolean {
    if (this.client.preferredNode !== this.node.name || this.#waiting.size >= MAX_WAITING) return false;
    if (this.#avoidUntilMs === null) return true;
    if (performance.now() < this.#avoidUntilMs || !this.node.isInTouch()) return false;
    this.#avoidUntilMs = null;
    return true;
  }

  #callOptions(local: boolean): { timeoutMs: number; local?: true; node?: string } {
    const { node, timeoutMs } = this;
    return local ? { timeoutMs, local, node: node.name } : { timeoutMs };
  }

  #read<T>(
    query: Query,
    valueOf: (response: ClientResponse) => T | null,
    askClient: () => Promise<T>,
  ): Promise<T> {
    const { clusterId } = this.client;
    if (clusterId === undefined || !this.#mayAskNode()) return askClient();
    const requestId = `${this.#idPrefix}${this.#count++}`;
    const request = Object.assign(query, { timeoutMs: nodeTimeoutMs(this.timeoutMs), requestId, clusterId });
    return new Promise((resolve, reject) => {
      let hasAskedClient = false;
      const settle = (response: ClientResponse | null) => {
        // Keep waiting after a read is marked late (`null`): on a slow network, the node may still answer before the
        // client does.
        if (response !== null) this.#waiting.delete(requestId);
        try {
          const value = response && valueOf(response);
          if (value !== null) return resolve(value);
        } catch (error) {
          // Reject instead of throwing, because the node's messenger calls this function and must not fail because of
          // one request.
          return reject(error);
        }
        if (!hasAskedClient) askClient().then(resolve, reject).finally(() => this.#waiting.delete(requestId));
        hasAskedClient = true;
      };
      this.#waiting.set(requestId, { checks: this.#checks, settle });
      this.#stopTimer ??= platform.startTimer(CHECK_MS, () => this.#check());
      this.#send(request);
    });
  }

  /** Counting checks instead of time keeps a pause of this process from making all reads late. */
  #check(): void {
    for (const read of this.#waiting.values()) {
      if (read.checks !== this.#checks - 1) continue;
      this.#avoidUntilMs = performance.now() + AVOID_MS;
      read.settle(null);
    }
    this.#checks++;
    this.#stopTimer = this.#waiting.size === 0 ? null : platform.startTimer(CHECK_MS, () => this.#check());
  }
}

function textOf(response: ClientResponse): GetOutcome | null {
  return response.result === "value" ? judgeValue(response).value : null;
}

function listingOf(response: ClientResponse): KvReadOutcome<KvListing> | null {
  if (response.result !== "listed") return null;
  const { rows, revision, nodeInstanceNumber } = response;
  // `encodeText` avoids a separate buffer for each value, which would burden the garbage collector.
  const entries = rows.map((row) => entryWith(row, encodeText));
  return { outcome: "value", entries, revision, nodeInstanceNumber, node: response.node };
}
