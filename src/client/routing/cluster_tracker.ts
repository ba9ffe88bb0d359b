// Keeps a long-running client attached to the live cluster when members move, or when the cluster is recovered or
// re-created.
import { type ClientResponse, hasQuorum, type StatusResult } from "../../protocol/requests.ts";
import { unknownNode } from "../../system/config/unknown_node.ts";
import { AddressBook } from "../../system/net/address_book.ts";
import { type NodeAddress, writeAddress } from "../../system/net/addresses.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { platform } from "../../system/platform/platform.ts";
import type { Judge, Verdict } from "../transport/answers.ts";
import type { BestResponse } from "../transport/failover.ts";

export class NodeList {
  readonly book: AddressBook = new AddressBook((name) => new Set(this.#addresses.get(name)));
  /** The node that answered last. It is asked first. */
  preferred: string;
  /** The addresses of each node: from the configuration, and from the last node that reported it. */
  #addresses: Map<string, readonly string[]>;
  /** The last result of `candidates`. */
  #order: readonly string[] = [];

  constructor(configured: Readonly<Record<string, NodeAddress>>) {
    this.#addresses = new Map(Object.entries(configured).map(([name, address]) => [name, [writeAddress(address)]]));
    this.preferred = this.names[0] ?? "";
  }

  get names(): readonly string[] {
    return [...this.#addresses.keys()];
  }

  has(name: string): boolean {
    return this.#addresses.has(name);
  }

  /** Updates the configured addresses. A leftover node may still answer at an old one, so that is forgotten. */
  configure(configured: Readonly<Record<string, NodeAddress>>): void {
    for (const [name, address] of Object.entries(configured)) {
      if (this.#addresses.get(name)?.[0] === writeAddress(address)) continue;
      this.#addresses.set(name, [writeAddress(address)]);
      this.book.forget(name);
    }
  }

  /** Replaces some names with others, for a client that needs no addresses. */
  replace(old: readonly string[], names: readonly string[]): void {
    this.#order = [];
    for (const name of old) this.#addresses.delete(name);
    for (const name of names) if (!this.has(name)) this.#addresses.set(name, []);
  }

  /** Adds an address that another node has reported. */
  learn(name: string, address: string): void {
    const [first = address] = this.#addresses.get(name) ?? [];
    if (address !== "") this.#addresses.set(name, [first, address]);
  }

  /** Returns the nodes to ask, in order: only the given one, or all. Throws a `ConfigurationError` if it is unknown. */
  candidates(name?: string): readonly string[] {
    if (name !== undefined) {
      if (this.has(name)) return [name];
      throw unknownNode(name, this.names, "");
    }
    if (this.#order[0] === this.preferred && this.#order.length === this.#addresses.size) return this.#order;
    const { names } = this;
    const first = Math.max(names.indexOf(this.preferred), 0);
    return this.#order = [...names.slice(first), ...names.slice(0, first)];
  }
}

/**
 * A survey asks the nodes which cluster has a quorum. This is its timeout, and the minimum pause between two. The first
 * survey waits for that pause too, so short-lived commands send none.
 */
export const SURVEY_MS = 2000;
/** How often a client in use refreshes the members' addresses without a reason for doubt. */
const REFRESH_MS = 30_000;

interface TrackerOptions {
  readonly nodes: NodeList;
  /** Returns the currently configured addresses. */
  readonly locate: (() => Readonly<Record<string, NodeAddress>>) | undefined;
  /** Asks nodes for their status, including which peers they reach. */
  readonly ask: <T>(nodes: readonly string[], judge: Judge<T>) => Promise<BestResponse<T> | null>;
  /** Whether any call is waiting for an answer. */
  readonly isWaiting: () => boolean;
  /** Called when another cluster has taken the place of the known one. */
  readonly replaced: () => void;
}

/** Keeps the first cluster ID that it sees, until no quorum has that ID and a quorum has another. */
export class ClusterTracker {
  /** `undefined` before the first answer from a cluster that has been bootstrapped. */
  id: string | undefined;
  /** How often the cluster was replaced. Instance numbers and sessions are valid within one epoch only. */
  epoch = 0;
  #surveyedAtMs = performance.now();
  hasSurveyed = false;
  #hasDoubt = false;
  #isBusy = false;
  #isClosed = false;
  #stopTimer: (() => void) | null = null;

  constructor(private readonly options: TrackerOptions) {}

  /** Returns whether a response may come from the tracked cluster. */
  accepts(response: ClientResponse): boolean {
    const { result, clusterId } = response;
    // Do not take the cluster ID from these responses, because a node left over from an earlier cluster can send them
    // too.
    const provesNothing = result === "status" || result === "refused" || (result === "opened" && response.stale);
    if (!provesNothing) this.id ??= clusterId;
    if (result === "refused") {
      if (response.cause !== "other_cluster") return true;
    } else if (this.id === undefined || clusterId === this.id) return true;
    if (result === "status") return false;
    if (this.hasSurveyed) this.doubt();
    else this.#run();
    return false;
  }

  /** Schedules a survey, because a node did not answer. */
  doubt(): void {
    this.#hasDoubt = true;
    if (this.#isBusy) return;
    const delayMs = Math.max(this.#surveyedAtMs + SURVEY_MS - performance.now(), 0);
    this.#stopTimer ??= platform.startTimer(delayMs, () => this.#run());
  }

  /** Call this after each answered request. */
  refresh(): void {
    if (!this.#isBusy && performance.now() - this.#surveyedAtMs > REFRESH_MS) this.doubt();
  }

  /**
   * Returns whether a node (by default, any) reaches a quorum of the tracked cluster, and learns the members' addresses
   * from it.
   */
  async survey(node?: string): Promise<boolean> {
    const { nodes, ask, replaced } = this.options;
    const found = await ask(nodes.candidates(node), (response): Verdict<(ClientResponse & StatusResult) | null> => {
      if (response.result !== "status" || !hasQuorum(response)) return { kind: "refusal", value: null };
      return { kind: this.accepts(response) ? "final" : "inconclusive", value: response };
    });
    const status = found?.value;
    if (!status) return false;
    if (!this.accepts(status)) {
      // One node cannot show that the tracked cluster is gone.
      if (node !== undefined) return false;
      this.id = status.clusterId;
      this.epoch++;
      replaced();
    }
    this.id ??= status.clusterId;
    for (const { name, address } of status.members) nodes.learn(name, address);
    return true;
  }

  close(): void {
    this.#isBusy = this.#isClosed = true;
    this.#stopTimer?.();
  }

  async #run(): Promise<void> {
    if (this.#isBusy) return;
    this.#stopTimer?.();
    this.#stopTimer = null;
    this.#isBusy = this.hasSurveyed = true;
    this.#hasDoubt = false;
    // The calls themselves report errors such as a missing permission.
    const isFound = await this.survey().catch(() => false);
    // The file may be half written. The next survey reads it again.
    if (!isFound) ignoreErrors(() => this.options.nodes.configure(this.options.locate?.() ?? {}));
    this.#surveyedAtMs = performance.now();
    this.#isBusy = this.#isClosed;
    if (this.#hasDoubt || (!isFound && this.options.isWaiting())) this.doubt();
  }
}
