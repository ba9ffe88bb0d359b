// How the callers reach each system.
import { randomUUID } from "node:crypto";
import type { PaxosClient } from "@paxos/paxos/client";
import postgres, { type Sql } from "postgres";
import type { Operations } from "../apps/database.ts";
import { operationsOf, PATIENT } from "../apps/paxos_operations.ts";
import { openPostgres } from "../apps/postgres.ts";
import type { PostgresCluster } from "../apps/postgres_cluster.ts";
import type { Connection } from "./callers.ts";
import Shop from "./machine.ts";
import { balanceAt } from "./web.ts";

const WRITER_CONNECTIONS = 4;
/** No writer uses it. */
const TOKEN_COUNTER = -1;

/** A transfer with an idempotency key also takes one round trip. */
const TABLES = `
  create table counters (id bigint primary key, count bigint not null);
  create table requests (id uuid primary key, at timestamptz not null default now());
  create function transfer_once(request uuid, payer text, payee text, amount bigint) returns void language plpgsql as $$
  begin
    insert into requests values (request) on conflict do nothing;
    if found then perform transfer(payer, payee, amount); end if;
  end $$;`;

export function toPaxos(client: PaxosClient): Connection {
  const shop = client.connect(Shop, PATIENT);
  const usual = operationsOf(shop);
  return {
    increment: (counter) => shop.do("increment", counter),
    async operations(option) {
      if (option === undefined) return usual;
      if (option === "idempotencyKey") {
        const transfer: Operations["transfer"] = (from, to, amount) =>
          shop.do("transfer", { from, to, amount }, { idempotencyKey: randomUUID() });
        return { ...usual, transfer };
      }
      await shop.do("increment", TOKEN_COUNTER);
      const options = { atLeast: shop.token };
      return { ...usual, balance: (name) => shop.ask("balance", name, options) };
    },
  };
}

/** Creates the tables, so only one process may call it. */
export async function toPostgres(login: PostgresCluster["login"]): Promise<Connection> {
  const pools = new Map<number, Sql>();
  const connect = (max: number) => pools.set(max, postgres({ ...login, max })).get(max)!;
  const usual = await openPostgres({ pids: [], connect, settle: () => Promise.resolve() }, "shop");
  // In a shared pool, pipelined reads would wait behind commits.
  const writers = postgres({ ...login, max: WRITER_CONNECTIONS });
  await writers.unsafe(TABLES).simple();
  const transfer: Operations["transfer"] = (from, to, amount) =>
    pools.get(usual.pool!.size)!`select transfer_once(${randomUUID()}, ${from}, ${to}, ${amount})`;
  return {
    ...usual,
    // A read at the primary needs no token.
    operations: (option) => Promise.resolve(option === "idempotencyKey" ? { ...usual, transfer } : usual),
    async increment(counter) {
      const [row] = await writers`
        insert into counters values (${counter}, 1) on conflict (id) do update set count = counters.count + 1
        returning count`;
      return Number(row!.count);
    },
  };
}

/** It can only read balances. */
export function toWebServer(port: number): Connection {
  const operations = { balance: balanceAt(port) } as Operations;
  const increment = () => Promise.reject(new Error("the web server takes no writes"));
  return { operations: () => Promise.resolve(operations), increment };
}
