// Payouts that workers make. `check` fails if a result is recorded twice, after a cancellation, or in the wrong unit.
import { action, collection, each, eachTimer, machine } from "../../../../src/machine/machine.ts";

type Payout = [id: string, amount: number];
type Open = Readonly<{ amount: number; action: string }>;

const toCents = ([id, euros]: Payout): Payout => [id, 100 * euros];
const TO_CENTS = [eachTimer("record", toCents), each("open", (open: Open) => ({ ...open, amount: 100 * open.amount }))];
const CALLS = { transfer: { argument: toCents }, pay: "same", cancel: "same" } as const;

/** Version 1 has euros, and version 2 has cents. The argument of `notify` stays, so its old workers go on. */
export function payouts(version: 1 | 2) {
  const euro = version === 1 ? 1 : 100;
  return machine({
    name: "payouts",
    versions: version === 1 ? {} : { 2: { data: TO_CENTS, calls: CALLS } },
    collections: { open: collection<string, Open>(), faults: collection<string, true>() },
    actions: {
      transfer: action<Payout>({ attempts: 3, retryMs: 100, sample: (_, payout) => ["record", payout] }),
      notify: action<string>({ sample: (random, id) => random() < 0.8 ? ["record", [id, euro]] : undefined }),
    },
    commands: {
      pay({ open }, [name, delayMs]: [string, number], { id, now, timers }) {
        const action = timers.schedule(now + delayMs, name, name === "notify" ? id : [id, euro]);
        open.set(id, { amount: euro, action });
      },
      record({ open, faults }, [id, amount]: Payout) {
        const expected = open.get(id)?.amount;
        if (amount !== expected) faults.set(`a result has the amount ${amount}, not ${expected}`, true);
        open.delete(id);
      },
      cancel({ open }, _: void, { timers }) {
        for (const [id, { action }] of open.scan({ limit: 1 })) if (timers.cancel(action)) open.delete(id);
      },
    },
    sample: (random) =>
      random() < 0.15 ? ["cancel"] : ["pay", [random() < 0.5 ? "transfer" : "notify", random() < 0.8 ? 0 : 3000]],
    check({ faults }) {
      for (const [fault] of faults.scan()) throw new Error(fault);
    },
  });
}
