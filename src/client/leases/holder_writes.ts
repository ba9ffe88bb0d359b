// Marks the keys of elections with flags, so that `paxos restore` can tell a holder from data.
import { ELECTION_FLAGS } from "../../state/store/row.ts";
import type { KvClient } from "../kv/kv.ts";
import { DEFAULT_TIMEOUT_MS, type ProposeOptions } from "../options.ts";
import type { ProposeOutcome } from "../outcomes.ts";
import { OTHER_CLUSTER, type ValueCalls } from "../same_cluster.ts";

export { ELECTION_FLAGS };

/** A subclass of `Values` may take only plain writes. After this many in a row, no more time is spent on transactions. */
const MAX_FALLBACKS = 3;

/** Why a plain write must decide. `rejected` may be a real conflict, or a subclass that treats transactions differently. */
type Fallback = "unsupported" | "no_room" | "rejected";

/** Sends the conditional writes of one election as transactions with the flags, and as plain writes where those fail. */
export class HolderWrites implements ValueCalls {
  #hasTransactions = true;
  #fallbacks = 0;
  #last: { readonly instanceNumber: number; readonly revision?: number; readonly clusterId: unknown } | null = null;

  constructor(private readonly client: ValueCalls & { readonly kv?: Pick<KvClient, "get" | "txn"> }) {}

  get clusterId(): string | undefined {
    return this.client.clusterId;
  }

  get: ValueCalls["get"] = (options) => this.client.get(options);

  async propose(value: string | null, options: ProposeOptions): Promise<ProposeOutcome> {
    // Only claims and renewals expect an absent key or an instance.
    if (value === null || typeof options.expect === "string") return await this.client.propose(value, options);
    const untilMs = performance.now() + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    const left = () => ({ timeoutMs: Math.max(Math.ceil(untilMs - performance.now()), 1) });
    const { clusterId } = this;
    const marked = await this.#mark(value, options, left);
    const isPlain = typeof marked === "string";
    if (isPlain && clusterId !== undefined && clusterId !== this.clusterId) return OTHER_CLUSTER;
    const outcome = isPlain ? await this.client.propose(value, { ...options, ...left() }) : marked;
    if (outcome.outcome !== "chosen") return outcome;
    this.#last = { ...outcome, clusterId: this.clusterId };
    // Revisions came with transactions, so this also notices an upgrade.
    this.#hasTransactions = outcome.revision !== undefined;
    this.#fallbacks = marked === "rejected" ? this.#fallbacks + 1 : 0;
    return outcome;
  }

  /** Nothing was written if this returns a `Fallback`. */
  async #mark(
    value: string,
    { key = "", expectInstance }: ProposeOptions,
    left: () => { timeoutMs: number },
  ): Promise<ProposeOutcome | Fallback> {
    const { client: { kv }, clusterId } = this;
    if (kv === undefined || !this.#hasTransactions) return "unsupported";
    if (this.#fallbacks >= MAX_FALLBACKS) return "rejected";
    const isOwn = this.#last?.instanceNumber === expectInstance && this.#last?.clusterId === clusterId;
    let ifRevision = expectInstance === undefined ? 0 : isOwn ? this.#last!.revision : undefined;
    if (ifRevision === undefined) {
      const found = await kv.get(key, { keysOnly: true, ...left() });
      if (found.outcome === "unknown") return { ...found, node: null };
      if (found.outcome === "refused") return found.unsupported ? "unsupported" : "rejected";
      const { entry } = found;
      if (entry === null || entry.instanceNumber !== expectInstance || clusterId !== this.clusterId) return "rejected";
      ifRevision = entry.revision;
    }
    const outcome = await kv.txn([{ op: "set", key, value, flags: ELECTION_FLAGS, ifRevision }], left());
    if (outcome.outcome !== "not_chosen" || outcome.cause === "busy") return outcome;
    return outcome.unsupported ? "unsupported" : outcome.cause === "no_room" ? "no_room" : "rejected";
  }
}
