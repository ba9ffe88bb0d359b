// The shop as one file with `migrations`, after each edit. It continues from version 2 in shop.ts.
import { defineMachine, each, eachTimer } from "@paxos/paxos/machine";
import { type Change, codeOf, collections, type Order, type State, VICTIM } from "./shop.ts";

export type IndexRange = { prefix?: [number]; after?: [number, number]; limit?: number; reverse?: boolean };

const toCents = (euros: number) => Math.round(euros * 100);
const convert = (order: Order): Order => ({ ...order, price: toCents(order.price) });

/** Guests are left out, so commands also move orders into and out of the index. */
const orders = collections.orders.index("byCustomer", ({ customer }) => customer === 0 ? undefined : [customer]);

function indexed(build: string, unit: "euros" | "cents") {
  const { definition, rowOf } = codeOf(build, unit);
  return defineMachine({
    ...definition,
    version: 2,
    migrations: {},
    collections: { ...collections, orders },
    queries: {
      ...definition.queries,
      byCustomer: ({ orders }, range: IndexRange) => orders.byCustomer.scan(range).map(rowOf),
    },
  });
}

function withFix(build: string) {
  const { definition } = indexed(build, "euros");
  const { edit } = codeOf(build, "euros");
  const raise = (state: State, change: Change) =>
    edit(state, change, ([id, , cents]) => [id, change.row[1], cents + change.row[2]]);
  return defineMachine({ ...definition, commands: { ...definition.commands, raise } });
}

function withHalve(build: string, unit: "euros" | "cents") {
  const { definition } = indexed(build, unit);
  const { edit } = codeOf(build, unit);
  const halve = (state: State, change: Change) =>
    edit(state, change, ([id, customer, cents]) => [id, customer, Math.ceil(cents / 2)]);
  return defineMachine({ ...definition, commands: { ...definition.commands, halve } });
}

function inCents(build: string, conversion: (order: Order, id: number) => Order = convert) {
  const { definition } = withHalve(build, "cents");
  return defineMachine({ ...definition, version: 3, migrations: { 3: each("orders", conversion) } });
}

function withPriceIndex(build: string, omitted?: number) {
  const { definition } = inCents(build);
  const { rowOf } = codeOf(build, "cents");
  return defineMachine({
    ...definition,
    version: 4,
    migrations: { ...definition.migrations, 4: [] },
    collections: {
      ...collections,
      orders: orders.index("byPrice", ({ price }, id) => id === omitted ? null : [price]),
    },
    queries: {
      ...definition.queries!,
      byPrice: ({ orders }, range: IndexRange) => orders.byPrice.scan(range).map(rowOf),
    },
  });
}

/** Adds `byPrice` to `first`, without a version. `keyOf` maps cents to the index key, and must keep their order. */
function withPriceKey(build: string, keyOf: (cents: number) => number, field?: string) {
  const { definition, rowOf } = codeOf(build, "euros", field);
  return defineMachine({
    ...definition,
    version: 2,
    migrations: {},
    collections: { ...collections, orders: orders.index("byPrice", (order, id) => [keyOf(rowOf([id, order])[2])]) },
    queries: {
      ...definition.queries,
      byCustomer: ({ orders }, range: IndexRange) => orders.byCustomer.scan(range).map(rowOf),
      byPrice: ({ orders }, { prefix, after, ...rest }: IndexRange) =>
        orders.byPrice.scan({
          ...rest,
          ...(prefix && { prefix: [keyOf(prefix[0])] }),
          ...(after && { after: [keyOf(after[0]), after[1]] }),
        }).map(rowOf),
    },
  });
}

export const first = indexed("first", "euros");
export const fix = withFix("fix");
export const newCommand = withHalve("newCommand", "euros");
export const cents = inCents("cents");
export const newIndex = withPriceIndex("newIndex");

export const twoIndexes = withPriceKey("twoIndexes", (cents) => cents);
/** Its keys are fractions, so an entry of the previous function gives a wrong answer. */
export const changedKey = withPriceKey("changedKey", (cents) => cents / 100);
export const renamedField = defineMachine({
  ...withPriceKey("renamedField", (cents) => cents, "total").definition,
  version: 3,
  migrations: { 3: each("orders", ({ price, ...rest }: Order) => ({ ...rest, total: price }) as unknown as Order) },
});
export const strictKey = withPriceKey("strictKey", (cents) => {
  if (cents < 0) throw new Error("the price is negative");
  return cents;
});

/** `withPrevious` as one file. */
export const moved = defineMachine({ ...codeOf("moved", "euros").definition, version: 2, migrations: {} });
/** Like `newIndex`, but also converts timers, which closes the machine for a moment. */
export const newest = defineMachine({
  ...withPriceIndex("newest").definition,
  migrations: { 3: [eachTimer("bill", toCents), each("orders", convert)], 4: [] },
});

// Faulty builds.
export const keepsFix = withFix("keepsFix");
export const convertsTwice = inCents("convertsTwice", (order, id) => convert(id === VICTIM ? convert(order) : order));
export const omitsItem = withPriceIndex("omitsItem", VICTIM);
