import { Histogram } from "./histogram.ts";
import type { RequestTarget } from "./request_target.ts";

/** The upper bounds of the histograms, in milliseconds. */
const BOUNDS_MS: readonly number[] = [1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000];
const READS = ["GET", "HEAD"];
const WRITES = ["PUT", "DELETE", "POST"];

/** Counts HTTP requests, for `/metrics`. */
export class RequestCounts {
  /** Request counts, keyed by method and status, such as `GET 200`. */
  readonly answers: Map<string, number> = new Map();
  /** Latency of reads and writes, excluding long polls. */
  readonly durations: Readonly<Record<"read" | "write", Histogram>> = {
    read: new Histogram(BOUNDS_MS),
    write: new Histogram(BOUNDS_MS),
  };

  /** Runs the handler and records its status and latency. */
  async count(
    method: string,
    { pathname, searchParams }: RequestTarget,
    handler: () => Promise<Response>,
  ): Promise<Response> {
    const startedAtMs = performance.now();
    const response = await handler();
    const isKnown = READS.includes(method) || WRITES.includes(method);
    const key = `${isKnown ? method : "other"} ${response.status}`;
    this.answers.set(key, (this.answers.get(key) ?? 0) + 1);
    const isLongPoll = searchParams.has("after") || searchParams.has("index");
    if (isKnown && /^\/(value|txn|leases|v1\/)/.test(pathname) && !isLongPoll) {
      this.durations[WRITES.includes(method) ? "write" : "read"].add(performance.now() - startedAtMs);
    }
    return response;
  }
}
