// Writes and reads the key of an election with its `Claim`, whose flags also let `paxos restore` tell a holder from
// data.
import { withTimeLeft } from "../api/on_behalf.ts";
import { ELECTION_FLAGS } from "../../node/state/store/row.ts";
import type { KvClient } from "../kv/kv.ts";
import { DEFAULT_TIMEOUT_MS, type GetOptions, type ProposeOptions } from "../api/options.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import { OTHER_CLUSTER, type ValueCalls } from "../calls/same_cluster.ts";
import { type Claim, claimOf, type ClaimRead, flagsFor, grantFor, keyLeaseOf } from "./claim.ts";

export { ELECTION_FLAGS };

const MAX_LAST_READS = 1000;

const UNPUBLISHED_TTL_WARNING =
  "cannot publish this holder's TTL, because the cluster has no room: a contender with a shorter one could overlap with it. Use the same TTL on all hosts, and check `paxos status` and `paxos lease list`";

/**
 * Why a write falls back from a transaction to a plain write. After `rejected`, the plain write decides by the caller's
 * own condition, and gives the reason for a conflict.
 */
type Fallback = "no_room" | "rejected";

type WriteOptions = Parameters<ValueCalls["propose"]>[1];
type TimeLeft = () => { readonly timeoutMs: number };
/** `lease`: the key lease that the write has attached. */
type Written = ProposeOutcome & { readonly lease?: string; readonly isPublished?: boolean };

/** A write of the key. */
interface Version {
  readonly instanceNumber: number;
  readonly clusterId: unknown;
}

/** What a contender knows about a key. */
export interface LastRead extends Version {
  /** Tells holders apart as far as possible: the value, and the revision that created the key. */
  readonly holder: string;
  readonly claim: Claim | undefined;
  readonly sinceMs: number;
}

/**
 * Sends the conditional writes of one election as transactions with the flags, and as plain writes where those fail.
 */
export class HolderWrites implements ValueCalls {
  #last: Version & { readonly revision?: number; readonly lease?: string } | null = null;
  #isPublished = true;

  /**
   * Calls of `acquire` share `lastReads`. Otherwise, calls that each wait less than a ttl could never replace a dead
   * holder.
   */
  constructor(
    private readonly client: ValueCalls & { readonly kv: Pick<KvClient, "get" | "txn"> },
    private readonly warn?: (text: string) => void,
    private readonly lastReads: Map<string, LastRead> = new Map(),
  ) {}

  get clusterId(): string | undefined {
    return this.client.clusterId;
  }

  /** Reads the key, and for each new write also its claim. That takes a second read, which returns the attributes. */
  async get(options: GetOptions): Promise<ClaimRead> {
    const left = countDown(options);
    const found = await this.client.get(options);
    if (found.outcome !== "value" || found.value === null || found.instanceNumber === null) return found;
    const { client: { kv }, clusterId, lastReads } = this;
    const { key = "" } = options;
    const { value, instanceNumber } = found;
    const last = lastReads.get(key) ?? null;
    if (this.#isVersionAt(last, instanceNumber)) return { ...found, claim: last!.claim, sinceMs: last!.sinceMs };
    const row = await kv.get(key, { keysOnly: true, ...left() });
    // Fail the whole read if the second one fails. Without the claim, this contender might wait less than the holder's
    // ttl.
    if (row.outcome === "unknown" || (row.outcome === "refused" && (row.cause === "busy" || row.denied))) return row;
    // The row may be from a later write than `found`. That is safe: a takeover conditional on the earlier write then
    // fails anyway.
    const entry = row.outcome === "value" ? row.entry : null;
    const holder = `${entry?.createRevision} ${value}`;
    // A key that merely expires is ordinary data.
    const keyLease = entry?.lockIndex ? keyLeaseOf(entry) : undefined;
    let claim: Claim | undefined = keyLease === undefined ? claimOf(value, entry ?? {}) : { ttlMs: 0, keyLease };
    // Keep the ttl that was read earlier for this holder. Revoking the key lease erases it, but the holder may still
    // rely on it.
    const isErased = last?.holder === holder && (claim === undefined || claim.isAssumed);
    if (isErased && (last.claim?.ttlMs ?? 0) > (claim?.ttlMs ?? 0)) claim = last.claim;
    lastReads.set(key, { instanceNumber, clusterId, holder, claim, sinceMs: performance.now() });
    if (lastReads.size > MAX_LAST_READS) lastReads.delete(lastReads.keys().next().value!);
    const isUnclaimed = claim === undefined && entry?.instanceNumber === instanceNumber;
    return { ...found, claim, ...(isUnclaimed && { unclaimedRevision: entry.revision }) };
  }

  async propose(value: string | null, { claim, ...options }: WriteOptions): Promise<ProposeOutcome> {
    // Only claims and renewals expect an absent key or an instance.
    if (value === null || typeof options.expect === "string") return await this.client.propose(value, options);
    const left = countDown(options);
    const { clusterId } = this;
    const marked = await this.#writeClaim(value, claim, options, left);
    const isPlain = typeof marked === "string";
    if (isPlain && clusterId !== undefined && clusterId !== this.clusterId) return OTHER_CLUSTER;
    let outcome: Written = isPlain ? await this.client.propose(value, { ...options, ...left() }) : marked;
    if (outcome.outcome !== "chosen") return outcome;
    this.#last = { ...outcome, clusterId: this.clusterId };
    if (marked === "rejected" && claim !== undefined) {
      // The key may have been released between the two attempts. The work must not start before its ttl is published.
      const again = await this.#writeClaim(value, claim, { ...options, expectInstance: outcome.instanceNumber }, left);
      if (typeof again !== "string" && again.outcome !== "not_chosen") outcome = again;
      if (outcome.outcome !== "chosen") return outcome;
      this.#last = { ...outcome, clusterId: this.clusterId };
    }
    const exceedsAssumed = (claim?.ttlMs ?? 0) > (claimOf(value, {})?.ttlMs ?? 0);
    if (this.#isPublished && !outcome.isPublished && exceedsAssumed) this.warn?.(UNPUBLISHED_TTL_WARNING);
    this.#isPublished = outcome.isPublished ?? false;
    return outcome;
  }

  /** Writes the key and its claim in one transaction. Nothing was written if this returns a `Fallback`. */
  async #writeClaim(
    value: string,
    claim: Claim | undefined,
    { key = "", expectInstance }: ProposeOptions,
    left: TimeLeft,
  ): Promise<Written | Fallback> {
    const { client: { kv }, clusterId } = this;
    const isOwn = this.#isVersionAt(this.#last, expectInstance);
    let ifRevision = expectInstance === undefined ? 0 : isOwn ? this.#last!.revision : undefined;
    if (ifRevision === undefined) {
      const found = await kv.get(key, { keysOnly: true, ...left() });
      if (found.outcome === "unknown") return { ...found, node: null };
      if (found.outcome === "refused") return "rejected";
      const { entry } = found;
      if (entry === null || entry.instanceNumber !== expectInstance || clusterId !== this.clusterId) return "rejected";
      ifRevision = entry.revision;
    }
    const set = { op: "set", key, value, flags: flagsFor(claim), ifRevision } as const;
    const kept = isOwn ? this.#last!.lease : undefined;
    const step = kept === undefined ? grantFor(claim) : { op: "renew", lease: kept } as const;
    let attached = step && { lease: step.lease };
    let outcome = await kv.txn([...step ? [step] : [], { ...set, ...attached }], left());
    // A full table of key leases may refuse even a renewal, so retry without that step. The flags still protect the key
    // from `restore --delete`.
    if (step && outcome.outcome === "not_chosen" && outcome.cause === "no_room") {
      if (kept === undefined) attached = null;
      outcome = await kv.txn([{ ...set, ...attached }], left());
    }
    if (outcome.outcome === "chosen") return { ...outcome, ...attached, isPublished: !step || attached !== null };
    if (outcome.outcome !== "not_chosen" || outcome.cause === "busy") return outcome;
    return outcome.cause === "no_room" ? "no_room" : "rejected";
  }

  #isVersionAt(version: Version | null, instanceNumber: number | null | undefined): boolean {
    return version !== null && version.instanceNumber === instanceNumber && version.clusterId === this.clusterId;
  }
}

function countDown({ timeoutMs = DEFAULT_TIMEOUT_MS }: GetOptions): TimeLeft {
  const untilMs = performance.now() + timeoutMs;
  return () => withTimeLeft({}, timeoutMs, Math.max(Math.ceil(untilMs - performance.now()), 1));
}
