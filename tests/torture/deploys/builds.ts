// The shop after each edit.
import { each, machine, type QueriesOf } from "@paxos/paxos/machine";
import { type Change, codeOf, collections, type Order, type State, VICTIM } from "./shop.ts";

export type IndexRange = { prefix?: [number]; after?: [number, number]; limit?: number; reverse?: boolean };

const convert = (order: Order): Order => ({ ...order, price: Math.round(order.price * 100) });

/** They take and return cents in every build. */
const FIRST_CALLS = ["fill", "add", "remove", "raise", "orders", "sum", "byCustomer"];
const sameCalls = (...added: string[]) =>
  Object.fromEntries([...FIRST_CALLS, ...added].map((name) => [name, "same"] as const));

/** Guests are left out, so commands also move orders into and out of the index. */
const orders = collections.orders.index("byCustomer", ({ customer }) => customer === 0 ? undefined : [customer]);

function indexed(build: string, unit: "euros" | "cents", field?: string) {
  const { commands, queries, rowOf } = codeOf(build, unit, field);
  const all = { ...collections, orders };
  const indexQueries = {
    byCustomer: ({ orders }, range: IndexRange) => orders.byCustomer.scan(range).map(rowOf),
  } satisfies QueriesOf<typeof all>;
  return { name: "shop", collections: all, commands, queries: { ...queries, ...indexQueries } };
}

function withFix(build: string) {
  const options = indexed(build, "euros");
  const { edit } = codeOf(build, "euros");
  const raise = (state: State, change: Change) =>
    edit(state, change, ([id, , cents]) => [id, change.row[1], cents + change.row[2]]);
  return { ...options, commands: { ...options.commands, raise } };
}

function withHalve(build: string, unit: "euros" | "cents") {
  const options = indexed(build, unit);
  const { edit } = codeOf(build, unit);
  const halve = (state: State, change: Change) =>
    edit(state, change, ([id, customer, cents]) => [id, customer, Math.ceil(cents / 2)]);
  return { ...options, commands: { ...options.commands, halve } };
}

function inCents(build: string, conversion: (order: Order, id: number) => Order = convert) {
  const calls = sameCalls("halve");
  return { ...withHalve(build, "cents"), versions: { 2: { data: each("orders", conversion), calls } } };
}

function withPriceIndex(build: string, omitted?: number) {
  const options = inCents(build);
  const { rowOf } = codeOf(build, "cents");
  const all = { ...collections, orders: orders.index("byPrice", ({ price }, id) => id === omitted ? null : [price]) };
  const indexQueries = {
    byPrice: ({ orders }, range: IndexRange) => orders.byPrice.scan(range).map(rowOf),
  } satisfies QueriesOf<typeof all>;
  return {
    ...options,
    versions: { 2: { ...options.versions[2], calls: sameCalls("halve", "byPrice") }, 3: { calls: {} } },
    collections: all,
    queries: { ...options.queries, ...indexQueries },
  };
}

/** Adds `byPrice` to `first`, without a version. `keyOf` maps cents to the index key, and must keep their order. */
function withPriceKey(build: string, keyOf: (cents: number) => number, field?: string) {
  const options = indexed(build, "euros", field);
  const { rowOf } = codeOf(build, "euros", field);
  const all = { ...collections, orders: orders.index("byPrice", (order, id) => [keyOf(rowOf([id, order])[2])]) };
  const indexQueries = {
    byPrice: ({ orders }, { prefix, after, ...rest }: IndexRange) =>
      orders.byPrice.scan({
        ...rest,
        ...(prefix && { prefix: [keyOf(prefix[0])] }),
        ...(after && { after: [keyOf(after[0]), after[1]] }),
      }).map(rowOf),
  } satisfies QueriesOf<typeof all>;
  return { ...options, collections: all, queries: { ...options.queries, ...indexQueries } };
}

export const first = machine(indexed("first", "euros"));
export const fix = machine(withFix("fix"));
export const newCommand = machine(withHalve("newCommand", "euros"));
export const cents = machine(inCents("cents"));
export const newIndex = machine(withPriceIndex("newIndex"));

export const twoIndexes = machine(withPriceKey("twoIndexes", (cents) => cents));
/** Its keys are fractions, so an entry of the previous function gives a wrong answer. */
export const changedKey = machine(withPriceKey("changedKey", (cents) => cents / 100));
export const renamedField = machine({
  ...withPriceKey("renamedField", (cents) => cents, "total"),
  versions: {
    2: {
      data: each("orders", ({ price, ...rest }: Order) => ({ ...rest, total: price }) as unknown as Order),
      calls: sameCalls("byPrice"),
    },
  },
});
export const strictKey = machine(withPriceKey("strictKey", (cents) => {
  if (cents < 0) throw new Error("the price is negative");
  return cents;
}));

// Faulty builds.
export const keepsFix = machine(withFix("keepsFix"));
export const convertsTwice = machine(
  inCents("convertsTwice", (order, id) => convert(id === VICTIM ? convert(order) : order)),
);
export const omitsItem = machine(withPriceIndex("omitsItem", VICTIM));
