import { type ClientResponse, hasQuorum, type StatusResult } from "../../protocol/requests.ts";
import { noTcp } from "../../system/net/addresses.ts";
import type { Caller, Exchange, Pending, Question } from "./exchange.ts";
import { slowWriteMs } from "./timing.ts";

/** How long a node with a large write has to report its status. That request queues behind the write. */
const PROBE_MS = 1500;
/** The fraction of its timeout that a large write leaves to the other nodes. */
const RESERVE = 1 / 4;

/**
 * The copies of one large write. A second one would compete with the first, on the client's link and between the nodes,
 * so status requests decide whether it is needed, and where.
 */
export class Upload {
  readonly #beganMs = performance.now();
  readonly #queuedBytes: number;
  readonly #copies: readonly Pending[];
  readonly #probes: Pending[] = [];
  /** Until when each copy may still be on its way to its node, or to the node's peers. */
  readonly #dueMs = new Map<Pending, number>();
  readonly #asked = new Set<string>();
  /** The unanswered copies whose nodes had a quorum at their last probe. */
  readonly #healthy = new Map<string, Pending>();
  #clusterId: string | undefined;
  #isEnded = false;

  constructor(private readonly exchange: Exchange, private readonly bytes: number, private readonly caller: Caller) {
    this.#queuedBytes = exchange.writingBytes += bytes;
    this.#copies = caller.copies;
  }

  /**
   * Like `Exchange.start`, but takes a redirect from the node's status. Returns whether the write is postponed, because
   * the node cannot use it yet.
   */
  async start(node: string, question: Question): Promise<boolean> {
    const { exchange, caller } = this;
    if (this.#asked.size > 0) {
      const status = await this.#status(node, this.#leftMs);
      if (status !== null && status.master !== node) {
        const { master, members, mode, requestId } = status;
        const address = members.find(({ name }) => name === master)?.address ?? "";
        if (master !== null) {
          caller.answered(node, { result: "redirected", master, address, node, requestId });
          return false;
        }
        // Postpone the write if the node would only redirect it: to the winner of a pending election, or again to a
        // peer with a quorum.
        if (hasQuorum(status) ? mode === "master" : this.#asked.has(node)) return true;
      }
      // Probe the stalled copies again before sending another, because their silence may have been an outage of the
      // client's own link.
      const probeMs = 2 * exchange.timing.retryDelayMs(node, "nothing");
      await Promise.all(
        this.#copies.filter(({ isStalled }) => isStalled).map((copy) => this.#checkProgress(copy, probeMs)),
      );
    }
    // The write's session means nothing to a cluster that has replaced the first one meanwhile.
    this.#clusterId ??= exchange.tracker.id;
    this.#asked.add(node);
    if (this.#isEnded || exchange.tracker.id !== this.#clusterId) caller.answered(node, null);
    else exchange.start(node, question, caller);
    return false;
  }

  answered(node: string): void {
    this.#healthy.delete(node);
  }

  /** Returns whether a node is receiving or replicating the write, and is able to get it chosen. */
  async isUnderWay(): Promise<boolean> {
    const local = this.exchange.local?.name;
    const active = this.#copies.find((copy) => !copy.isStalled && (copy.node === local || copy.isOnConnection));
    if (active !== undefined) return await this.#checkProgress(active, PROBE_MS);
    // These probes only serve to explain a timeout.
    for (const copy of this.#copies) {
      if (!this.#probes.some(({ node }) => node === copy.node)) this.#probe(copy, PROBE_MS);
    }
    return false;
  }

  /** Explains a timeout if a healthy node has left only this write unanswered. */
  explainTimeout(): ClientResponse | null {
    const copy = [...this.#healthy.values()].find(({ isConnecting }) => isConnecting !== undefined);
    if (copy === undefined) return null;
    const { node, connection, request: { requestId } } = copy;
    const seconds = Math.round((performance.now() - this.#beganMs) / 100) / 10;
    const cause = connection === null
      ? noTcp(this.exchange.book.addressesOf(node))
      : "check whether TCP to it is blocked or slow";
    const text = `node ${node} is up, but has not answered a write of ${Math.round(this.bytes / 1000)} kB ` +
      `in ${seconds} s: ${cause}; the value may still be chosen`;
    return { result: "proposed", outcome: "unknown", instanceNumber: null, text, node, requestId };
  }

  end(): void {
    this.#isEnded = true;
    this.exchange.writingBytes -= this.bytes;
    while (this.#probes.length > 0) this.#probes[0]!.finish(null);
  }

  get #leftMs(): number {
    return this.caller.deadlineMs - performance.now();
  }

  /**
   * Probes the copy's node, and returns whether the copy is still making progress. The other copies go on waiting for
   * it if so.
   */
  async #checkProgress(copy: Pending, probeMs: number): Promise<boolean> {
    const dueMs = this.#dueMs.get(copy) ?? performance.now() + slowWriteMs(this.#queuedBytes);
    if (!copy.isConnecting) this.#dueMs.set(copy, dueMs);
    const reserveMs = RESERVE * (this.caller.deadlineMs - this.#beganMs);
    const waitMs = Math.min(probeMs, dueMs - performance.now(), this.#leftMs - reserveMs);
    copy.isStalled = waitMs <= 0 || !await this.#probe(copy, waitMs);
    return !copy.isStalled;
  }

  async #probe(copy: Pending, timeoutMs: number): Promise<boolean> {
    const status = await this.#status(copy.node, timeoutMs);
    const isHealthy = status !== null && hasQuorum(status);
    if (isHealthy && copy.isOpen) this.#healthy.set(copy.node, copy);
    else this.#healthy.delete(copy.node);
    return isHealthy;
  }

  async #status(node: string, timeoutMs: number): Promise<(ClientResponse & StatusResult) | null> {
    if (this.#isEnded) return null;
    const asking = this.exchange.ask(node, { operation: "status", reach: false }, timeoutMs, { copies: this.#probes });
    // The write itself reports errors such as a missing permission.
    const response = await asking.catch(() => null);
    return response?.result === "status" ? response : null;
  }
}
