// Writes archives without a cluster.
import { readArchive } from "../../../src/backup/archive/database.ts";
import { readIfArchive } from "../../../src/backup/archive/reader.ts";
import { ArchiveWriter } from "../../../src/backup/archive/writer.ts";
import type { Item } from "../../../src/backup/item.ts";
import { compareKeys } from "../../../src/common/key_order.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";

export const START = Date.parse("2026-02-01T08:00:00Z");
export type Values = Record<string, string | Omit<Item, "key"> | null>;

const itemOf = (key: string, value: Values[string]): Item | null =>
  value === null ? null : { key, ...typeof value === "string" ? { value } : value };

export function itemsOf(values: Values): Item[] {
  return Object.keys(values).sort(compareKeys).flatMap((key) => itemOf(key, values[key]!) ?? []);
}

/** Each call of `list` and each transaction takes one second and ten revisions. */
export class SampleArchive implements Disposable {
  readonly directory = temporaryDirectory("paxos-test-");
  readonly path = `${this.directory.path}/archive.db`;
  readonly warnings: string[] = [];
  writer = this.open();
  revision = 0;
  time = START;
  /** Whether new versions count as dated by their arrival, like those of 0.9. */
  isLate = false;

  open(): ArchiveWriter {
    return new ArchiveWriter(this.path, (text) => this.warnings.push(text));
  }

  list(values: Values, cluster_id = "one", machine: string | null = "shop"): void {
    using old = this.writer.lastItems();
    const period = { cluster: "test", cluster_id, machine, prefix: "" };
    this.writer.hasCollections = machine !== null;
    this.#advance();
    Array.from(this.writer.beginPeriod(period, this.#stamp(), old?.items() ?? [], itemsOf(values)));
  }

  /** Adds the transactions in one commit. */
  write(...transactions: Values[]): void {
    const versions = transactions.flatMap((values) => {
      const { revision, time } = this.#advance();
      const when = { revision, time, isLate: this.isLate };
      return Object.entries(values).map(([key, value]) => ({ key, ...when, item: itemOf(key, value) }));
    });
    this.writer.append(versions, this.#stamp());
  }

  prune(cutoffMs: number): void {
    while (this.writer.append([], this.#stamp(), { now: this.time, clock: cutoffMs + 1, keepMs: 1 }));
  }

  read(at?: string | number): Item[] {
    this.warnings.length = 0;
    using backup = readIfArchive(this.path, at?.toString(), { warn: (text) => this.warnings.push(text) })!;
    return [...backup.items()];
  }

  query(sql: string): unknown[][] {
    return readArchive(this.path, (database) => database.all<object>(sql).map(Object.values));
  }

  #advance(): this {
    this.revision += 10;
    this.time += 1000;
    return this;
  }

  #stamp() {
    return { revision: this.revision, time: this.time, complete_at: this.time, quota: null };
  }

  [Symbol.dispose](): void {
    this.writer[Symbol.dispose]();
    this.directory[Symbol.dispose]();
  }
}
