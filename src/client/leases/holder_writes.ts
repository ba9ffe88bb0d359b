// Writes and reads the key of an election with its `Claim`, whose flags also let `paxos restore` tell a holder from
// data.
import { DEFAULT_TIMEOUT_MS, type GetOptions, withTimeLeft } from "../api/options.ts";
import type { KvClient } from "../kv/kv.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import type { ValueCalls } from "../calls/update.ts";
import { OTHER_CLUSTER } from "../calls/writes.ts";
import { type Claim, claimOf, type ClaimRead, flagsFor, grantFor, JOB_RECORD, keyLeaseOf } from "./claim.ts";
import { CONSUL_LOCK_FLAGS } from "../../store/rows/row.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";

const MAX_LAST_READS = 1000;

const KEY_CHANGED: ProposeOutcome = {
  outcome: "not_chosen",
  reason: "the key has changed since it was read",
  cause: "condition",
  node: null,
};

type WriteOptions = Parameters<ValueCalls["propose"]>[1];
type TimeLeft = () => { readonly timeoutMs: number };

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
  readonly isOrdinary: boolean;
  readonly sinceMs: number;
}

/** Sends the conditional writes of one election as transactions, which publish the claim or fail. */
export class HolderWrites implements ValueCalls {
  #last: Version & { readonly revision: number; readonly lease: string | undefined } | null = null;

  /**
   * Calls of `acquire` share `lastReads`. Otherwise, calls that each wait less than a ttl could never replace a dead
   * holder.
   */
  constructor(
    private readonly client: Omit<ValueCalls, "get"> & { readonly kv: Pick<KvClient, "get" | "txn"> },
    private readonly lastReads: Map<string, LastRead> = new Map(),
  ) {}

  get clusterId(): string | undefined {
    return this.client.clusterId;
  }

  /** Reads the key with its claim. */
  async get({ key = "", ...options }: GetOptions): Promise<ClaimRead> {
    // A node cannot tell the absent key of an election from one that a restore has yet to write.
    const row = await this.client.kv.get(key, { ...options, ...EVEN_IF_CLOSED });
    if (row.outcome !== "value") return row;
    const { outcome, entry, nodeInstanceNumber, node } = row;
    const read = options.local ? "local" : "linearizable";
    const absent = { outcome, value: null, instanceNumber: null, nodeInstanceNumber, node, read } as const;
    if (entry === null) return absent;
    const { clusterId, lastReads } = this;
    const { instanceNumber } = entry;
    const value = entry.text ?? entry.bytes.toBase64();
    const found = { ...absent, value, instanceNumber };
    const last = lastReads.get(key) ?? null;
    if (this.#isVersionAt(last, instanceNumber)) {
      return { ...found, claim: last!.claim, isOrdinary: last!.isOrdinary, sinceMs: last!.sinceMs };
    }
    const holder = `${entry.createRevision} ${value}`;
    // A key that merely expires is ordinary data.
    const keyLease = entry.lockIndex ? keyLeaseOf(entry) : undefined;
    const claim: Claim | undefined = keyLease === undefined ? claimOf(value, entry) : { ttlMs: 0, keyLease };
    // A key keeps its lock index when it is reused for data, so that alone does not show a released lock.
    const isLockValue = value === "" || entry.flags === CONSUL_LOCK_FLAGS ||
      (last?.holder === holder && !last.isOrdinary);
    const isOrdinary = claim === undefined && !(entry.lockIndex && isLockValue) && !JOB_RECORD.test(value);
    lastReads.set(key, { instanceNumber, clusterId, holder, claim, isOrdinary, sinceMs: performance.now() });
    if (lastReads.size > MAX_LAST_READS) lastReads.delete(lastReads.keys().next().value!);
    return { ...found, claim, isOrdinary };
  }

  async propose(value: string | null, { claim, ...options }: WriteOptions): Promise<ProposeOutcome> {
    // Only claims and renewals expect an absent key or an instance.
    if (value === null || typeof options.expect === "string") return await this.client.propose(value, options);
    const left = countDown(options);
    const { key = "", expectInstance } = options;
    const { client: { kv }, clusterId } = this;
    const own = this.#isVersionAt(this.#last, expectInstance) ? this.#last : null;
    let ifRevision = expectInstance === undefined ? 0 : own?.revision;
    if (ifRevision === undefined) {
      const found = await kv.get(key, { keysOnly: true, ...EVEN_IF_CLOSED, ...left() });
      if (found.outcome === "unknown") return { ...found, node: null };
      if (found.outcome === "refused") {
        return { ...found, outcome: "not_chosen", cause: found.cause ?? "refused", node: null };
      }
      if (clusterId !== this.clusterId) return OTHER_CLUSTER;
      if (found.entry === null || found.entry.instanceNumber !== expectInstance) return KEY_CHANGED;
      ifRevision = found.entry.revision;
    }
    const step = own?.lease === undefined ? grantFor(claim) : { op: "renew", lease: own.lease } as const;
    const set = {
      op: "set",
      key,
      value,
      flags: flagsFor(claim),
      ifRevision,
      ...(step && { lease: step.lease }),
    } as const;
    let outcome = await kv.txn(step ? [step, set] : [set], left());
    // A full table of key leases may refuse even a renewal. The ttl stays published without that step.
    if (step?.op === "renew" && outcome.outcome === "not_chosen" && outcome.cause === "no_room") {
      outcome = await kv.txn([set], left());
    }
    if (outcome.outcome === "chosen") this.#last = { ...outcome, clusterId: this.clusterId, lease: step?.lease };
    return outcome;
  }

  #isVersionAt(version: Version | null, instanceNumber: number | null | undefined): boolean {
    return version !== null && version.instanceNumber === instanceNumber && version.clusterId === this.clusterId;
  }
}

function countDown({ timeoutMs = DEFAULT_TIMEOUT_MS }: GetOptions): TimeLeft {
  const untilMs = performance.now() + timeoutMs;
  return () => withTimeLeft({}, timeoutMs, Math.max(Math.ceil(untilMs - performance.now()), 1));
}
