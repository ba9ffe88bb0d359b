// Three versions of one machine. Version 2 counts cents instead of euros, and version 3 renames and wraps its calls.
import { collection, each, machine, type MachineVersion, Refusal } from "../../../src/machine/machine.ts";
import { machineOptions } from "../machines.ts";

export const WALLET_1 = machineOptions({
  name: "wallet",
  collections: { payments: collection<number, number>(), visits: collection<number, true>() },
  commands: {
    /** Returns the new balance. */
    pay({ payments }, amount: number) {
      if (amount < 0) throw new Refusal({ amount });
      payments.set(payments.count(), amount);
      return payments.scan().reduce((sum, [, paid]) => sum + paid, 0);
    },
    visit({ visits }) {
      visits.set(visits.count(), true);
      return visits.count();
    },
    later: (_, [ms, name, argument]: [number, string, unknown], { now, timers }) =>
      timers.schedule(now + ms, name, argument),
  },
  queries: {
    balance: ({ payments }) => payments.scan().reduce((sum, [, paid]) => sum + paid, 0),
    visitors: ({ visits }) => visits.count(),
  },
});
export const Wallet1 = machine(WALLET_1);

const inCents = (euros: number) => euros * 100;
const inEuros = (cents: number) => cents / 100;
const toCents = each("payments", inCents);

export const WALLET_2 = machineOptions({
  ...WALLET_1,
  buildId: "cents",
  versions: {
    2: { data: toCents, calls: { pay: { argument: inCents, answer: inEuros }, balance: { answer: inEuros } } },
  },
});
export const Wallet2 = machine(WALLET_2);

/** Returns a version 2 with other steps or another list of calls. */
export function wallet2With(changes: Partial<MachineVersion<"payments" | "visits">>, buildId?: string) {
  return machine({ ...WALLET_1, buildId, versions: { 2: { ...WALLET_2.versions![2]!, ...changes } } });
}

/** Version 2 without conversions. */
export const StrictWallet2 = wallet2With({ calls: { pay: {}, balance: {} } });

const { pay, ...unchanged } = WALLET_1.commands;
const { balance, visitors } = WALLET_1.queries!;

/** Version 2 without `pay` and `balance`. */
export const ClosedWallet2 = machine({
  ...WALLET_2,
  versions: { 2: { data: toCents, calls: { pay: null, balance: null } } },
  commands: unchanged,
  queries: { visitors },
});

const unwrap = ({ cents }: { cents: number }) => cents;

export const WALLET_3 = machineOptions({
  ...WALLET_2,
  buildId: "renamed",
  versions: {
    ...WALLET_2.versions,
    3: {
      calls: {
        pay: { as: "deposit", argument: (cents: number) => ({ cents }), answer: unwrap },
        balance: { as: "total", answer: unwrap },
      },
    },
  },
  commands: { ...unchanged, deposit: (db, { cents }: { cents: number }) => ({ cents: pay(db, cents) }) },
  queries: { visitors, total: (db) => ({ cents: balance(db) }) },
});
export const Wallet3 = machine(WALLET_3);
