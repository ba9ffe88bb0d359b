// Refuses the writes by which a token would exceed its limits, or take the others' part of the store's reserves.
import type { FindingCode } from "../../../protocol/diagnostic.ts";
import type { NamedToken, Token, TokenSource } from "../../../system/security/token.ts";
import { formatBytes } from "../../../common/byte_sizes.ts";
import { LEASED_RESERVE_BYTES, MAX_KEYS, MAX_LEASE_BYTES, RESERVED_KEYS } from "../../../store/limits.ts";
import { bytesByToken } from "../../../store/growth_by_token.ts";
import { leaseBytes } from "../../../store/sizes.ts";
import { attributesOf, pickAttributes, rowBytes, storedBytes, usesReserve } from "../../../store/rows/row.ts";
import type { KeyAttributes, Step } from "../../../store/steps.ts";
import type { Store } from "../../../store/store.ts";
import { hasMachine, type NodeView, type RecentRefusals } from "../node_view.ts";
import type { Release } from "../pool.ts";
import { RequestError } from "../requests.ts";
import { type Amounts, Ledger, type Measure, MEASURES, zeroAmounts } from "./ledger.ts";

/** The part of a reserve that one of several tokens may take. Each node may admit as much at the same moment. */
const RESERVE_SHARE = 1 / 4;
/** The last part of the table of leases is a reserve too, because a lock needs a lease. */
const LEASE_RESERVE = 1 / 50;

/** Thrown for a write that is refused before it is sent. The response body has the form of a `not_chosen` outcome. */
export class NotSent extends RequestError {
  constructor(readonly reason: string, status: number, headers: Readonly<Record<string, string>> = {}) {
    const body = { outcome: "not_chosen", instance_number: null, value: null, node: null, reason };
    super(JSON.stringify(body), status, { ...headers, "content-type": "application/json" });
  }
}

export type TokenUsage = NamedToken & Readonly<Amounts> & { readonly commandBytes?: number };

export class TokenLimits {
  #tokens: readonly NamedToken[] = [];
  #ledger: Ledger | null = null;
  #hasSeveralWriters = false;
  /** What the writes that this node has admitted, and not yet answered, may add. By the name of the token. */
  readonly #inFlight = new Map<string, Amounts>();

  constructor(private readonly node: NodeView, source: TokenSource, private readonly refusals: RecentRefusals) {
    const prefixes = () => JSON.stringify(this.#tokens.map(({ name, write }) => [name, write]));
    const load = (): void => {
      const before = prefixes();
      this.#tokens = source.named?.() ?? [];
      this.#hasSeveralWriters = this.#tokens.filter(({ write }) => write.length > 0).length > 1;
      if (prefixes() !== before) this.close();
      for (const account of this.#ledger?.accounts.values() ?? []) account.lockReserveFrom = undefined;
    };
    source.onChange(load);
    load();
  }

  /** Returns the ledger, and starts a new one if a transfer has replaced the store. Call this periodically. */
  review(): Ledger | null {
    const contents = this.#tokens.length === 0 ? undefined : this.node.state.store.contents;
    if (this.#ledger?.contents !== contents) this.close();
    if (contents !== undefined) this.#ledger ??= new Ledger(contents, this.#tokens);
    this.#ledger?.review(this.#reserves().from);
    return this.#ledger;
  }

  usage(): TokenUsage[] {
    const ledger = this.review();
    const added = new Map(bytesByToken(this.node.state.store.commandBytes));
    return this.#tokens.map((token) => ({
      ...token,
      ...ledger?.accounts.get(token.name)?.stored ?? zeroAmounts(),
      ...(added.size > 0 && { commandBytes: added.get(token.name) ?? 0 }),
    }));
  }

  /** Throws `NotSent`, or returns what to call when the write has an outcome. Only growth is refused. */
  admit(token: Token, steps: readonly Step[]): Release | null {
    const { name, maxBytes = Infinity, maxLeases = Infinity } = token;
    const { store } = this.node.state;
    const mayUseReserve = this.#hasSeveralWriters && steps.some((step) => step.op === "grant" || usesReserve(step));
    if (name === null || (!mayUseReserve && maxBytes === Infinity && maxLeases === Infinity)) {
      return null;
    }
    const ledger = this.#ledger?.contents === store.contents ? this.#ledger : this.review();
    const account = ledger?.accounts.get(name);
    if (account === undefined) return null;
    if (!this.#inFlight.has(name)) this.#inFlight.set(name, zeroAmounts());
    const growth = growthOf(steps, store);
    const inFlight = this.#inFlight.get(name)!;
    const exceeds = (measure: Measure, limit: number) =>
      growth[measure] > 0 && account.stored[measure] + inFlight[measure] + growth[measure] > limit;
    const set = (option: string) =>
      `or raise its limit in every node's token file: paxos token set ${name} --${option}`;
    if (account.stored.bytes <= maxBytes) account.lockReserveFrom = undefined;
    const lockLimit = () => ledger!.limitForLocks(account, maxBytes, hasMachine(this.node));
    if (exceeds("bytes", maxBytes) && (!steps.some(isLock) || exceeds("bytes", lockLimit()))) {
      const stored = formatBytes(account.stored.bytes);
      const reserve = steps.some(isLock) ? "; its reserve for locks has too little left" : "";
      const text = `token ${name} has ${stored} stored, and may not exceed ${formatBytes(maxBytes)}${reserve}`;
      this.#refuse("token_bytes", name, text, `delete some of its keys, ${set("max-bytes SIZE")}`);
    }
    const revoke = `paxos lease revoke --granted-by ${name}`;
    if (exceeds("leases", maxLeases)) {
      const text = `token ${name} has reached its limit of ${maxLeases} leases`;
      this.#refuse("token_leases", name, text, `end them with \`${revoke}\`, ${set("max-leases N")}`);
    }
    const { from, size } = this.#reserves();
    for (const measure of mayUseReserve ? MEASURES.filter((measure) => growth[measure] > 0) : []) {
      // Assume that each other node has as much in flight for this token as this one.
      const demand = growth[measure] + inFlight[measure] * (this.node.peers.length + 1);
      const beyond = ledger!.totals[measure] - from[measure];
      const taken = Math.min(account.fromReserve[measure], Math.max(beyond, 0));
      if (beyond + demand <= 0 || taken + Math.min(demand, beyond + demand) <= RESERVE_SHARE * size[measure]) continue;
      const what = measure === "leaseBytes" ? "the table of leases" : "the store";
      const text = `${what} is full, and token ${name} has no part left of the reserve for locks`;
      this.#refuse("token_reserve", name, text, `delete keys, or if it leaks leases, end them: ${revoke}`);
    }
    const charge = (sign: number) => MEASURES.forEach((one) => inFlight[one] += sign * Math.max(growth[one], 0));
    charge(1);
    return () => charge(-1);
  }

  close(): void {
    this.#ledger?.close();
    this.#ledger = null;
  }

  #reserves(): { readonly from: Amounts; readonly size: Amounts } {
    const { quota } = this.node.state;
    const leaseReserve = LEASE_RESERVE * MAX_LEASE_BYTES;
    const leaseBytes = MAX_LEASE_BYTES - leaseReserve;
    return {
      from: { bytes: quota, keys: MAX_KEYS, leases: Infinity, leaseBytes },
      size: { bytes: LEASED_RESERVE_BYTES, keys: RESERVED_KEYS, leases: 0, leaseBytes: leaseReserve },
    };
  }

  #refuse(code: FindingCode, token: string, text: string, next: string): never {
    const storedNow = () => this.#ledger?.accounts.get(token)?.stored ?? zeroAmounts();
    const tokens = this.#tokens;
    const before = { ...storedNow() };
    const { quota } = this.node.state;
    const isOver = () =>
      this.#tokens !== tokens || this.node.state.quota !== quota ||
      MEASURES.some((measure) => storedNow()[measure] < before[measure] / 2);
    this.refusals.add({ code, token, text: `${text}, so node ${this.node.name} has refused a write`, next, isOver });
    throw new NotSent(`${text}: ${next}`, 507);
  }
}

/** An unconditional write with a TTL is no lock, so a leak of such keys leaves the reserve for a failover. */
function isLock(step: Step): boolean {
  if (step.op !== "set") return false;
  const isConditional = step.acquire ||
    (step.ifLease ?? step.ifRevision ?? step.ifExists ?? step.ifValue) !== undefined;
  return isConditional && usesReserve(step);
}

/**
 * Estimates the growth if all steps succeed. Keys under a deleted prefix are subtracted only until the growth in bytes
 * is cancelled.
 */
function growthOf(steps: readonly Step[], store: Store): Amounts {
  const growth = zeroAmounts();
  const written = new Map<string, Step>();
  const ended = new Set<string>();
  for (const step of steps) {
    if (step.op === "set" || (step.op === "delete" && !step.prefix)) written.set(step.key, step);
    if (step.op === "revoke") ended.add(step.lease);
    if (step.op !== "grant" || store.lease(step.lease) !== undefined) continue;
    const { op: _, lease: id, ...options } = step;
    growth.leases++;
    growth.leaseBytes += leaseBytes({ id, createRevision: 0, revision: 0, ...options });
  }
  for (const [key, step] of written) {
    const old = store.rows.get(key);
    const isSet = step.op === "set";
    growth.bytes += (isSet ? storedBytes(key, step.value, pickAttributes(step as KeyAttributes)) : 0) -
      (old ? rowBytes(old) : 0);
    growth.keys += Number(isSet) - Number(old !== undefined);
    // Writing a key with a TTL again replaces its lease.
    const { lease = "" } = attributesOf(old);
    const isKept = isSet && (step.keepLease || step.lease === lease);
    if (!isKept && store.lease(lease)?.endsWhenEmpty && store.contents.keysByLease.get(lease)?.size === 1) {
      ended.add(lease);
    }
  }
  for (const step of steps) {
    for (const row of step.op === "delete" && step.prefix ? store.rows.withPrefix(step.key) : []) {
      if (growth.bytes <= 0) break;
      if (!written.has(row[0])) growth.bytes -= rowBytes(row);
      written.set(row[0], step);
    }
  }
  for (const lease of ended.values().map((id) => store.lease(id))) {
    if (lease === undefined) continue;
    growth.leases--;
    growth.leaseBytes -= leaseBytes(lease);
  }
  return growth;
}
