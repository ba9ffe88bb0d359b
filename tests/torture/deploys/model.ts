// What the shop must hold. Orders and customers are divided into lanes. At most one client changes a lane, one call at
// a time, so it knows the exact answer to each call.
import assert from "node:assert/strict";
import type { Connection, PaxosClient } from "../../../src/client/client.ts";
import type { IndexRange, newIndex } from "./builds.ts";
import type { Row } from "./shop.ts";

export type Shop = Connection<typeof newIndex>;

/** The last lane has no client, so only migrations write it. */
export const LANES = 7;
/** The orders of a customer lie within a block of this many IDs. */
export const BLOCK = 10 * LANES;
/** Where a row has the key of each index. A row with 0 there is left out. */
export const INDEX_COLUMNS = { byCustomer: 1, byPrice: 2 } as const;
export type IndexName = keyof typeof INDEX_COLUMNS;
export const PATIENT = { timeoutMs: 120_000 };
const PAGE = 2000;
const ROWS_PER_FILL = 1000;

export const randomBelow = (bound: number): number => Math.floor(Math.random() * bound);
export const blockOf = (id: number): number => id - id % BLOCK;
export const customerOf = (id: number): number => 1 + blockOf(id) + id % LANES;
/** Half of the orders belong to guests. */
export const randomRow = (id: number): Row => [id, randomBelow(2) * customerOf(id), 1 + randomBelow(100_000)];

/** No version changes a call, so callers stay on the first. */
export function connectShop(client: PaxosClient, options: { node?: string; timeoutMs?: number } = {}): Shop {
  return client.connect<typeof newIndex>({ version: 1, ...options });
}

export function assertRows(what: string, actual: readonly (Row | null)[], expected: readonly (Row | null)[]): void {
  for (let at = 0; at < Math.max(actual.length, expected.length); at++) {
    const [got, wanted] = [actual, expected].map((rows) => JSON.stringify(rows[at]));
    if (got !== wanted) throw new Error(`${what}: got ${got} instead of ${wanted}`);
  }
}

export class Model {
  /** By ID. Every fifth ID and the last ones start free, so that orders can be added anywhere. */
  rows: (Row | null)[];

  constructor(items: number) {
    const used = Math.ceil(items * 5 / 4);
    const length = blockOf(Math.ceil(used * 1.02)) + BLOCK;
    this.rows = Array.from({ length }, (_, id) => id < used && id % 5 !== 0 ? randomRow(id) : null);
  }

  between(from: number, before: number): Row[] {
    return this.rows.slice(from, before).filter((row) => row !== null);
  }

  async fill(client: PaxosClient): Promise<void> {
    const shop = connectShop(client, PATIENT);
    for (let from = 0; from < this.rows.length; from += ROWS_PER_FILL) {
      await shop.do("fill", this.between(from, from + ROWS_PER_FILL));
    }
  }

  /** The load must have ended. */
  async checkSum(client: PaxosClient, node: string): Promise<void> {
    const shop = connectShop(client, { ...PATIENT, node });
    let sum = 0;
    for (const range of this.#pages()) sum += await shop.ask("sum", range);
    const expected = this.rows.reduce((sum, row) => sum + (row?.[2] ?? 0), 0);
    assert(sum === expected, `the sum at node ${node} is ${sum} cents instead of ${expected}`);
  }

  /** Compares a full scan with the model, and each index at each node with that scan. The load must have ended. */
  async checkScans(client: PaxosClient, indexes: readonly IndexName[], nodes: readonly string[]): Promise<void> {
    const shop = connectShop(client, PATIENT);
    const scanned: Row[] = [];
    for (const range of this.#pages()) scanned.push(...await shop.ask("orders", range));
    assertRows("the full scan is wrong", scanned, this.between(0, Infinity));
    for (const index of indexes) {
      const column = INDEX_COLUMNS[index];
      const expected = scanned.filter((row) => row[column] !== 0).sort((a, b) => a[column] - b[column]);
      for (const node of nodes) {
        const rows = await scanIndex(connectShop(client, { ...PATIENT, node }), index);
        assertRows(`the index ${index} differs from a full scan at node ${node}`, rows, expected);
      }
    }
  }

  *#pages() {
    for (let from = 0; from < this.rows.length; from += PAGE) yield { from, before: from + PAGE };
  }
}

async function scanIndex(shop: Shop, index: IndexName): Promise<Row[]> {
  const rows: Row[] = [];
  const range: IndexRange = { limit: PAGE };
  while (true) {
    const page = await shop.ask(index, range);
    const last = page.at(-1);
    if (last === undefined) return rows;
    rows.push(...page);
    range.after = [last[INDEX_COLUMNS[index]], last[0]];
  }
}
