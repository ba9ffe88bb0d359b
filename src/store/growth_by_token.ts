// Estimates how much of the reserved keys the commits of each HTTP token have added. Rows do not record who wrote them,
// so the bytes are counted per collection and token, as a `Share`. The result is replicated, and thus survives restarts
// and transfers.
import { IDEMPOTENCY_PREFIX, RESERVED_PREFIX } from "./limits.ts";
import type { Operation } from "./operations.ts";
import { rowBytes } from "./rows/row.ts";
import type { Share, Store } from "./store.ts";

/** Every snapshot contains all shares, so their number and the length of their collection names are limited. */
const MAX_SHARES = 64;
const MAX_NAME_UNITS = 64;
/** Finds the token in the key of an answer. */
const ANSWER_KEY = /^[^/]+\/[^/]+\/\d+\/([^/]*)\//;

/** Charges an operation's provisional changes, which add `total` bytes. The count begins with the first named token. */
export function chargeGrowth(store: Store, operation: Operation, total: number): void {
  const token = operation.kind === "commit" ? operation.token : undefined;
  const isCharged = operation.kind === "commit" || (operation.kind === "transaction" && operation.restores);
  if (!isCharged || (token ?? store.commandBytes) === undefined) return;
  if (operation.kind === "commit" && operation.call.kind === "maintenance" && creditAnswers(store)) return;
  const growth = new Map<string, number>();
  // The first collection gets the rest of the total, so that its old values need not be measured again.
  let first: string | undefined;
  for (const { key, old, bytes } of store.rows.replaced) {
    const collection = collectionOf(key);
    first ??= collection;
    if (collection === first) continue;
    const added = bytes - (old ? rowBytes(old) : 0);
    growth.set(collection, (growth.get(collection) ?? 0) + added);
    total -= added;
  }
  growth.set(first ?? "", total);
  let shares = store.commandBytes ?? [];
  for (const [collection, bytes] of growth) {
    if (collection !== "" && bytes !== 0) shares = charge(shares, collection, token ?? "", bytes);
  }
  store.commandBytes = shares;
}

/**
 * Credits expired answers to the tokens that their keys name. Returns `false`, and does nothing, if there are other
 * changes.
 */
function creditAnswers(store: Store): boolean {
  const growth = new Map<string, number>();
  for (const { key, old, bytes } of store.rows.replaced) {
    const token = key.startsWith(IDEMPOTENCY_PREFIX) ? ANSWER_KEY.exec(key)?.[1] : undefined;
    if (token === undefined) return false;
    growth.set(token, (growth.get(token) ?? 0) + bytes - (old ? rowBytes(old) : 0));
  }
  for (const [token, bytes] of growth) {
    store.commandBytes = charge(store.commandBytes ?? [], collectionOf(IDEMPOTENCY_PREFIX), token, bytes);
  }
  return true;
}

/** Returns the empty name for a key that is in no folder of the reserved prefix. */
function collectionOf(key: string): string {
  const start = RESERVED_PREFIX.length;
  const end = key.startsWith(RESERVED_PREFIX) ? key.indexOf("/", start) : -1;
  return end < 0 ? "" : key.slice(start, Math.min(end, start + MAX_NAME_UNITS));
}

function charge(shares: readonly Share[], collection: string, token: string, growth: number): readonly Share[] {
  const index = shares.findIndex((share) => share[0] === collection && share[1] === token);
  const bytes = (index < 0 ? 0 : shares[index]![2]) + growth;
  if (bytes <= 0) return deduct(index < 0 ? shares : shares.toSpliced(index, 1), collection, -bytes);
  const own: Share = [collection, token, bytes];
  if (index >= 0) return shares.with(index, own);
  return limit([...shares, own]);
}

/**
 * Frees a slot by subtracting the smallest share from all (Misra and Gries, *Finding Repeated Elements*). If the
 * smallest were only replaced, two new shares would evict each other forever.
 */
function limit(shares: readonly Share[]): readonly Share[] {
  if (shares.length <= MAX_SHARES) return shares;
  const smallest = Math.min(...shares.map(([, , bytes]) => bytes));
  return shares.map(([name, token, bytes]): Share => [name, token, bytes - smallest]).filter(([, , bytes]) =>
    bytes > 0
  );
}

/**
 * A token may delete more than it has added, as a queue's consumer does. The excess is taken from the other shares of
 * the collection, in proportion to their size.
 */
function deduct(shares: readonly Share[], collection: string, freed: number): readonly Share[] {
  let total = shares.reduce((sum, [name, , bytes]) => name === collection ? sum + bytes : sum, 0);
  return shares.map((share): Share => {
    const [name, token, bytes] = share;
    if (name !== collection) return share;
    const part = Math.round(freed * bytes / total);
    freed -= part;
    total -= bytes;
    return [name, token, bytes - part];
  }).filter(([, , bytes]) => bytes > 0);
}

/** Returns the total of each named token, the largest first. */
export function bytesByToken(shares: readonly Share[] = []): [token: string, bytes: number][] {
  const totals = new Map<string, number>();
  for (const [, token, bytes] of shares) if (token !== "") totals.set(token, (totals.get(token) ?? 0) + bytes);
  return [...totals].sort((a, b) => b[1] - a[1]);
}
