// The code that all builds of the shop share. Calls always use cents, whichever unit is stored. Both units use the same
// field, so a missed or repeated conversion gives a wrong answer, and no error.
import { collection, type Collections } from "@paxos/paxos/machine";

export type Order = { customer: number; price: number };
export type Row = readonly [id: number, customer: number, cents: number];
export type Ticket = { client: number; serial: number };
export type Change = Ticket & { row: Row };
/** The build that has run a command, and the order as it has found it. */
export type Receipt = { serial: number; build: string; found: Row | null };

/** What `raise` adds by mistake, except in the build with the fix. */
export const SURCHARGE = 1;
/** The only order that the faulty builds get wrong. The load never changes it. */
export const VICTIM = 6;

export const collections = {
  orders: collection<number, Order>(),
  receipts: collection<number, Receipt>(),
  fences: collection<number, number>(),
};
export type State = Collections<typeof collections>;
type View = { [Name in keyof State]: Pick<State[Name], "get" | "scan"> };

/** `field` is the name under which the price is stored. */
export function codeOf(build: string, unit: "euros" | "cents", field = "price") {
  const scale = unit === "euros" ? 100 : 1;
  const rowOf = (
    [id, order]: [number, Order],
  ): Row => [id, order.customer, Math.round(order[field as "price"] * scale)];
  const store = ({ orders }: State, [id, customer, cents]: Row) =>
    orders.set(id, { customer, [field]: cents / scale } as Order);

  function edit(state: State, { client, serial, row: [id] }: Change, next: (found: Row) => Row | null): Receipt {
    if (serial <= (state.fences.get(client) ?? 0)) throw new Error("the client has given up this command");
    const order = state.orders.get(id);
    const receipt = { serial, build, found: order ? rowOf([id, order]) : null };
    const row = next(receipt.found!);
    if (row === null) state.orders.delete(id);
    else store(state, row);
    state.receipts.set(client, receipt);
    return receipt;
  }

  const commands = {
    fill: (state: State, rows: readonly Row[]) => rows.forEach((row) => store(state, row)),
    add: (state: State, change: Change) => edit(state, change, () => change.row),
    remove: (state: State, change: Change) => edit(state, change, () => null),
    raise(state: State, change: Change) {
      const [id, customer, cents] = change.row;
      return edit(state, change, (found) => [id, customer, found[2] + cents + SURCHARGE]);
    },
    /** Decides an unknown outcome: returns the command's receipt, or else keeps it from ever taking effect. */
    settle({ fences, receipts }: State, { client, serial }: Ticket) {
      fences.set(client, Math.max(serial, fences.get(client) ?? 0));
      const receipt = receipts.get(client);
      return receipt?.serial === serial ? receipt : null;
    },
  };
  const queries = {
    orders: ({ orders }: View, range: { from: number; before: number }) => orders.scan(range).map(rowOf),
    sum: ({ orders }: View, range: { from: number; before: number }) =>
      orders.scan(range).reduce((sum, item) => sum + rowOf(item)[2], 0),
  };
  return { rowOf, edit, commands, queries };
}
