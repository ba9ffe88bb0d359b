// The shop as one file with `migrations`, after each edit. It continues from version 2 in shop.ts.
import { defineMachine, each, eachTimer } from "@paxos/paxos/machine";
import { type Change, codeOf, collections, type Order, type State } from "./shop.ts";

export type IndexRange = { prefix?: [number]; after?: [number, number]; limit?: number; reverse?: boolean };

/** The only order that the faulty builds get wrong. The load never changes it. */
const VICTIM = 6;

const toCents = (euros: number) => Math.round(euros * 100);
const convert = (order: Order): Order => ({ ...order, price: toCents(order.price) });

/** Guests are left out. With two complete indexes, 500,000 orders would exceed the store's 2,000,000 keys. */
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

export const first = indexed("first", "euros");
export const fix = withFix("fix");
export const newCommand = withHalve("newCommand", "euros");
export const cents = inCents("cents");
export const newIndex = withPriceIndex("newIndex");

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
