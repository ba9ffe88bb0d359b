// Three versions of one machine. Version 2 counts cents instead of euros, and version 3 renames and wraps its calls.
import { collection, defineMachine, each, Refusal } from "../../../src/machine/machine.ts";

export const Wallet1 = defineMachine({
  name: "wallet",
  migrations: {},
  timeLimitMs: 1000,
  idempotencyTtlMs: 3_600_000,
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
    later: (_, [ms, name, argument]: [number, string, unknown], { now }, timers) =>
      timers.schedule(now + ms, name, argument),
  },
  queries: {
    balance: ({ payments }) => payments.scan().reduce((sum, [, paid]) => sum + paid, 0),
    visitors: ({ visits }) => visits.count(),
  },
});

const inCents = (euros: number) => euros * 100;
const inEuros = (cents: number) => cents / 100;

export const Wallet2 = defineMachine({
  ...Wallet1.definition,
  version: 2,
  migrations: { 2: each("payments", inCents) },
  calls: { 2: { pay: { argument: inCents, answer: inEuros }, balance: { answer: inEuros } } },
});

/** Version 2 without conversions. */
export const StrictWallet2 = defineMachine({ ...Wallet2.definition, calls: { 2: { pay: {}, balance: {} } } });

const { pay, ...unchanged } = Wallet1.definition.commands;
const { balance, visitors } = Wallet1.definition.queries!;

/** Version 2 without `pay` and `balance`. */
export const ClosedWallet2 = defineMachine({
  ...Wallet2.definition,
  calls: { 2: { pay: null, balance: null } },
  commands: unchanged,
  queries: { visitors },
});

const unwrap = ({ cents }: { cents: number }) => cents;

export const Wallet3 = defineMachine({
  ...Wallet2.definition,
  version: 3,
  migrations: { ...Wallet2.definition.migrations, 3: [] },
  calls: {
    ...Wallet2.definition.calls,
    3: {
      pay: { as: "deposit", argument: (cents: number) => ({ cents }), answer: unwrap },
      balance: { as: "total", answer: unwrap },
    },
  },
  commands: { ...unchanged, deposit: (db, { cents }: { cents: number }) => ({ cents: pay(db, cents) }) },
  queries: { visitors, total: (db) => ({ cents: balance(db) }) },
});
