// The state machine of CI's storms: payments that a timer settles, in two builds with every paged migration step
// between them. Money is conserved, so a lost, repeated or unconverted write still breaks `check` long afterwards.
import { collection, each, eachTimer, machine, walk } from "../../../../src/machine/machine.ts";
import { sameCalls } from "../../../machine/machines.ts";

interface Payment {
  readonly amount: number;
  readonly dueAt: number;
  readonly timer: string;
}

type Settlement = [id: string, names: string[], amount: number];

const NAMES = [..."abcdefgh"];
/** The longer delays keep timers waiting through a deploy. */
const DELAYS_MS = [0, 50, 500, 5000];

/** `each` comes last, because commands and timers can run beside it only once the other steps are done. */
const TO_CENTS = [
  eachTimer("settle", ([id, names, euros]: Settlement) => [id, names, 100 * euros]),
  walk("pending", ({ pending }, [id, payment]: [string, Payment]) => {
    pending!.set(id, { ...payment, amount: 100 * payment.amount });
  }),
  each("accounts", (euros: number) => 100 * euros),
];

/** Version 1 stores euros. Version 2 stores cents, adds an index, and audits more often. */
export function payments(version: 1 | 2) {
  const euro = version === 1 ? 1 : 100;
  const indexed = collection<string, number>().index("byAmount", (amount) => [amount]);
  return machine({
    name: "payments",
    versions: version === 1 ? {} : { 2: { data: TO_CENTS, calls: sameCalls("pay", "cancel", "withdraw") } },
    collections: {
      accounts: version === 1 ? indexed : indexed.index("odd", (amount) => amount / euro % 2 === 1 ? [1] : undefined),
      pending: collection<string, Payment>(),
      totals: collection<"euros", number>(),
      // A command records a fault instead of throwing, because a storm accepts refusals.
      faults: collection<string, true>(),
    },
    recurring: { audit: { everyMs: version === 1 ? 5000 : 3000 } },
    commands: {
      pay({ pending, totals }, [names, delayMs]: [string[], number], { id, now, timers }) {
        const dueAt = now + delayMs;
        const timer = timers.schedule(dueAt, "settle", [id, names, euro]);
        pending.set(id, { amount: names.length * euro, dueAt, timer });
        totals.set("euros", (totals.get("euros") ?? 0) + names.length);
      },
      settle({ accounts, pending, faults }, [id, names, amount]: Settlement, { now }) {
        const payment = pending.get(id);
        if (payment === undefined) return faults.set("a timer has run twice, or after it was cancelled", true);
        if (now < payment.dueAt) faults.set("a timer has run early", true);
        pending.delete(id);
        for (const name of names) accounts.set(name, (accounts.get(name) ?? 0) + amount);
      },
      cancel({ pending, totals, faults }, _: void, { timers }) {
        const [first] = pending.scan({ limit: 1 });
        if (first === undefined) throw new Error("no payment is pending");
        const [id, { amount, timer }] = first;
        if (!timers.cancel(timer)) faults.set("a timer was lost", true);
        pending.delete(id);
        totals.set("euros", totals.get("euros")! - amount / euro);
      },
      withdraw({ accounts, totals }, name: string) {
        const amount = accounts.get(name);
        if (amount === undefined) throw new Error(`${name} has no account`);
        if (amount === euro) accounts.delete(name);
        else accounts.set(name, amount - euro);
        totals.set("euros", totals.get("euros")! - 1);
      },
      audit({ accounts, faults }) {
        if (accounts.scan().some(([, amount]) => amount % euro !== 0)) faults.set("an amount is not converted", true);
      },
    },
    sample(random) {
      const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)]!;
      if (random() < 0.4) return ["pay", [NAMES.filter(() => random() < 0.4), pick(DELAYS_MS)]];
      return random() < 0.2 ? ["cancel"] : ["withdraw", pick(NAMES)];
    },
    check({ accounts, pending, totals, faults }) {
      for (const [fault] of faults.scan()) throw new Error(fault);
      const settled = accounts.scan().reduce((sum, [, amount]) => sum + amount, 0);
      const unsettled = pending.scan().reduce((sum, [, { amount }]) => sum + amount, 0);
      const surplus = settled + unsettled - euro * (totals.get("euros") ?? 0);
      if (surplus !== 0) throw new Error(`the money is off by ${surplus}`);
    },
  });
}
