// Reads several keys and prefixes at one point in time, without reading what lies between them.
import { setTimeout as sleep } from "node:timers/promises";
import type { KvEntry, KvListing, PaxosClient } from "../client/client.ts";
import { RequestError } from "../http/requests.ts";
import { TIMEOUT_MS } from "../http/store.ts";
import { MAX_KEY_UNITS } from "../state/limits.ts";
import { MAX_LIST_BYTES } from "../state/listing.ts";
import { revisionAt } from "../state/steps.ts";
import { failureOf } from "./protocol.ts";

export interface Range {
  readonly key: string;
  readonly prefix: boolean;
  readonly keysOnly: boolean;
}

type Found = KvListing & { readonly revision: number };

const BUSY_MS = 25;

export function resultsTooLarge(): RequestError {
  return new RequestError("the results are too large: read fewer keys at once, or use /v1/kv with ?recurse", 413);
}

/**
 * Returns the entries of each range, and their highest revision.
 *
 * An answer holds from its revision until the instance at which it was read. If all answers were read after the highest revision, they
 * all held when the earliest was read. Reads that are sent together are usually answered together; otherwise the early ones are repeated.
 */
export async function readTogether(
  { kv }: Pick<PaxosClient, "kv">,
  ranges: readonly Range[],
): Promise<{ readonly entries: (readonly KvEntry[])[]; readonly revision: number }> {
  const untilMs = performance.now() + TIMEOUT_MS;
  const idOf = ({ key, prefix, keysOnly }: Range) => `${prefix} ${keysOnly} ${key}`;
  const distinct = new Map(
    ranges.filter(({ key }) => key.length <= MAX_KEY_UNITS).map((range) => [idOf(range), range]),
  );
  const answers = new Map<string, Found & { readonly bytes: number }>();
  const done = new AbortController();
  let reason = "the keys keep changing while they are read: try again, or read fewer at once";

  async function read([id, { key, prefix, keysOnly }]: [string, Range]): Promise<void> {
    answers.delete(id);
    const options = {
      keysOnly,
      atomic: true,
      timeoutMs: Math.max(untilMs - performance.now(), 1),
      signal: done.signal,
    };
    const found = await (prefix ? kv.list(key, options) : kv.get(key, options));
    if (found.outcome === "refused" && found.cause === "too_large") throw resultsTooLarge();
    if (found.outcome === "refused" && found.cause === "busy") {
      reason = found.reason;
      return await sleep(BUSY_MS);
    }
    if (found.outcome !== "value") throw failureOf(found);
    const bytes = found.entries.reduce((sum, { key, bytes }) => sum + key.length + bytes.length, 0);
    answers.set(id, { ...found, bytes });
    if (answers.values().reduce((sum, { bytes }) => sum + bytes, 0) > MAX_LIST_BYTES) throw resultsTooLarge();
  }

  try {
    while (true) {
      const revision = Math.max(1, ...answers.values().map(({ revision }) => revision));
      const early = [...distinct].filter(([id]) => revisionAt(answers.get(id)?.nodeInstanceNumber ?? -1) <= revision);
      if (early.length === 0) {
        return { entries: ranges.map((range) => answers.get(idOf(range))?.entries ?? []), revision };
      }
      if (performance.now() >= untilMs) throw new RequestError(reason, 500);
      await Promise.all(early.map(read));
    }
  } finally {
    done.abort("done");
  }
}
