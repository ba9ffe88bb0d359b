import { Histogram } from "./histogram.ts";
import type { RequestTarget } from "./request_target.ts";

/** The upper bounds of the histograms, in milliseconds. */
const BOUNDS_MS: readonly number[] = [1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000];
const KINDS = new Map<string, "read" | "write">([["GET", "read"], ["HEAD", "read"], ["PUT", "write"], [
  "DELETE",
  "write",
], ["POST", "write"]]);

/** Counts HTTP requests, for `/metrics`. */
export class RequestCounts {
  /** Request counts, keyed by method and status, such as `GET 200`. */
  readonly answers: Map<string, number> = new Map();
  /** Latency of reads and writes, excluding long polls. */
  readonly durations: Readonly<Record<"read" | "write", Histogram>> = {
    read: new Histogram(BOUNDS_MS),
    write: new Histogram(BOUNDS_MS),
  };

  /** Records the status and latency of a request. */
  add(method: string, { pathname, searchParams }: RequestTarget, status: number, tookMs: number): void {
    const kind = KINDS.get(method);
    const key = `${kind === undefined ? "other" : method} ${status}`;
    this.answers.set(key, (this.answers.get(key) ?? 0) + 1);
    const isLongPoll = searchParams.has("after") || searchParams.has("index");
    if (kind !== undefined && /^\/(value|txn|leases|commands|queries|v1\/)/.test(pathname) && !isLongPoll) {
      this.durations[kind].add(tookMs);
    }
  }
}
