// Three builds of one machine: in euros, in cents, and with a second index.
import { collection, defineMachine, each } from "../../src/machine/machine.ts";

type OldOrder = { email: string; euros: number };
type Order = { email: string; cents: number };

export const Euros = defineMachine({
  name: "shop",
  timeLimitMs: 1000,
  migrations: {},
  collections: { orders: collection<number, OldOrder>().index("byEmail", (order) => [order.email]) },
  commands: {
    fill({ orders }, count: number) {
      for (let id = 0; id < count; id++) orders.set(id, { email: `${id % 10}@example.com`, euros: 1 });
    },
    put: ({ orders }, [id, email, cents]: [number, string, number]) => orders.set(id, { email, euros: cents / 100 }),
    remove: ({ orders }, id: number) => orders.delete(id),
  },
  queries: {
    cents: ({ orders }) => orders.scan().reduce((sum, [, order]) => sum + order.euros * 100, 0),
    of: ({ orders }, email: string) => orders.byEmail.scan({ prefix: [email] }).map(([id]) => id),
  },
});

const orders = collection<number, Order>().index("byEmail", (order) => [order.email]);

export const Cents = defineMachine({
  name: "shop",
  timeLimitMs: 1000,
  version: 2,
  migrations: {
    2: each("orders", ({ email, euros }: OldOrder): Order => {
      if (euros < 0) throw new Error("a negative price");
      return { email, cents: euros * 100 };
    }),
  },
  collections: { orders },
  commands: {
    put: ({ orders }, [id, email, cents]: [number, string, number]) => orders.set(id, { email, cents }),
    remove: ({ orders }, id: number) => orders.delete(id),
  },
  queries: {
    cents: ({ orders }) => orders.scan().reduce((sum, [, order]) => sum + order.cents, 0),
    of: ({ orders }, email: string) => orders.byEmail.scan({ prefix: [email] }).map(([id]) => id),
  },
});

export const ByPrice = defineMachine({
  ...Cents.definition,
  version: 3,
  migrations: { ...Cents.definition.migrations, 3: [] },
  collections: { orders: orders.index("byPrice", (order) => [order.cents]) },
  queries: {
    ...Cents.definition.queries!,
    dearest: ({ orders }) => orders.byPrice.scan({ reverse: true, limit: 1 })[0]?.[0],
  },
});
