// The applications in PostgreSQL. The client prepares each statement, and pipelines them if all connections are busy.
import { finished } from "node:stream/promises";
import { PAGE_ITEMS, range } from "./data.ts";
import { type App, CALLERS, type Database } from "./database.ts";
import type { PostgresCluster } from "./postgres_cluster.ts";

const POOL_SIZES = [2, 8, 24, CALLERS];

/** A transfer takes one round trip. It locks its rows in the order of their names, so it cannot deadlock. */
const ACCOUNTS = `
  create table accounts (name text primary key, balance bigint not null check (balance >= 0)) with (fillfactor = 80);
  create function transfer(payer text, payee text, amount bigint) returns void language plpgsql as $$
  declare change bigint := case when payer < payee then -amount else amount end;
  begin
    update accounts set balance = balance + change where name = least(payer, payee);
    if not found then raise 'no account'; end if;
    update accounts set balance = balance - change where name = greatest(payer, payee);
    if not found then raise 'no account'; end if;
  end $$;`;
const COLUMNS = "id bigint primary key, customer text, status text, placed_at bigint, note text";
const ORDERS: Readonly<Record<App, string>> = {
  bank: "",
  shop: `
    create table orders (${COLUMNS}, cents bigint);
    create index on orders (customer, id);
    create index on orders (status, placed_at);`,
  archive: `create table orders (${COLUMNS}, euros float8);`,
};

/** With the limit as a parameter, PostgreSQL might plan each call anew. */
const LATEST = `select * from orders where customer = $1 order by id desc limit ${PAGE_ITEMS}`;

export async function openPostgres(
  { pids, connect, settle }: Omit<PostgresCluster, "login">,
  app: App,
): Promise<Database> {
  // The archive never has more requests in flight than this pool has connections.
  const pool = { size: 8, sizes: app === "archive" ? [8] : POOL_SIZES };
  const pools = new Map(pool.sizes.map((size) => [size, connect(size)]));
  const sql = () => pools.get(pool.size)!;
  await sql().unsafe(ACCOUNTS + ORDERS[app]).simple();
  // No round should pay for opening connections.
  for (const [size, sql] of pools) {
    for (const connection of await Promise.all(range(0, size).map(() => sql.reserve()))) connection.release();
  }
  const copy = async (table: string, lines: string[]) => {
    // A COPY cannot be pipelined, and the pool may have fewer connections than there are batches in flight.
    const connection = await sql().reserve();
    try {
      const stream = await connection.unsafe(`copy ${table} from stdin`).writable();
      await finished(stream.end(`${lines.join("\n")}\n`));
    } finally {
      connection.release();
    }
  };
  let hasCents = app === "shop";
  return {
    pool,
    pids: () => pids,
    settle,
    analyze: () => sql()`vacuum analyze`,
    open: (names, balance) => copy("accounts", names.map((name) => `${name}\t${balance}`)),
    transfer: (from, to, amount) => sql()`select transfer(${from}, ${to}, ${amount})`,
    balance: async (name) => Number((await sql()`select balance from accounts where name = ${name}`)[0]?.balance),
    async balances(names) {
      const { 0: first = "", length } = names;
      const rows = await sql()`select balance from accounts where name >= ${first} order by name limit ${length}`;
      return rows.map(({ balance }) => Number(balance));
    },
    add: (id, { customer, status, placedAt, note, cents }) =>
      sql()`insert into orders values (${id}, ${customer}, ${status}, ${placedAt}, ${note}, ${cents})`,
    // An order's fields are in the order of the columns.
    load: (items) => copy("orders", items.map(([id, order]) => `${id}\t${Object.values(order).join("\t")}`)),
    async latest(customer) {
      const rows = await sql().unsafe(LATEST, [customer], { prepare: true }).values();
      return rows.map(([id, customer, status, placedAt, note, cents]) => [
        Number(id),
        { customer, status, placedAt: Number(placedAt), note, cents: Number(cents) },
      ]);
    },
    async sales() {
      const [total] = await sql().unsafe(`select count(*), sum(${hasCents ? "cents" : 0}) from orders`);
      return { count: Number(total!.count), cents: Number(total!.sum) };
    },
    // Changing the column's type instead would lock readers out until the table is rewritten.
    async convert() {
      await sql()`alter table orders add cents bigint`;
      await sql()`update orders set cents = round(euros * 100)`;
      await sql()`alter table orders drop euros`;
      hasCents = true;
    },
  };
}
