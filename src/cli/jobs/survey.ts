// Finds the jobs and services in a store, and checks whether their holders are alive.
import type { OnProgress } from "../../backup/item.ts";
import { itemOf, orThrow, type PageOptions, readPage, type StoredItem } from "../../backup/store_contents.ts";
import { pause } from "../../client/call_timers.ts";
import type { CallOptions, PaxosClient } from "../../client/client.ts";
import { type Claim, claimOf } from "../../client/leases/claim.ts";
import { type JobRecord, parseRecord } from "../../jobs/record.ts";

const POLL_MS = 500;
const PARALLEL_READS = 64;

/** The key of a job or service. */
export interface Elected {
  readonly item: StoredItem;
  /** `null` for a service. */
  readonly record: JobRecord | null;
  readonly claim: Claim | undefined;
  /** A key is `claimed` until a renewal shows that its holder is `running`, or the wait for one leaves it `silent`. */
  readonly state: "idle" | "claimed" | "running" | "silent";
}

/** Scans the values too, because jobs before release 0.4 have no flags. Throws a `ReadError`. */
export async function findElected(
  client: PaxosClient,
  options: PageOptions,
  onProgress: OnProgress,
): Promise<Elected[]> {
  const found: Elected[] = [];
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

/** A key outlives a dead holder and has no timestamp, so only a renewal proves life. Throws a `ReadError`. */
export async function awaitRenewals(
  client: PaxosClient,
  found: readonly Elected[],
  waitMs: number,
  options: CallOptions,
  onProgress: OnProgress,
): Promise<Elected[]> {
  const all: (Elected | null)[] = [...found];
  const untilMs = performance.now() + waitMs;
  const isDue = (elected?: Elected | null): boolean =>
    elected?.state === "claimed" && !(elected.claim?.isLibrary && elected.claim.ttlMs / 3 >= waitMs);
  while (waitMs > 0) {
    const open = [...all.keys()].filter((index) => isDue(all[index]));
    if (open.length === 0) break;
    onProgress("waiting for holders to renew", open.length, null);
    await pause(Math.max(Math.min(POLL_MS, untilMs - performance.now()), 0));
    const isLast = performance.now() >= untilMs;
    const check = async (index: number): Promise<void> => {
      const old = all[index]!;
      const item = await readAgain(client, old.item, options);
      const isSame = item?.value === old.item.value && item.revision === old.item.revision;
      // The end of a key lease changes the revision too.
      const isRevoked = item?.value === old.item.value && old.item.lease !== undefined && item.lease === undefined;
      if (!isSame && !isRevoked) all[index] = item && decode(item, "running");
      else all[index] = { ...old, item, state: isLast ? "silent" : "claimed" };
    };
    while (open.length > 0) await Promise.all(open.splice(0, PARALLEL_READS).map(check));
  }
  return all.filter((elected) => elected !== null);
}

async function readAgain(
  client: PaxosClient,
  { key, revision }: StoredItem,
  options: CallOptions,
): Promise<StoredItem | null> {
  if (revision !== undefined) {
    const { entry } = orThrow(await client.kv.get(key, options));
    return entry && itemOf(entry);
  }
  // The cluster has no transactions. A job's renewals still change the age in its record.
  const { value } = orThrow(await client.get({ ...options, key }));
  return value === null ? null : { key, value };
}

/** `held` is the state if the key names a holder. Returns `null` for data. */
function decode(item: StoredItem, held: Elected["state"]): Elected | null {
  const [parsed, claim] = [parseRecord(item.value), claimOf(item.value, item)];
  // A record of release 0.1 has no run, and cannot be told from data such as "failed 3 times".
  const record = parsed?.run ? parsed : null;
  if (record === null && (claim === undefined || claim.fingerprint !== undefined)) return null;
  return { item, record, claim, state: record === null || record.state === "running" ? held : "idle" };
}
