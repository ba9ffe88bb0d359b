// The applications' operations as calls of a state machine.
import type { MachineClient } from "../../../src/client/client.ts";
import type { Operations } from "./database.ts";
import type Shop from "./machines/shop.ts";

/** Commands are sent together, as by `client.connect`, which the releases in a comparison may lack. */
export const PATIENT = { timeoutMs: 120_000, batchCommands: true };
/** A query may read only so much, so the audit adds up pages. */
const SALES_PER_QUERY = 5000;

export function expectChosen(result: { outcome: string; reason?: string }): void {
  if (result.outcome !== "chosen") throw new Error(`a command has failed: ${result.reason}`);
}

export function answerOf<Answer>(result: { outcome: "value"; answer: Answer } | { reason: string }): Answer {
  if ("reason" in result) throw new Error(`a query has failed: ${result.reason}`);
  return result.answer;
}

export function operationsOf(machine: MachineClient<typeof Shop>): Omit<Operations, "convert"> {
  return {
    open: (names, balance) => machine.do("open", { names, balance }).then(expectChosen),
    transfer: (from, to, amount) => machine.do("transfer", { from, to, amount }).then(expectChosen),
    balance: async (name) => answerOf(await machine.ask("balance", name)),
    balances: async (names) => answerOf(await machine.ask("balances", { from: names[0]!, limit: names.length })),
    add: (id, order) => machine.do("add", { id, order }).then(expectChosen),
    load: (items) => machine.do("load", items).then(expectChosen),
    latest: async (customer) => answerOf(await machine.ask("latest", customer)),
    async sales() {
      const total = { count: 0, cents: 0 };
      for (let after = -1;;) {
        const { count, cents, last } = answerOf(await machine.ask("sales", { after, limit: SALES_PER_QUERY }));
        if (last === null) return total;
        total.count += count;
        total.cents += cents;
        after = last;
      }
    },
  };
}
