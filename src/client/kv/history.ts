// Reads the earlier values of one key from the nodes' histories.
import { changeBytes, type KeyChange, OVERHEAD_BYTES } from "../../store/rows/changes.ts";
import { POSITIONS, revisionAt, revisionOf } from "../../store/steps.ts";
import type { PaxosClient } from "../client.ts";
import type { ReadFailure } from "../api/outcomes.ts";
import { ChangeCursor } from "./change_cursor.ts";
import { oldestRevision, REPLACED } from "./changes.ts";
import { entryOf } from "./encoding.ts";
import type { KvEntry } from "./types.ts";

export const DEFAULT_VERSIONS = 100;
/** Maximum size of the versions in one result. It holds two of the largest values. */
const MAX_BYTES = 5_000_000;
/** How long a node may be silent about its log, or make no progress in it, before the others are used instead. */
const PATIENCE_MS = 500;

export type Version = KvEntry | { readonly key: string; readonly revision: number; readonly deleted: true };

export interface HistoryOptions {
  readonly limit: number;
  /** Only the versions between these revisions are read. */
  readonly after?: number;
  readonly before?: number;
  /** The timeout of each request, not of the whole read. */
  readonly timeoutMs: number;
}

export interface KeyHistory {
  readonly outcome: "value";
  readonly key: string;
  readonly current: KvEntry | null;
  /** Newest first. */
  readonly versions: readonly Version[];
  /**
   * The log has every requested change above this revision. Older versions may be known too, but others may be missing
   * between them.
   */
  readonly since: number;
  /** Whether older versions were left out because of `limit`, or the size of the result. */
  readonly more: boolean;
}

/** Returns the versions up to a linearizable read of the key. It reads no other key, which a token might not allow. */
export async function readHistory(
  client: PaxosClient,
  key: string,
  { limit, after = 0, before = Infinity, timeoutMs }: HistoryOptions,
): Promise<KeyHistory | ReadFailure> {
  const found = await client.kv.get(key, { timeoutMs });
  if (found.outcome !== "value") return found;
  const { entry: current } = found;
  const last = Math.min(revisionAt(found.nodeInstanceNumber), before) - 1;
  const target = { key, prefix: false };
  const cursor = new ChangeCursor(client, target, after);
  const startOf = (node: string): Promise<number | null> =>
    oldestRevision(client, { ...target, node, timeoutMs: node === found.node ? timeoutMs : PATIENCE_MS });
  const nodes = await longestFirst([...new Set([found.node, ...client.nodes])], startOf);

  const newest = new NewestChanges(limit);
  let since = after;
  let lead = 0;
  while (true) {
    // The longest log may be that of a node that is cut off, so the next one continues where it ends.
    const [node = found.node] = nodes;
    const call = { node, timeoutMs, retryMs: nodes.length > 1 ? PATIENCE_MS : timeoutMs };
    const stop = await cursor.advanceTo(last, call, (change) => newest.add(change));
    if (stop === null) break;
    if (stop.kind === "replaced") return { outcome: "unknown", reason: `${REPLACED}: try again` };
    if (stop.kind === "gap") {
      // Writes keep trimming a full log, so each retry starts further past its oldest revision. A gap left by a restore
      // does not move.
      const isTrimmed = (await startOf(node) ?? Infinity) > cursor.position;
      since = cursor.position = stop.oldest + (isTrimmed ? lead : 0);
      if (isTrimmed) lead = 2 * lead + POSITIONS;
    } else if (nodes.length > 1) nodes.shift();
    else return stop.kind === "stalled" ? stop.failure : { outcome: "refused", reason: stop.reason, cause: "refused" };
  }

  const versions = newest.changes.map(versionOf).reverse();
  if (current !== null && current.revision <= last && current.revision > (versions[0]?.revision ?? after)) {
    versions.unshift(current);
  }
  const more = newest.hasDropped || versions.length > limit;
  return { outcome: "value", key, current, versions: versions.slice(0, limit), since, more };
}

/** Orders the nodes by where their logs start, and leaves out those that do not say. */
async function longestFirst(nodes: string[], startOf: (node: string) => Promise<number | null>): Promise<string[]> {
  const logs = await Promise.all(nodes.map(async (node) => ({ node, start: await startOf(node) })));
  return logs.filter(({ start }) => start !== null).sort((a, b) => a.start! - b.start!).map(({ node }) => node);
}

function versionOf(change: KeyChange): Version {
  return change[1] === null ? { key: change[0], revision: revisionOf(change), deleted: true } : entryOf(change);
}

/** Keeps the last changes that fit, because a log can only be read forwards. */
class NewestChanges {
  readonly changes: KeyChange[] = [];
  hasDropped = false;
  #bytes = 0;

  constructor(private readonly limit: number) {}

  add(change: KeyChange): void {
    const { changes } = this;
    // Readers see only a transaction's last write to the key.
    const isRewrite = changes.length > 0 && revisionOf(changes.at(-1)!) === revisionOf(change);
    if (isRewrite) this.#bytes -= changeBytes(changes.pop()!);
    changes.push(change);
    this.#bytes += changeBytes(change);
    while (changes.length > this.limit || this.#bytes + OVERHEAD_BYTES * changes.length > MAX_BYTES) {
      this.#bytes -= changeBytes(changes.shift()!);
      this.hasDropped = true;
    }
  }
}
