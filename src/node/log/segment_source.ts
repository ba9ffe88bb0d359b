// Cuts a store, or a run of its changes, into segments. Rows and changes are immutable, so a list of references freezes
// them while the node goes on.
import { type InstanceChanges, OVERHEAD_BYTES, type StoredLease } from "../../store/rows/changes.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Row } from "../../store/steps.ts";
import { type Segment, segmentName, segmentNames, type Series } from "./files.ts";
import { rowBytes } from "../../store/rows/row.ts";
import { leaseBytes } from "../../store/sizes.ts";

/** The changes of an instance, with their weight. */
export type Weighed = readonly [record: InstanceChanges, weight: number];

const NO_PAGE: Segment["page"] = { rows: [], leases: [] };

export function totalWeight(changes: readonly Weighed[]): number {
  return changes.reduce((sum, [, weight]) => sum + weight, 0);
}

/** The segments of a series that is being written. */
export class SegmentSource {
  /** How many segments are durable, and their weight. */
  #written = 0;
  #writtenWeight = 0;
  #next: IteratorResult<readonly [Segment, number], void>;

  /** `weight` is roughly that of all segments. */
  constructor(
    readonly generation: number,
    readonly copies: number,
    private readonly segments: Iterator<readonly [Segment, number], void>,
    private readonly weight: number,
  ) {
    this.#next = segments.next();
  }

  get isComplete(): boolean {
    return this.#next.done === true;
  }

  /** The share that is durable. */
  get progress(): number {
    return this.isComplete ? 1 : Math.min(this.#writtenWeight / Math.max(this.weight, 1), 1);
  }

  /** The segment to write next, with its name. */
  get next(): readonly [name: string, segment: Segment] {
    return [segmentName(this.generation, this.#written), this.#next.value![0]];
  }

  /** Call this when `next` is durable. */
  advance(): void {
    this.#written++;
    this.#writtenWeight += this.#next.value![1];
    this.#next = this.segments.next();
  }

  /** Names the durable segments. */
  get series(): Series {
    return { generation: this.generation, first: 0, next: this.#written, tail: [] };
  }

  get names(): string[] {
    return segmentNames(this.series);
  }
}

/** Yields segments of about `maxWeight`, each with its weight. */
export function* segmentsOfChanges(changes: readonly Weighed[], maxWeight: number): Generator<[Segment, number], void> {
  for (const [run, weight] of runsOf(changes, ([, weight]) => weight, maxWeight)) {
    yield [{ changes: run.map(([record]) => record), weights: run.map(([, weight]) => weight), page: NO_PAGE }, weight];
  }
}

/**
 * Yields the store as it is now, followed by its latest changes, from which a restart rebuilds the history. The pages
 * leave out the rows that those changes have, which are then neither stored nor loaded twice.
 */
export function segmentsOfStore(
  contents: Contents,
  changes: readonly Weighed[],
  maxWeight: number,
): Generator<[Segment, number], void> {
  const chunks = contents.rows.copyInChunks().reverse();
  const leases = contents.leases.list;
  const first = changes[0]?.[0][0] ?? Infinity;
  const last = changes.at(-1)?.[0][0] ?? -1;
  function* items(): Generator<Row | StoredLease, void> {
    // A chunk is released once it is written, or it would keep the rows in memory that have been replaced since.
    for (let chunk; (chunk = chunks.pop()) !== undefined;) yield* chunk;
    yield* leases;
  }
  return (function* (): Generator<[Segment, number], void> {
    for (const [run, weight] of runsOf(items(), weightOfItem, maxWeight)) {
      const rows = run.filter((item): item is Row => Array.isArray(item));
      const page = { rows: rows.filter((row) => row[2] < first || row[2] > last), leases: run.slice(rows.length) };
      yield [{ changes: [], weights: [], page } as Segment, weight];
    }
    yield* segmentsOfChanges(changes, maxWeight);
  })();
}

/** The weights add up to that of the store. */
function weightOfItem(item: Row | StoredLease): number {
  return OVERHEAD_BYTES + ("id" in item ? leaseBytes(item) : rowBytes(item));
}

function* runsOf<T>(items: Iterable<T>, weigh: (item: T) => number, maxWeight: number): Generator<[T[], number], void> {
  let run: T[] = [];
  let weight = 0;
  for (const item of items) {
    run.push(item);
    weight += weigh(item);
    if (weight < maxWeight) continue;
    yield [run, weight];
    run = [];
    weight = 0;
  }
  if (run.length > 0) yield [run, weight];
}
