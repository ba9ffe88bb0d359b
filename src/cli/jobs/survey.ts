// Finds the jobs and services in a store, and checks whether their holders are alive.
import type { OnProgress } from "../../backup/item.ts";
import { itemOf, orThrow, type PageOptions, readPage, type StoredItem } from "../../backup/store_contents.ts";
import { pause } from "../../client/transport/call_timers.ts";
import type { CallOptions, PaxosClient } from "../../client/client.ts";
import { decode, type Elected } from "../../client/jobs/elected.ts";

const POLL_MS = 500;
const PARALLEL_READS = 64;

type Found = Elected<StoredItem>;

/** Scans the values too, because a job's record may have been stored without flags. Throws a `ReadError`. */
export async function findElected(
  client: PaxosClient,
  options: PageOptions,
  onProgress: OnProgress,
): Promise<Found[]> {
  const found: Found[] = [];
  let count = 0;
  for (let page = await readPage(client, options);; page = await readPage(client, options, page.items.at(-1)!.key)) {
    for (const item of page.items) {
      const elected = decode(item, "claimed");
      if (elected !== null) found.push(elected);
    }
    onProgress("reading keys", count += page.items.length, null);
    if (!page.more) return found;
  }
}

/**
 * Marks each holder as running or silent, by watching for a renewal: a key alone outlives a dead holder. Throws a
 * `ReadError`.
 */
export async function awaitRenewals(
  client: PaxosClient,
  found: readonly Found[],
  waitMs: number,
  options: CallOptions,
  onProgress: OnProgress,
): Promise<Found[]> {
  const all: (Found | null)[] = [...found];
  const untilMs = performance.now() + waitMs;
  const isDue = (elected?: Found | null): boolean =>
    elected?.state === "claimed" && !(elected.claim?.isLibrary && elected.claim.ttlMs / 3 >= waitMs);
  while (waitMs > 0) {
    const open = [...all.keys()].filter((index) => isDue(all[index]));
    if (open.length === 0) break;
    onProgress("waiting for holders to renew", open.length, null);
    await pause(Math.max(Math.min(POLL_MS, untilMs - performance.now()), 0));
    const isLast = performance.now() >= untilMs;
    const check = async (index: number): Promise<void> => {
      const old = all[index]!;
      const item = await readAgain(client, old.item.key, options);
      const isSame = item?.value === old.item.value && item.revision === old.item.revision;
      // The end of a key lease also changes the revision, but is no renewal.
      const isRevoked = item?.value === old.item.value && old.item.lease !== undefined && item.lease === undefined;
      if (!isSame && !isRevoked) all[index] = item && decode(item, "running");
      else all[index] = { ...old, item, state: isLast ? "silent" : "claimed" };
    };
    while (open.length > 0) await Promise.all(open.splice(0, PARALLEL_READS).map(check));
  }
  return all.filter((elected) => elected !== null);
}

async function readAgain(client: PaxosClient, key: string, options: CallOptions): Promise<StoredItem | null> {
  const { entry } = orThrow(await client.kv.get(key, options));
  return entry && itemOf(entry);
}
