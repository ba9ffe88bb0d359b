// Reads key leases, in pages if there are many.
import type { LeasesRequest, LeasesResult } from "../../protocol/requests.ts";
import { compareKeys } from "../../common/key_order.ts";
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
    const found = await this.#ask({ ...selection, maxKeys }, options);
    if (found.outcome !== "value") return found;
    return { ...found, leases: found.leases.map((lease) => ({ ...lease, keys: lease.keys!.toSorted(compareKeys) })) };
  }

  #ask(fields: Selection & Pick<LeasesRequest, "maxKeys">, options: Kv.KvLeaseOptions): Promise<Found> {
    return this.lists.page<LeasesResult>(
      "leases",
      (timeoutMs) => ({ operation: "leases", timeoutMs, ...fields }),
      options,
    );
  }
}
