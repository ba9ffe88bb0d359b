// Marks the keys of elections with flags, so that `paxos restore` can tell a holder from data.
import type { KvClient } from "../kv/kv.ts";
import { DEFAULT_TIMEOUT_MS, type ProposeOptions } from "../options.ts";
import type { ProposeOutcome } from "../outcomes.ts";
import { OTHER_CLUSTER, type ValueCalls } from "../same_cluster.ts";

/** The letters "elect" as a number. It is small enough for any JSON parser. */
export const ELECTION_FLAGS = "435610280820";

/** Sends the conditional writes of one election as transactions with the flags, and as plain writes where that is impossible. */
export class HolderWrites implements ValueCalls {
  /** `unsupported` may change with an upgrade. `refused` is a subclass of `Values`, or a store without room for flags. */
  #marking: "on" | "unsupported" | "refused" = "on";
  #last: { readonly instanceNumber: number; readonly revision?: number; readonly clusterId: unknown } | null = null;

  constructor(private readonly client: ValueCalls & { readonly kv?: Pick<KvClient, "get" | "txn"> }) {}

  get clusterId(): string | undefined {
    return this.client.clusterId;
  }

  get: ValueCalls["get"] = (options) => this.client.get(options);

  async propose(value: string | null, options: ProposeOptions): Promise<ProposeOutcome> {
    const untilMs = performance.now() + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    const left = () => ({ timeoutMs: Math.max(Math.ceil(untilMs - performance.now()), 1) });
    const { clusterId } = this;
    const marked = value !== null && this.#marking === "on" ? await this.#mark(value, options, left) : null;
    if (marked === null && clusterId !== undefined && clusterId !== this.clusterId) return OTHER_CLUSTER;
    const outcome = marked ?? await this.client.propose(value, { ...options, ...left() });
    if (outcome.outcome !== "chosen") return outcome;
    this.#last = { ...outcome, clusterId: this.clusterId };
    if (this.#marking === "unsupported" && outcome.revision !== undefined) this.#marking = "on";
    return outcome;
  }

  /** Returns `null` if nothing was written and a plain write should decide. */
  async #mark(
    value: string,
    { key = "", expectInstance }: ProposeOptions,
    left: () => { timeoutMs: number },
  ): Promise<ProposeOutcome | null> {
    const { client: { kv }, clusterId } = this;
    if (kv === undefined) return null;
    const isOwn = this.#last?.instanceNumber === expectInstance && this.#last?.clusterId === clusterId;
    let ifRevision = expectInstance === undefined ? 0 : isOwn ? this.#last!.revision : undefined;
    if (ifRevision === undefined) {
      const found = await kv.get(key, { keysOnly: true, ...left() });
      if (found.outcome === "unknown") return { ...found, node: null };
      if (found.outcome === "refused" && found.unsupported) this.#marking = "unsupported";
      if (found.outcome === "refused" || clusterId !== this.clusterId) return null;
      if (found.entry === null || found.entry.instanceNumber !== expectInstance) return null;
      ifRevision = found.entry.revision;
    }
    const outcome = await kv.txn([{ op: "set", key, value, flags: ELECTION_FLAGS, ifRevision }], left());
    if (outcome.outcome !== "not_chosen" || outcome.cause === "busy") return outcome;
    if (outcome.cause === "condition") return { ...outcome, reason: "the value has changed since it was read" };
    this.#marking = outcome.unsupported ? "unsupported" : "refused";
    return null;
  }
}
