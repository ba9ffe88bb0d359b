import { collection, machine, type MigrationStep } from "../../src/machine/machine.ts";

export type Order = { email: string; cents: number };

/** Returns a shop like `ByPrice`, whose versions have these migrations. */
export function shopWith(steps: Readonly<Record<number, MigrationStep | MigrationStep[]>>) {
  const orders = collection<number, Order>()
    .index("byEmail", (order) => [order.email])
    .index("byPrice", (order) => [order.cents]);
  return machine({
    name: "shop",
    versions: Object.fromEntries(Object.entries(steps).map(([version, data]) => [version, { data, calls: {} }])),
    collections: { orders },
    commands: {
      put: ({ orders }, [id, email, cents]: [number, string, number]) => orders.set(id, { email, cents }),
      remove: ({ orders }, id: number) => orders.delete(id),
    },
    queries: { cents: ({ orders }) => orders.scan().reduce((sum, [, order]) => sum + order.cents, 0) },
  });
}
