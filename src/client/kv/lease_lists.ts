// Reads key leases, in pages if there are many.
import { unknownFieldIn } from "../../node/protocol/legacy_wording.ts";
import { BRIEF_STATUS, type LeasesRequest, type LeasesResult } from "../../node/protocol/requests.ts";
import { compareKeys } from "../../node/state/store/key_order.ts";
import { refusedRead } from "../transport/answers.ts";
import type { ReadFailure } from "../api/outcomes.ts";
import {
  type Answer,
  checkCount,
  isReplaced,
  isTooLarge,
  type Lists,
  MAX_LIMIT,
  REPLACED,
  withDeadline,
} from "./lists.ts";
import type * as Kv from "./types.ts";

/** From this protocol version on, all members know `maxKeys`. A node of 0.3 would discard the whole datagram. */
const DETAILS_VERSION = 4;

type Found = Answer<LeasesResult> | ReadFailure;
type Selection = Pick<LeasesRequest, "lease" | "after" | "limit">;

export class LeaseLists {
  constructor(private readonly lists: Lists) {}

  async list(
    given: Kv.KvLeaseOptions & { readonly lease?: string; readonly atomic?: boolean },
  ): Promise<Kv.KvReadOutcome<Kv.KvLeases>> {
    // Programs share one object between calls, so `limit` and `after` may be meant for a list of keys.
    const { lease, atomic, limit: _limit, after: _after, ...options }: typeof given & Selection = given;
    const timed = withDeadline(options);
    const whole = await this.#read(lease === undefined ? {} : { lease }, timed);
    if (whole.outcome === "value") {
      return { outcome: whole.outcome, leases: whole.leases, revision: whole.revision, node: whole.node };
    }
    if (!isTooLarge(whole) || atomic) return whole;
    const leases: Kv.KvLeases["leases"][number][] = [];
    let all: Kv.KvReadOutcome<Kv.KvLeases> | undefined;
    for await (const page of this.pages(timed)) {
      if (page.outcome !== "value") return page;
      for (const lease of page.leases) leases.push(lease);
      // Report the first page's revision, so that a change between two pages makes the next read look newer.
      all ??= { outcome: "value", leases, revision: page.revision, node: page.node };
    }
    leases.sort((a, b) => a.createRevision - b.createRevision);
    return all!;
  }

  async *pages(
    options: Kv.KvLeasePageOptions,
  ): AsyncGenerator<Kv.KvReadOutcome<Kv.KvLeases & { readonly more: boolean }>, void, void> {
    let { after, limit: left = Infinity } = options;
    checkCount("limit", left, 1);
    let last: Answer<LeasesResult> | undefined;
    do {
      const page = await this.#read({ ...(after && { after }), limit: Math.min(left, MAX_LIMIT) }, options);
      if (page.outcome !== "value") return yield page;
      if (isReplaced(last, page)) return yield REPLACED;
      const { outcome, leases, revision, node, more = false } = last = page;
      [after, left] = [leases.at(-1)?.id, left - leases.length];
      yield { outcome, leases, revision, node, more };
    } while (last.more && left > 0);
  }

  async #read(selection: Selection, options: Kv.KvLeaseOptions): Promise<Found> {
    if (!options.details) return await this.#ask(selection, options);
    checkCount("maxKeys", options.maxKeys, 0);
    const maxKeys = Math.min(options.maxKeys ?? Infinity, MAX_LIMIT);
    const hasDetails = this.lists.hasQuota || await this.#hasDetails(options);
    if (typeof hasDetails !== "boolean") return hasDetails;
    if (hasDetails) {
      const found = await this.#ask(selection, options, { maxKeys });
      if (found.outcome === "value") {
        const leases = found.leases.map((lease) => ({ ...lease, keys: lease.keys!.toSorted(compareKeys) }));
        return { ...found, leases };
      }
      // If `maxKeys` is refused as unknown, a cluster of 0.3 has replaced this one. Fall back to scanning the keys.
      if (unknownFieldIn(found.reason) !== "maxKeys") return found;
    }
    const found = await this.#ask(selection, options);
    return found.outcome === "value" ? await this.#withScannedKeys(found, maxKeys, options) : found;
  }

  #ask({ lease, ...page }: Selection, options: Kv.KvLeaseOptions, fields: object = {}): Promise<Found> {
    const { after = "", limit = Infinity } = page;
    const request = { operation: "leases", ...(lease !== undefined && { lease }), ...fields } as const;
    return this.lists.page<LeasesResult>("leases", request, page, options, (all) => {
      const leases = all.leases.filter(({ id }) => id > after).sort((a, b) => a.id < b.id ? -1 : 1);
      return { leases: leases.slice(0, limit), more: leases.length > limit };
    });
  }

  #hasDetails(options: Kv.KvLeaseOptions): Promise<boolean | ReadFailure> {
    return this.lists.ask<boolean | ReadFailure>(() => BRIEF_STATUS, options, (response) => {
      if (response.result !== "status") return refusedRead(response);
      const hasDetails = (response.rules?.version ?? 1) >= DETAILS_VERSION;
      // A node without a vote may not have the cluster's state yet.
      return { kind: response.votes ? "final" : "inconclusive", value: hasDetails };
    });
  }

  /**
   * For protocol version 3: nodes of 0.3 tell only the lease of each key, but their whole store is small. They cannot
   * tell the remaining time.
   */
  async #withScannedKeys(found: Answer<LeasesResult>, maxKeys: number, options: Kv.KvLeaseOptions): Promise<Found> {
    if (found.leases.length === 0) return found;
    const keysById = new Map<string | undefined, string[]>(found.leases.map(({ id }) => [id, []]));
    const { node, timeoutMs } = options;
    const call = { ...(node !== undefined && { node }), ...(timeoutMs !== undefined && { timeoutMs }) };
    for await (const page of this.lists.pages("", { ...call, keysOnly: true })) {
      if (page.outcome !== "value") return page;
      for (const { key, lease } of page.entries) keysById.get(lease)?.push(key);
    }
    const leases = found.leases.map((lease) => {
      const keys = keysById.get(lease.id)!;
      return { ...lease, keyCount: keys.length, keys: keys.slice(0, maxKeys) };
    });
    return { ...found, leases };
  }
}
