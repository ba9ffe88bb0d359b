// The rows of the benchmark, in the order in which they are printed.
import { WORKERS } from "../actions/queue.ts";
import { PAGE_ITEMS } from "../apps/data.ts";
import { CALLERS } from "../apps/database.ts";

/** Callers repeat an operation for a fixed time. */
export interface CallRow {
  readonly title: string;
  readonly operation: "readBalance" | "readPage" | "transfer";
  readonly callers: number;
  /** Whether the callers share the process of a node, have one of their own, or ask a web server in a node's. */
  readonly place: "embedded" | "remote" | "web";
  /** The callers' node is then the master. */
  readonly hasMaster?: boolean;
  /** More callers in the same process, who change other data meanwhile. */
  readonly writers?: number;
  /** What each call passes. */
  readonly option?: "token" | "idempotencyKey";
}

export interface ActionRow {
  readonly title: string;
  readonly concurrency: number;
}

const ITEM = { operation: "readBalance", callers: CALLERS, place: "embedded" } as const;
const PAGE = { ...ITEM, operation: "readPage" } as const;
const TRANSFER = { ...ITEM, operation: "transfer" } as const;

export const ROWS: readonly (CallRow | ActionRow)[] = [
  { title: "one item, embedded", ...ITEM },
  { title: "one item, embedded, at a master", ...ITEM, hasMaster: true },
  { title: "one item, embedded, beside writes", ...ITEM, writers: 4 },
  { title: "one item, as a web request", ...ITEM, place: "web" },
  { title: "one item, remote", ...ITEM, place: "remote" },
  { title: "one item, one embedded caller", ...ITEM, callers: 1 },
  { title: "one item, one embedded caller with a token", ...ITEM, callers: 1, option: "token" },
  { title: `a page of ${PAGE_ITEMS}, embedded`, ...PAGE },
  { title: `a page of ${PAGE_ITEMS}, remote`, ...PAGE, place: "remote" },
  { title: "transfers, embedded", ...TRANSFER },
  { title: "transfers, remote", ...TRANSFER, place: "remote" },
  { title: "transfers with an idempotency key, embedded", ...TRANSFER, option: "idempotencyKey" },
  ...[10, 100].map((concurrency) => ({ title: `actions beside pg-boss, ${WORKERS} × ${concurrency}`, concurrency })),
];
