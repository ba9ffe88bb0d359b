// One load for each limit of a node. `amount` is in the unit of the limit.
import type { KvStep } from "../../../src/client/client.ts";
import type { Target } from "./target.ts";

type Outcomes = Promise<string | readonly string[]>;

export interface Load {
  readonly limit: number;
  /** Runs before the measurement. */
  readonly prepare?: (node: Target, amount: number) => Promise<unknown>;
  readonly run: (node: Target, amount: number) => Outcomes;
}

const PATIENT = { timeoutMs: 60_000 };
export const text = (length: number): string => "x".repeat(length);
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
const many = async (count: number, run: (at: number) => Outcomes) => (await Promise.all(range(count).map(run))).flat();
const wordOf = (found: { outcome: string; cause?: string }): string => found.cause ?? found.outcome;
const line = (requests: readonly object[]): string => `${JSON.stringify({ cluster: "test", requests })}\n`;
const nested = (levels: number): string => "[".repeat(levels) + "]".repeat(levels);

async function inTurn(count: number, run: (at: number) => Promise<string>): Promise<string[]> {
  const outcomes: string[] = [];
  for (const at of range(count)) outcomes.push(await run(at));
  return outcomes;
}

/** Applies a step for each number below `count`, in transactions of 1,000. */
const inThousands = ({ cluster: { client } }: Target, count: number, step: (at: number) => KvStep) =>
  inTurn(count / 1000, (at) => client.kv.txn(range(1000).map((more) => step(1000 * at + more)), PATIENT).then(wordOf));

const keys = (node: Target, count: number, bytes = 1) =>
  inThousands(node, count, (at) => ({ op: "set", key: `folder/${at}`.padEnd(14, "-"), value: text(bytes) }));

const command = (name: string, limit: number): Load => ({
  limit,
  run: (node, amount) => node.http("POST", `/commands/${name}`, `${amount}`),
});

const transaction = (node: Target, steps: readonly object[]) => node.http("POST", "/txn", JSON.stringify(steps));

export const NODE_LOADS: Readonly<Record<string, Load>> = {
  "Quota of 20 MB, in values of 200 kB": {
    limit: 100,
    prepare: (node) => node.cluster.client.setQuota(20_000_000),
    run: (node, count) => inTurn(count, (at) => node.http("PUT", `/values/${at}`, text(200_000))),
  },
  "Update, over HTTP": { limit: 2e6, run: (node, bytes) => node.http("PUT", "/values/k", text(bytes)) },
  "Transaction": {
    limit: 2e6,
    run: (node, bytes) =>
      transaction(node, range(bytes / 1000).map((at) => ({ op: "set", key: `${at}`, value: text(950) }))),
  },
  "Prefix deletions": {
    limit: 128,
    run: (node, count) => transaction(node, range(count).map((at) => ({ op: "delete", key: `${at}/`, prefix: true }))),
  },
  "Deletions of one update": {
    limit: 40_000,
    prepare: keys,
    run: (node) => node.http("DELETE", "/values?prefix=folder/"),
  },
  "Key leases": {
    limit: 100_000,
    run: (node, count) =>
      inThousands(node, count, (at) => ({ op: "grant", lease: `${at}`, name: text(150), note: text(120) })),
  },
  "Key": { limit: 1024, run: (node, units) => node.http("PUT", `/values/${text(units)}`, "v") },
  "Nesting": { limit: 64, run: (node, levels) => node.http("POST", "/commands/take", nested(levels)) },
  "Argument of a query": {
    limit: 4000,
    run: (node, units) => node.http("GET", `/queries/take?argument="${text(units)}"`),
  },
  "Data of a `Refusal`": command("refuse", 4000),
  "Answer of a query": { limit: 2e6, run: (node, bytes) => node.http("GET", `/queries/answer?argument=${bytes}`) },
  "Result of a command": command("result", 100_000),
  "Reads of a command": command("read", 10e6),
  "Time of a command": command("spin", 1000),
  "Timer": command("schedule", 10_000),
  "List": {
    limit: 10_000,
    prepare: (node, count) => keys(node, count, 150),
    run: (node) => node.http("GET", "/values?prefix=folder/"),
  },
  "Updates of one client": {
    limit: 64,
    run: ({ cluster: { client } }, count) => many(count, (at) => client.kv.put(`${at}`, "v").then(wordOf)),
  },
  "Reads of one client": {
    limit: 1024,
    run: ({ cluster: { client } }, count) => many(count, () => client.kv.get("k").then(wordOf)),
  },
  "Waiting queries, without a client's limit": {
    limit: 4096,
    run(node, count) {
      const get = (at: number) => ({
        ...{ operation: "get", requestId: `${at}`, local: false, timeoutMs: 5000 },
        batch: range(64).map((more) => `["take",${64 * at + more}]`),
      });
      return node.tcp(line(range(count / 64).map(get)), Math.floor(count / 64));
    },
  },
  "Large answers at once": {
    limit: 20,
    prepare: (node) => node.http("PUT", "/values/k", text(200_000)),
    run: (node, count) =>
      node.tcp(
        line(range(count).map((at) => ({ operation: "get", requestId: `${at}`, key: "k", local: true, timeoutMs: 1 }))),
        count,
      ),
  },
  "Watch requests": {
    limit: 20_000,
    run(node, count) {
      const watch = (at: number) => ({ operation: "watch", requestId: `${at}`, from: 1e9, timeoutMs: 60_000 });
      const lines = range(count / 200).map((at) => line(range(200).map((more) => watch(200 * at + more))));
      return node.tcp(lines.join(""), 200 * lines.length);
    },
  },
  "Message over TCP": {
    limit: 4 * 2 ** 20,
    run: (node, bytes) =>
      node.tcp(`${" ".repeat(bytes)}${line([{ operation: "status", requestId: "1", reach: false }])}`),
  },
  "Nesting in a message: 200,000 levels": {
    limit: 200_000,
    run: (node, levels) => node.tcp(`{"cluster":"test","requests":[{"requestId":"1","key":${nested(levels)}}]}\n`),
  },
  "Requests in a message": {
    limit: 2048,
    run: (node, count) =>
      node.tcp(
        line(range(count).map((at) => ({ operation: "get", requestId: `${at}`, local: true, timeoutMs: 1 }))),
        count,
      ),
  },
  "TCP buffers": { limit: 16, run: (node, count) => many(count, () => node.tcp(text(1e6))) },
  "Head of an HTTP/1.1 request": {
    limit: 64_000,
    run: (node, bytes) => node.http1(`GET /values/k HTTP/1.1\r\nHost: localhost\r\nPadding: ${text(bytes)}\r\n\r\n`),
  },
  "HTTP long polls": {
    limit: 5120,
    run: (node, count) => many(count, () => node.http("GET", "/values/absent?after=0", undefined, true)),
  },
  "HTTP writes": { limit: 64, run: (node, count) => many(count, (at) => node.http("PUT", `/values/${at}`, "v")) },
  "HTTP bodies in transit": {
    limit: 20,
    run: (node, count) => many(count, () => node.http("PUT", "/values/k", text(200_000))),
  },
  "Streamed Consul lists": {
    limit: 32,
    prepare: (node) => keys(node, 20_000, 150),
    run: (node, count) => many(count, () => node.http("GET", "/v1/kv/folder/?recurse", undefined, true)),
  },
  "Reads of `/history`": {
    limit: 10,
    prepare: (node) => keys(node, 20_000),
    run: (node, count) => many(count, (at) => node.http("GET", `/history?key=${at}`)),
  },
  "Readers of `/events`": {
    limit: 16,
    run: (node, count) => many(count, () => node.http("GET", "/events", undefined, true)),
  },
};

/** A file for a command. The measured process is the command. */
export interface FileLoad {
  readonly limit: number;
  readonly name: string;
  readonly content: (amount: number) => string;
  readonly args: (path: string, config: string) => readonly string[];
}

const lines = (units: number, line: (at: number) => string) => range(units / 1000).map(line).join("");
const dryImport = (path: string, config: string) => ["kv", "import", path, "--dry-run", "--json", "--config", config];

export const FILE_LOADS: Readonly<Record<string, FileLoad>> = {
  "Input file": {
    limit: 4e6,
    name: "steps.json",
    content: (bytes) => `${" ".repeat(bytes)}[{"op":"check","key":"k"}]`,
    args: (path, config) => ["kv", "txn", path, "--config", config],
  },
  "Nesting in an input file: 200,000 levels": {
    limit: 200_000,
    name: "steps.json",
    content: nested,
    args: (path, config) => ["kv", "txn", path, "--config", config],
  },
  "Imported YAML": {
    limit: 4e6,
    name: "keys.yaml",
    content: (units) => lines(units, (at) => `k${at}: `.padEnd(999, "x") + "\n"),
    args: dryImport,
  },
  "Aliases in YAML": {
    limit: 4e6,
    name: "keys.yaml",
    content: (units) => `a: &a ${text(990)}\n${lines(units, (at) => `k${at}: *a\n`)}`,
    args: dryImport,
  },
  "Imported `.env`": {
    limit: 16e6,
    name: "keys.env",
    content: (units) => lines(units, (at) => `K${at}=`.padEnd(999, "x") + "\n"),
    args: dryImport,
  },
};
