// Compares items with the store, before anything is written.
import { crc32 } from "node:zlib";
import type { CallOptions, PaxosClient } from "../client/client.ts";
import { compareKeys } from "../common/key_order.ts";
import { itemTooLarge, keyError, RESTORES_KEY } from "../store/limits.ts";
import { MACHINE_PREFIX } from "../machine/machine_keys.ts";
import { isSameContent, pickAttributes, storedBytes } from "../store/rows/row.ts";
import { isHeld, namesHolder } from "./holders.ts";
import { type Item, type Items, type OnProgress, stepBytes } from "./item.ts";
import { firstMachineItem, layoutOf, withoutIndexRows } from "./machine_header.ts";
import type { HoldOptions, MachineRestore } from "./machine_restore.ts";
import { checkItems, type CheckOptions, decidingNode } from "./misfits.ts";
import { checkRoom, hasRoom } from "./room.ts";
import { Spool } from "./spool.ts";
import { commonPrefix, describeStore, joinWithStore, lookUp, type StoredItem } from "./store_contents.ts";

/**
 * What to do with a key. `shrink` replaces a value with a smaller one. These keys stay as they are: `same` has the
 * value already, `conflict` has another, `held` belongs to an election or a lock, and `expiring` is of a kind that
 * backups omit.
 */
export type Action = "create" | "replace" | "shrink" | "delete" | "same" | "conflict" | "held" | "expiring";

export const WRITES: readonly Action[] = ["delete", "shrink", "replace", "create"];

/**
 * What to do with one key. The item's value is empty if the input lacks the key. The revision is that of the stored
 * key, and serves as the write's condition, because the key may become a lock before the write.
 */
export type Change = readonly [action: Action, item: Item, revision?: number | undefined];

export interface PlanOptions extends CallOptions, HoldOptions {
  readonly overwrite: boolean;
  /** Delete the keys with this prefix that the input lacks. */
  readonly deletePrefix?: string;
}

export class Plan implements Disposable {
  readonly counts: Record<Action, number> = {
    ...{ create: 0, replace: 0, shrink: 0, delete: 0 },
    ...{ same: 0, conflict: 0, held: 0, expiring: 0 },
  };
  /** The size of all writes in one transaction. */
  bytes = 0;
  /** Why the cluster cannot take the items; `null` if it can. */
  problem: string | null = null;
  /** The number of a machine's keys that are not deleted, because the source has no state of the machine. */
  spared = 0;
  /** One for each item of the source, in their order. */
  readonly #actions: Action[] = [];
  readonly #revisions: number[] = [];
  readonly #others = new Spool<readonly [key: string, action: Action, revision: number, fingerprint: number]>();

  /** No key was read before `instance` began. */
  constructor(readonly source: Items, readonly instance: number) {}

  /** The number of the source's items that the cluster needs. */
  get items(): number {
    return this.source.count;
  }

  get writes(): number {
    return WRITES.reduce((sum, action) => sum + this.counts[action], 0);
  }

  /** Call this for each item of the source, and then for other keys with their stored values. */
  add([action, item, revision]: Change, stored = ""): void {
    if (this.#actions.length < this.source.count) {
      this.#revisions.push(revision ?? 0);
      this.#actions.push(action);
    } else this.#others.add([item.key, action, revision ?? 0, fingerprintOf(stored)]);
    this.counts[action]++;
    if (WRITES.includes(action)) this.bytes += stepBytes(item);
  }

  /** Yields the keys that the source lacks, and then its own. */
  *select(...wanted: Action[]): Generator<Change, void> {
    for (const [key, action, revision] of this.#others) {
      if (wanted.includes(action)) yield [action, { key, value: "" }, revision];
    }
    if (!this.#actions.some((action) => wanted.includes(action))) return;
    let index = 0;
    for (const item of this.source.items()) {
      const action = this.#actions[index]!;
      if (wanted.includes(action)) yield [action, item, this.#revisions[index]];
      index++;
    }
  }

  *deleted(): Generator<readonly [key: string, fingerprint: number], void> {
    for (const [key, action, , fingerprint] of this.#others) if (action === "delete") yield [key, fingerprint];
  }

  [Symbol.dispose](): void {
    this.#others[Symbol.dispose]();
  }
}

/** A checksum that replaces a value in comparisons, so that the plan need not keep the values that it deletes. */
export const fingerprintOf: (value: string) => number = crc32;

/** Decides what to write, and whether the cluster can take it. Throws a `ReadError`. */
export async function planWrites(
  client: PaxosClient,
  source: Items,
  { overwrite, deletePrefix, holdActions = false, savedBy, isIntact, onForced, ...options }: PlanOptions & CheckOptions,
  onProgress?: OnProgress,
  restore?: MachineRestore,
): Promise<Plan> {
  let { first, lookup } = await lookUp(client, source.items(), options, deletePrefix);
  let { usage, machine } = await describeStore(client, first, options);
  const header = machine && firstMachineItem(source);
  if (machine && header && restore && !restore.isClosed) {
    const node = await decidingNode(client, { name: first.node, machine });
    restore.check(node.machine, header, layoutOf(source));
    source = await checkItems(client, source, node, { ...options, isIntact, onForced }, onProgress);
    // Compare twice if the room depends on what is replaced, because a refusal must not close the machine.
    if (!hasRoom(usage!, growthOf(source))) {
      const trial = { ...options, overwrite, ...(deletePrefix !== undefined && { deletePrefix }) };
      using _ = await planWrites(client, withoutIndexRows(source), { ...trial, onForced: onForced && (() => {}) });
    }
    const replaces = overwrite && deletePrefix !== undefined && MACHINE_PREFIX.startsWith(deletePrefix);
    source = await restore.prepare(source, replaces, { holdActions, savedBy });
    // Commands or a migration may have run since the first read.
    ({ first, lookup } = await lookUp(client, source.items(), options, deletePrefix));
    ({ usage } = await describeStore(client, first, options));
  }
  // The row of an unfinished restore goes when that ends.
  let bytes = first.closed.length > 0 ? -sizeOf({ key: RESTORES_KEY, value: JSON.stringify(first.closed) }) : 0;
  let done = 0;
  using owned = new DisposableStack();
  const plan = owned.use(new Plan(source, first.instance));
  for (const item of source.items()) {
    onProgress?.("comparing", done++, source.count);
    const old = await lookup.find(item.key);
    const mayReplace = overwrite || (header !== undefined && restore?.mayReplace(item.key) === true);
    const action = item.key === header?.key ? "same" : actionFor(item, old, mayReplace);
    plan.add([action, item, old?.revision]);
    if (!WRITES.includes(action)) continue;
    bytes += sizeOf(item) - (old === undefined ? 0 : sizeOf(old));
    plan.problem ??= problemWith(item);
  }
  for (const old of restore?.staleRows ?? []) {
    if (deletePrefix !== undefined && old.key.startsWith(deletePrefix)) continue;
    plan.add(["delete", { key: old.key, value: "" }, old.revision], old.value);
    bytes -= sizeOf(old);
  }
  const { lists = [] } = source;
  const prefix = deletePrefix ?? commonPrefix(lists);
  if (prefix !== undefined) {
    const storedLists = new StoredLists(lists);
    for await (const [old, item] of joinWithStore(source, client, { ...options, prefix }, onProgress)) {
      const isCovered = deletePrefix !== undefined || storedLists.add(old.key, item !== undefined);
      if (item !== undefined || !isCovered) continue;
      if (machine && !header && old.key.startsWith(MACHINE_PREFIX)) {
        plan.spared++;
        continue;
      }
      const action = actionForMissing(old);
      plan.add([action, { key: old.key, value: "" }, old.revision], old.value);
      if (action === "delete") bytes -= sizeOf(old);
    }
    plan.problem ??= storedLists.problem();
    if (!overwrite && deletePrefix === undefined) plan.problem ??= storedLists.conflict();
  }
  checkRoom(usage!, { bytes, keys: plan.counts.create - plan.counts.delete }, onForced);
  owned.move();
  return plan;
}

function actionFor(item: Item, old: StoredItem | undefined, overwrite: boolean): Action {
  if (old === undefined) return namesHolder(item) ? "held" : "create";
  const isSame = old.value === item.value && isSameContent(old, item);
  if (isHeld(item) || isHeld(old)) return old.value === item.value ? "same" : "held";
  // Overwrite an equal value too if it has got a lease since the backup, because it would otherwise expire.
  if (isSame && (old.lease === undefined || !overwrite)) return "same";
  return !overwrite ? "conflict" : sizeOf(item) < sizeOf(old) ? "shrink" : "replace";
}

function actionForMissing(old: StoredItem | undefined): Action {
  return old !== undefined && isHeld(old) ? "held" : old?.lease === undefined ? "delete" : "expiring";
}

/** Decides again on changes whose conditions have failed. Throws a `ReadError`. */
export async function replanChanges(
  client: PaxosClient,
  changes: readonly Change[],
  { overwrite, deletePrefix: _, ...options }: PlanOptions,
): Promise<Change[]> {
  const { lookup } = await lookUp(client, changes.map(([, item]) => item), options);
  const decided: Change[] = [];
  for (const [action, item] of changes.toSorted((a, b) => compareKeys(a[1].key, b[1].key))) {
    const old = await lookup.find(item.key);
    decided.push([action === "delete" ? actionForMissing(old) : actionFor(item, old, overwrite), item, old?.revision]);
  }
  return decided;
}

/** Returns what the items add to an empty store. */
function growthOf(source: Items): { bytes: number; keys: number } {
  return { bytes: Iterator.from(source.items()).reduce((sum, item) => sum + sizeOf(item), 0), keys: source.count };
}

function problemWith(item: Item): string | null {
  const invalid = keyError(item.key);
  return invalid === null ? itemTooLarge(item) : `${item.key}: ${invalid}`;
}

export function sizeOf(item: Item): number {
  return storedBytes(item.key, item.value, pickAttributes(item));
}

/** Finds the stored keys that the numbered lists of an input replace. */
class StoredLists {
  /** For each list, the numbers of its stored elements, each with one of its keys that the input lacks, if any. */
  readonly #elements: Map<string, Map<string, string | null>>;
  /** The first stored key of a list that the input lacks. */
  #leftover: string | null = null;

  constructor(lists: readonly string[]) {
    this.#elements = new Map(lists.map((list) => [list, new Map()]));
  }

  /** Records a stored key. Returns whether it has the name of a list, or of a part of an element. */
  add(key: string, isInInput: boolean): boolean {
    for (const { index, 1: number } of key.matchAll(/\/(\d+)(?=\/|$)/g)) {
      const elements = this.#elements.get(key.slice(0, index));
      if (elements === undefined) continue;
      elements.set(number!, elements.get(number!) ?? (isInInput ? null : key));
      if (!isInInput) this.#leftover ??= key;
      return true;
    }
    const isList = this.#elements.has(key);
    if (isList && !isInInput) this.#leftover ??= key;
    return isList;
  }

  /** Why the lists cannot be written without deleting keys, or `null`. Old and new elements would be mixed. */
  conflict(): string | null {
    if (this.#leftover === null) return null;
    return `a stored list has the key ${this.#leftover}, which the input lacks: to replace the list, add --overwrite`;
  }

  /** Why the lists cannot be replaced, or `null`. Numbers that do not count up from 0 may be IDs, ports or years. */
  problem(): string | null {
    for (const [list, elements] of this.#elements) {
      const strays = new Map(elements);
      let length = 0;
      while (strays.delete(String(length))) length++;
      const stray = strays.values().find((key) => key !== null);
      if (stray === undefined) continue;
      return `the list ${list} would replace ${stray}, which may be other data, because there is no ${list}/${length}` +
        ": check --prefix, or delete such keys first";
    }
    return null;
  }
}
