// Makes the calls of `torture --commands`, in the test's process or in a node's. It runs on Node.js too.
import { CallError, type PaxosClient } from "@paxos/paxos/client";
import type { Router } from "../../src/client/routing/router.ts";
import { observeDirectReads, observeResponses } from "./responses.ts";
import type Journal from "./keyed_journal.ts";

/** Short enough that some outcomes are unknown. */
const TIMEOUT_MS = 3000;

export interface Append {
  readonly id: string;
  readonly idempotencyKey: string | null;
}

export interface Query {
  readonly limit: number;
  /** The line that the answer must reach. */
  readonly line: number;
  readonly atLeast: string | null;
  readonly name: "default query" | "query with a given token" | "query with its own token";
}

/** Calls that begin in the same turn. */
export type Burst = { readonly appends: readonly Append[] } | { readonly queries: readonly Query[] };

interface Result {
  readonly outcome: string;
  /** Why the call has failed, unless that was for lack of a quorum or of time. */
  readonly error?: string;
}

type Appended = Append & Result & { readonly answer?: number; readonly token?: string };

export interface CallerReport {
  readonly appended?: readonly Appended[];
  readonly found?: readonly (Query & Result & { readonly newest?: number; readonly size?: number })[];
  /** How the calls since the last report were answered. */
  readonly paths: Readonly<Record<string, number>>;
}

export type Caller = (burst: Burst) => Promise<void>;

/** The caller follows each confirmed command with a query that has its token. */
export function callerOf(client: PaxosClient, report: (report: CallerReport) => void): Caller {
  const connect = () => client.connect<typeof Journal>({ version: 1, timeoutMs: TIMEOUT_MS });
  let paths: Record<string, number> = {};
  observePaths(client, (path, count) => paths[path] = (paths[path] ?? 0) + count);
  const tell = (results: Omit<CallerReport, "paths">) => {
    const told = { ...results, paths };
    paths = {};
    report(told);
  };
  async function ask(query: Query) {
    const result = await connect().ask("newest", query.limit, { atLeast: query.atLeast })
      .then((lines) => ({ outcome: "value", newest: lines[0]?.[0] ?? 0, size: lines.length }), failureOf);
    return { ...query, ...result };
  }
  async function append({ id, idempotencyKey }: Append): Promise<Appended> {
    // A shared connection would have only the token of its latest command.
    const journal = connect();
    const result = await journal.do("append", id, { idempotencyKey })
      .then((answer) => ({ outcome: "chosen", answer, token: journal.token! }), failureOf);
    return { id, idempotencyKey, ...result };
  }
  return async function call(burst) {
    if ("queries" in burst) return tell({ found: await Promise.all(burst.queries.map(ask)) });
    const appended = await Promise.all(burst.appends.map(append));
    tell({ appended });
    const queries = appended.flatMap(({ answer, token }, at): Query[] =>
      token === undefined ? [] : [{ name: "query with its own token", limit: at + 1, line: answer!, atLeast: token }]
    );
    if (queries.length > 0) await call({ queries });
  };
}

function failureOf(error: unknown): Result {
  if (!(error instanceof CallError)) throw error;
  const { outcome } = error.cause!;
  const isExpected = error.kind === "unavailable" || error.kind === "unknown";
  return isExpected ? { outcome } : { outcome, error: JSON.stringify(error.cause) };
}

/** Outcomes do not say whether a call was part of a batch, so this looks inside the client. */
function observePaths(client: PaxosClient, count: (path: string, count: number) => void): void {
  const router: Router = Reflect.get(client, Symbol.for("paxos.router"));
  // A batch may be sent to several nodes.
  const counted = new WeakSet<object>();
  observeResponses(router, (question, response) => {
    const batch: readonly unknown[] | undefined = Reflect.get(
      "update" in question ? question.update : question,
      "batch",
    );
    const isAnswer = "answers" in response || Reflect.get(response, "outcome") === "chosen";
    if (batch === undefined || !isAnswer || counted.has(batch)) return;
    counted.add(batch);
    const kind = "update" in question ? "commands" : "atLeast" in question ? "token queries" : "queries";
    count(`batches of ${kind}`, 1);
    count(`${kind} in batches`, batch.length);
    if (kind === "commands") count("keys in batches", (batch as string[][]).filter(([, key]) => key).length);
  });
  observeDirectReads(router, ({ read }) => count(read === "local" ? "direct token reads" : "direct reads", 1));
}

/** Returns the caller of a node's process. It prints each report as a line. */
export function embeddedCaller(client: PaxosClient): Caller {
  return callerOf(client, (report) => console.log(JSON.stringify({ event: "called", report })));
}
