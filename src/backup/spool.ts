// An external merge sort, so that a store of any size takes little memory.
import { Buffer } from "node:buffer";
import { isNamed, osReason, ReportedError } from "../system/platform/errors.ts";
import type { OpenedFile } from "../system/platform/file_system.ts";
import { serverPlatform } from "../system/platform/server_platform.ts";
import { compareKeys } from "../common/key_order.ts";
import { cleanUp, readAt, writeAt } from "../system/storage/atomic_file.ts";

type Keyed = readonly [key: string, ...fields: unknown[]];
type Block = readonly [offset: number, bytes: number];
/** Stands for a record that is larger than a block, so that a merge does not hold one for each run. */
type Reference = { readonly 0: string; readonly block: Block };

/** Roughly the size of the records that are sorted in memory. Smaller inputs need no file. */
const BUFFER_WEIGHT = 4_000_000;
/** A merge holds one block of each run. */
const BLOCKS_PER_BUFFER = 128;
const RECORD_WEIGHT = 50;

/** Collects JSON records, and yields them in key order, as often as needed. Records of one key keep their order. */
export class Spool<Record extends Keyed> implements Iterable<Record>, Disposable {
  #buffer: Record[] = [];
  #weight = 0;
  #file: OpenedFile | null = null;
  #fileBytes = 0;
  /** The sorted sequences in the file, oldest first. */
  readonly #runs: Block[][] = [];
  #lastKey = "";

  constructor(private readonly bufferWeight: number = BUFFER_WEIGHT) {}

  add(record: Record): void {
    this.#buffer.push(record);
    this.#weight += weightOf(record);
    if (this.#weight >= this.bufferWeight) withAdvice(() => this.#spill());
  }

  [Symbol.iterator](): Iterator<Record> {
    const merged = merge([...this.#runs.map((run) => this.#readRun(run)), this.#sorted().values()]);
    return Iterator.from(merged).map((found) => "block" in found ? this.#read<Record>(found.block) : found);
  }

  /** Yields only the record that was added last for each key. */
  *latest(): Generator<Record, void> {
    let last: Record | undefined;
    for (const record of this) {
      if (last !== undefined && last[0] !== record[0]) yield last;
      last = record;
    }
    if (last !== undefined) yield last;
  }

  [Symbol.dispose](): void {
    cleanUp(() => this.#file?.close());
    this.#file = null;
  }

  #sorted(): Record[] {
    return this.#buffer.sort((a, b) => compareKeys(a[0], b[0]));
  }

  #spill(): void {
    const records = this.#sorted();
    const blockWeight = this.bufferWeight / BLOCKS_PER_BUFFER;
    if (this.#runs.length === 0 || compareKeys(records[0]![0], this.#lastKey) < 0) this.#runs.push([]);
    for (let index = 0; index < records.length;) {
      const block: (Record | Reference)[] = [];
      for (let weightLeft = blockWeight; weightLeft > 0 && index < records.length; index++) {
        const record = records[index]!;
        const weight = weightOf(records[index]!);
        block.push(weight > blockWeight ? { 0: record[0], block: this.#append(record) } : record);
        weightLeft -= weight;
      }
      this.#runs.at(-1)!.push(this.#append(block));
    }
    [this.#lastKey, this.#buffer, this.#weight] = [records.at(-1)![0], [], 0];
  }

  #append(json: unknown): Block {
    const file = this.#file ??= openUnnamedFile();
    const offset = this.#fileBytes;
    const bytes = Buffer.from(JSON.stringify(json));
    writeAt(file, offset, bytes);
    this.#fileBytes += bytes.length;
    return [offset, bytes.length];
  }

  *#readRun(run: readonly Block[]): Generator<Record | Reference, void> {
    for (const block of run) yield* this.#read<(Record | Reference)[]>(block);
  }

  #read<Json>([offset, length]: Block): Json {
    const bytes = Buffer.allocUnsafe(length);
    return withAdvice(() => {
      if (readAt(this.#file!, offset, bytes).length < length) throw new Error("it was truncated");
      return JSON.parse(bytes.toString());
    });
  }
}

function weightOf(record: Keyed): number {
  return record.reduce((sum: number, field) => sum + (typeof field === "string" ? field.length : 0), RECORD_WEIGHT);
}

/** The file has no name, so no values remain on the disk however the process ends. */
function openUnnamedFile(): OpenedFile {
  const path = serverPlatform.makeTempFileSync("paxos-");
  try {
    return serverPlatform.files.openSync(path, { read: true, write: true });
  } finally {
    serverPlatform.files.removeSync(path);
  }
}

function withAdvice<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (isNamed(error, "NotCapable")) throw error;
    const advice = "Set TMPDIR to a directory with space for all values";
    throw new ReportedError(`Cannot use a temporary file: ${osReason(error)}. ${advice}.`, { cause: error });
  }
}

/** Merges sorted sequences. For equal keys, earlier sequences come first. */
function merge<Record extends Keyed | Reference>(sequences: readonly Iterator<Record>[]): Iterator<Record> {
  if (sequences.length === 1) return sequences[0]!;
  const middle = sequences.length >> 1;
  return mergeTwo(merge(sequences.slice(0, middle)), merge(sequences.slice(middle)));
}

function* mergeTwo<Record extends Keyed | Reference>(
  left: Iterator<Record>,
  right: Iterator<Record>,
): Generator<Record, void> {
  for (let a = left.next(), b = right.next(); !a.done || !b.done;) {
    if (b.done || (!a.done && compareKeys(a.value[0], b.value[0]) <= 0)) {
      yield a.value;
      a = left.next();
    } else {
      yield b.value;
      b = right.next();
    }
  }
}
