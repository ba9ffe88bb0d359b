// Three builds of one machine: in euros, in cents, and with a second index.
import { collection, each, machine } from "../../src/machine/machine.ts";
import { machineOptions } from "./machines.ts";

type OldOrder = { email: string; euros: number };
type Order = { email: string; cents: number };

export const EUROS = machineOptions({
  name: "shop",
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
export const Euros = machine(EUROS);

const orders = collection<number, Order>().index("byEmail", (order) => [order.email]);

/** All builds take and return cents. */
export const SAME_CALLS = { put: "same", remove: "same", cents: "same", of: "same" } as const;

export const CENTS = machineOptions({
  name: "shop",
  versions: {
    2: {
      data: each("orders", ({ email, euros }: OldOrder): Order => {
        if (euros < 0) throw new Error("a negative price");
        return { email, cents: euros * 100 };
      }),
      calls: SAME_CALLS,
    },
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
export const Cents = machine(CENTS);

export const BY_PRICE = machineOptions({
  ...CENTS,
  versions: { ...CENTS.versions, 3: { calls: {} } },
  collections: { orders: orders.index("byPrice", (order) => [order.cents]) },
  queries: {
    ...CENTS.queries!,
    dearest: ({ orders }) => orders.byPrice.scan({ reverse: true, limit: 1 })[0]?.[0],
  },
});
export const ByPrice = machine(BY_PRICE);
