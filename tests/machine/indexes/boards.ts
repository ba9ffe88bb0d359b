// Builds of one machine that differ in an index, and the calls of a client that repeats nothing that was refused.
import { collection, machine, type MigrationStep } from "../../../src/machine/machine.ts";
import type { ClientResponse } from "../../../src/protocol/requests.ts";
import { assert } from "../../assert.ts";
import { type MachineCluster, spend } from "../machine_cluster.ts";
import { sameCalls } from "../machines.ts";

export type Card = Record<string, string>;

interface Variant {
  /** The field of a card that has its column. */
  readonly field?: string;
  /** Returns the index key for a column. With `null`, there is no such index, and calls scan the collection. */
  readonly keyOf?: ((column: string) => string) | null;
  /** Leads to version 2. */
  readonly migration?: MigrationStep;
  readonly timeLimitMs?: number;
}

export function boardWith({ field = "column", keyOf = (column) => column, migration, timeLimitMs }: Variant) {
  const plain = collection<number, Card>().index("newest", (_, id) => [-id]);
  const indexed = plain.index("byColumn", (card) => [keyOf!(card[field]!)]);
  const countIn = (cards: Pick<NonNullable<typeof indexed.type>, "scan" | "byColumn">, column: string) =>
    keyOf
      ? cards.byColumn.count({ prefix: [column] })
      : cards.scan().filter(([, card]) => card[field] === column).length;
  return machine({
    name: "board",
    timeLimitMs,
    versions: migration
      ? { 2: { data: migration, calls: sameCalls("fill", "move", "append", "count", "size", "newest") } }
      : {},
    collections: { cards: keyOf ? indexed : plain as never },
    commands: {
      fill({ cards }, count: number) {
        for (let id = 0; id < count; id++) cards.set(id, { [field]: "todo" });
      },
      move: ({ cards }, [id, column]: [number, string]) => cards.set(id, { [field]: column }),
      /** Adds a card, and returns how many its column then has. */
      append({ cards }, column: string) {
        cards.set(cards.count(), { [field]: column });
        return countIn(cards, column);
      },
      appendAfter: (_, ms: number, { now, timers }) => timers.schedule(now + ms, "append", "later"),
    },
    queries: {
      count: ({ cards }, column: string) => countIn(cards, column),
      size: ({ cards }) => cards.count(),
      newest: ({ cards }) => cards.newest.scan({ limit: 1 })[0]?.[0],
    },
  });
}

export const Board = boardWith({});

/** An index function that takes virtual time for the cards of `fill`, so that a test can watch the indexing. */
export const taking = (ms: number) => (column: string): string => (spend(column === "todo" ? ms : 0), column);

export function troublesOf(cluster: MachineCluster, name: string): unknown[] {
  return cluster.node(name).execution.health.status(null).troubles.map(({ code }) => code);
}

/** Runs a query on a node's replica, with that node's build and indexes, even if the data records another build. */
export function readAt(cluster: MachineCluster, name: string, ...call: unknown[]): unknown {
  const { data, now } = cluster.node(name).state;
  const place = { instanceNumber: 0, position: 0, now };
  return JSON.parse(data!.program.query(data!.open(false), JSON.stringify(call), place) ?? "null");
}

/** Sends a call to a node and follows redirects. Returns the answer and who gave it, and throws at a refusal. */
export function callAt(cluster: MachineCluster, first: string, kind: "command" | "query", ...call: unknown[]) {
  const text = JSON.stringify(call);
  const session = [cluster.node(first).instanceNumber, `c${cluster.trace.length}`, 1] as const;
  const request = kind === "query"
    ? { operation: "get", key: text, local: false } as const
    : { operation: "propose", update: { value: text, session } } as const;
  let response: ClientResponse | undefined;
  for (let attempt = 0; attempt < 100; attempt++, cluster.run(50)) {
    const to = response?.result === "redirected" ? response.master : first;
    const responses = cluster.request(to, { ...request, requestId: `+${session[1]}.${attempt}`, timeoutMs: 5000 });
    cluster.runUntil(() => responses.length > 0, 1000);
    response = responses[0];
    if (response !== undefined && response.result !== "redirected") break;
  }
  assert(
    response?.result === "value" || (response?.result === "proposed" && response.outcome === "chosen"),
    `${text} has failed: ${JSON.stringify(response)}`,
  );
  const answer: unknown = JSON.parse((response.result === "value" ? response.value : response.text) ?? "null");
  return { answer, node: response.node };
}
