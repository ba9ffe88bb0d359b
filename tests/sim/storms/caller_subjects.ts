// Storms that deploy builds of a ledger whose calls change, with bound callers of every build.
import { boundSampleOf, optionsOf } from "../../../src/cli/sim/machine_definition.ts";
import { collection, each, eachTimer, machine, walk } from "../../../src/machine/machine.ts";
import { MasterNode } from "../../../src/mod.ts";
import type { Build, Subject } from "../../../src/sim/storms/subject.ts";
import { CALL_UNITS, LedgerChecker } from "./ledger_checker.ts";
import { IDEMPOTENCY_TTL_MS } from "./repeated_keys.ts";
import { sameCalls } from "../../machine/machines.ts";

type Payment = Readonly<{ names: string[]; amount: number }>;
type Pairs = [string, number][];

const NAMES = [..."abcdefgh"];
/** What each version stores for one euro. */
const STORED_UNITS = [NaN, 1, 11, 11, 143, 143];

const divided = (pairs: Pairs, by: number): Pairs => pairs.map(([name, amount]) => [name, amount / by]);
const scaled = (factor: number) => ({
  argument: ({ names, amount }: Payment): Payment => ({ names, amount: factor * amount }),
  answer: (pairs: Pairs) => divided(pairs, factor),
});

const CALLS = [
  { pay: scaled(2), balances: { answer: scaled(2).answer } },
  { pay: { as: "credit", ...scaled(3) }, balances: { answer: scaled(3).answer } },
  sameCalls("credit", "balances", "visit", "visits"),
  { credit: scaled(5), balances: { answer: scaled(5).answer } },
];

/** The migration to version 2, by build ID. */
const CONVERSIONS = {
  correct: (amount: number) => 11 * amount,
  canary: (amount: number) => 10 * amount,
  halting: (amount: number, name: string): number => {
    if (name > "e") throw new Error("unexpected name");
    return 11 * amount;
  },
};

const LATER_MIGRATIONS = [
  [],
  [
    walk("accounts", ({ accounts, copies }, [name, amount]: [string, number]) => {
      for (const items of [accounts, copies]) items!.set(name, 13 * amount);
    }, { uses: ["copies"] }),
    // This collection stays open during the walk.
    each("visits", (count: number) => 17 * count),
  ],
  // It takes the place of the conversion in `calls`.
  eachTimer("credit", scaled(5).argument),
];

function ledger(version: number, buildId: keyof typeof CONVERSIONS = "correct"): Build {
  const amount = CALL_UNITS[version]!;
  const stored = STORED_UNITS[version]!;
  const visitUnit = version < 4 ? 1 : 17;
  const payName = (version < 3 ? "pay" : "credit") as "pay";
  const shown = (pairs: Pairs): Pairs => pairs.map(([name, balance]) => [name, balance * amount / stored]);
  const numbers = collection<string, number>();
  // A canary computes its index with its wrong conversion. With one that throws, an index would hold up the switch.
  const accounts: typeof numbers = buildId === "halting" ? numbers : numbers.index("byBalance", (balance) => [balance]);
  const { definition } = machine({
    name: "ledger",
    idempotencyTtlMs: IDEMPOTENCY_TTL_MS,
    collections: { accounts, copies: numbers, visits: numbers },
    commands: {
      pay({ accounts, copies }, payment: Payment) {
        for (const name of payment.names) {
          accounts.set(name, (accounts.get(name) ?? 0) + payment.amount * stored / amount);
          if (version >= 4) copies.set(name, accounts.get(name)!);
        }
        return shown(accounts.scan());
      },
      payLater(_, { names, delayMs }: { names: string[]; delayMs: number }, { now, timers }) {
        timers.schedule(now + delayMs, payName, { names, amount });
      },
      visit({ visits }, { names }: { names: string[] }) {
        for (const name of names) visits.set(name, (visits.get(name) ?? 0) + visitUnit);
      },
    },
    queries: {
      balances: ({ accounts, copies }) => shown((version < 4 ? accounts : copies).scan()),
      visits: ({ visits }) => divided(visits.scan(), visitUnit),
    },
    sample(random) {
      const names = NAMES.filter(() => random() < 0.4);
      if (random() < 0.4) return [payName, { names, amount }];
      return random() < 0.5 ? ["visit", { names }] : ["payLater", { names, delayMs: Math.floor(3000 * random()) }];
    },
  });
  const { pay, ...others } = definition.commands;
  const steps = [each("accounts", CONVERSIONS[buildId]), ...LATER_MIGRATIONS];
  const Ledger = machine({
    ...optionsOf(definition),
    buildId: `${buildId} ${version}`,
    versions: Object.fromEntries(steps.slice(0, version - 1).map((data, at) => [at + 2, { data, calls: CALLS[at] }])),
    commands: { ...others, [payName]: pay },
  } as never);
  return { createMachine: () => new Ledger(), sample: boundSampleOf(new Ledger()) };
}

function deploying(...builds: Build[]): Subject {
  return {
    ...builds.at(-1),
    earlierBuilds: builds.slice(0, -1),
    batchedQueries: ['["balances"]@1', '["balances"]@4', '["visits"]@1'],
    createChecker: () => new LedgerChecker(),
  };
}

export const LEDGERS = {
  "bound callers": deploying(...[1, 2, 3, 4, 5].map((version) => ledger(version))),
  "an abandoned canary": deploying(ledger(1), { ...ledger(2, "canary"), isCanary: true }, ledger(2)),
  "a fix of a migration": deploying(ledger(1), { ...ledger(2, "halting"), mayHaveBugs: true }, ledger(2)),
  "a walk with uses": deploying(ledger(3), ledger(4)),
} as const;

export const CALLER_SUBJECTS: Readonly<Record<string, Subject>> = Object.fromEntries(
  Object.entries(LEDGERS).flatMap(([name, subject]) => [
    [name, subject],
    [`${name} with a master`, { ...subject, nodeClass: MasterNode }],
  ]),
);
