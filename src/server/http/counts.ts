// What a node counts for `/metrics`.
import type { NodeEvent } from "../host/log.ts";

/** The upper bounds of the histogram of save times, in milliseconds. */
export const SAVE_BOUNDS_MS: readonly number[] = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500];
/** The upper bounds of the histograms of request latency, in milliseconds. */
const REQUEST_BOUNDS_MS: readonly number[] = [1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000];

/** A histogram of durations with cumulative buckets, as in Prometheus. */
export class Histogram {
  /** For each bound, how many durations were at most that long. */
  readonly buckets: number[];
  count = 0;
  sumMs = 0;

  /** `boundsMs` are the buckets' upper bounds. Longer durations only count towards the total. */
  constructor(readonly boundsMs: readonly number[]) {
    this.buckets = boundsMs.map(() => 0);
  }

  add(durationMs: number): void {
    this.count++;
    this.sumMs += durationMs;
    for (let index = this.boundsMs.length - 1; durationMs <= this.boundsMs[index]!; index--) this.buckets[index]!++;
  }
}

export class Counts {
  /** Instances that the node has learned individually. */
  learned = 0;
  /** The updates of clients in those instances. Each command of a batch counts. */
  updates = 0;
  /** How often the node has caught up from a snapshot. */
  snapshots = 0;
  /** Discarded messages, by reason. */
  readonly drops: Map<string, number> = new Map();
  readonly saves: Histogram = new Histogram(SAVE_BOUNDS_MS);

  add(event: NodeEvent): void {
    if (event.kind === "chosen") {
      this.learned++;
      for (const operation of event.entry.operations ?? []) {
        this.updates += operation.kind === "commit" ? operation.partEnds?.length ?? 1 : 1;
      }
    }
    if (event.kind === "caught_up") this.snapshots++;
    if (event.kind === "saved") this.saves.add(event.saveMs);
    if (event.kind !== "dropped") return;
    for (const [reason, count] of event.counts) this.drops.set(reason, (this.drops.get(reason) ?? 0) + count);
  }
}

const KINDS = new Map(
  Object.entries({ GET: "read", HEAD: "read", PUT: "write", DELETE: "write", POST: "write" } as const),
);

export class RequestCounts {
  /** Request counts, keyed by method and status, such as `GET 200`. */
  readonly answers: Map<string, number> = new Map();
  /** Latency of reads and writes, excluding long polls. */
  readonly durations: Readonly<Record<"read" | "write", Histogram>> = {
    read: new Histogram(REQUEST_BOUNDS_MS),
    write: new Histogram(REQUEST_BOUNDS_MS),
  };

  add(
    method: string,
    { pathname, searchParams }: Pick<URL, "pathname" | "searchParams">,
    status: number,
    tookMs: number,
  ): void {
    const kind = KINDS.get(method);
    const key = `${kind === undefined ? "other" : method} ${status}`;
    this.answers.set(key, (this.answers.get(key) ?? 0) + 1);
    const isLongPoll = searchParams.has("after") || searchParams.has("index");
    if (kind !== undefined && /^\/(value|txn|leases|commands|queries|v1\/)/.test(pathname) && !isLongPoll) {
      this.durations[kind].add(tookMs);
    }
  }
}

/** What is not counted for a user, or not limited, is `null`. */
export const USER_FIELDS = {
  stored_bytes: "Size of the keys that the token may write",
  limit_bytes: "Size at which the token's writes are refused",
  command_bytes: "Estimated size of the items that the token's commands have added",
  keys: "Number of keys that the token may write",
  leases: "Number of leases that the token has granted",
  limit_leases: "Number of leases at which the token's grants are refused",
  connections: "Open HTTP connections on this node",
  requests: "HTTP requests in progress on this node",
  polls: "Long polls on this node",
  transfer_bytes: "Size of the large bodies in transit on this node",
} as const;

export type UserReport = { readonly name: string } & Readonly<Record<keyof typeof USER_FIELDS, number | null>>;
