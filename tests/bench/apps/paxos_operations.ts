// The applications' operations as calls of a state machine.
import type { Connection } from "../../../src/client/client.ts";
import type { Operations } from "./database.ts";
import type Shop from "./machines/shop.ts";

export const PATIENT = { timeoutMs: 120_000 };
/** A query may read only so much, so the audit adds up pages. */
const SALES_PER_QUERY = 5000;

export function operationsOf(machine: Connection<typeof Shop>): Omit<Operations, "convert"> {
  return {
    open: (names, balance) => machine.do("open", { names, balance }),
    transfer: (from, to, amount) => machine.do("transfer", { from, to, amount }),
    balance: (name) => machine.ask("balance", name),
    balances: (names) => machine.ask("balances", { from: names[0]!, limit: names.length }),
    add: (id, order) => machine.do("add", { id, order }),
    load: (items) => machine.do("load", items),
    latest: (customer) => machine.ask("latest", customer),
    async sales() {
      const total = { count: 0, cents: 0 };
      for (let after = -1;;) {
        const { count, cents, last } = await machine.ask("sales", { after, limit: SALES_PER_QUERY });
        if (last === null) return total;
        total.count += count;
        total.cents += cents;
        after = last;
      }
    },
  };
}
