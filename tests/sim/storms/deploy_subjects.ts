// Storms that deploy successive builds of a bank, and compare it with a model that has no versions, pages or indexes.
import { definitionOf, optionsOf } from "../../../src/cli/sim/machine_definition.ts";
import { collection, each, machine, walk } from "../../../src/machine/machine.ts";
import { MasterNode } from "../../../src/mod.ts";
import type { Effect } from "../../../src/node/ports.ts";
import type { Row } from "../../../src/store/steps.ts";
import type { Checker, Running, Witness } from "../../../src/sim/checkers/checker.ts";
import { MASTER_STORM_MS } from "../../../src/sim/faults/fault_profile.ts";
import type { Build, Subject } from "../../../src/sim/storms/subject.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import type { MachineState } from "../../../src/machine/run/machine_state.ts";
import { IDEMPOTENCY_TTL_MS, RepeatedKeys } from "./repeated_keys.ts";
import { queryState } from "../../support/queries.ts";
import { sameCalls } from "../../machine/machines.ts";

type Balances = ReadonlyMap<string, number>;
type Options = Partial<Record<"isFixed" | "canClose" | "reindexed", boolean>>;

const NAMES = [..."abcdefgh"];
/** What each version stores for one euro. The factors are primes, so a missed or repeated step shows in the amount. */
const UNITS = [NaN, 1, 2, 2, 6, 30, 210];
const MIGRATIONS = [
  each("accounts", (amount: number) => 2 * amount),
  [],
  each("accounts", (amount: number) => 3 * amount),
  walk("accounts", ({ accounts }, [name, amount]: [string, number]) => accounts!.set(name, 5 * amount)),
  each("accounts", (amount: number) => 7 * amount),
];

/**
 * Calls take and return euros in every build. Version 3 adds an index, and version 6 removes it. A `reindexed` build
 * has that index only if its version otherwise lacks it, and has other keys in the first index.
 */
function bank(version: number, options: Options = {}): Build & Subject {
  const { isFixed = true, canClose = true, reindexed = false } = options;
  const hasOdd = (version >= 3 && version < 6) !== reindexed;
  const unit = UNITS[version]!;
  const inEuros = (pairs: [string, number][]) => pairs.map(([name, amount]) => [name, amount / unit]);
  const plain = collection<string, number>();
  // The length differs only between builds.
  const sorted = plain.index("byAmount", (amount) => (reindexed ? [true, amount / 4 - 1] : [amount]) as [number]);
  const both = sorted.index("odd", (amount) => amount / unit % 2 === 1 ? [1] : undefined);
  const calls = sameCalls("pay", "all", "richest", "odd", ...canClose ? ["close"] : []);
  const { definition } = machine({
    name: "bank",
    idempotencyTtlMs: IDEMPOTENCY_TTL_MS,
    versions: Object.fromEntries(MIGRATIONS.slice(0, version - 1).map((data, at) => [at + 2, { data, calls }])),
    collections: { accounts: (hasOdd ? both : version === 1 ? plain : sorted) as typeof both },
    commands: {
      pay({ accounts }, names: string[]) {
        if (isFixed && names.length === 0) throw new Error("nobody to pay");
        for (const name of names) accounts.set(name, (accounts.get(name) ?? 0) + unit);
        return inEuros(accounts.scan());
      },
      close({ accounts }, name: string) {
        accounts.delete(name);
        return inEuros(accounts.scan());
      },
    },
    queries: {
      all: ({ accounts }) => inEuros(accounts.scan()),
      richest: ({ accounts }) => accounts.byAmount ? inEuros(accounts.byAmount.scan({ reverse: true })) : "no index",
      odd: ({ accounts }) => accounts.odd ? inEuros(accounts.odd.scan()) : "no index",
    },
    sample: (random) =>
      canClose && random() < 0.3
        ? ["close", NAMES[Math.floor(random() * NAMES.length)]!]
        : ["pay", NAMES.filter(() => random() < 0.3)],
  });
  const { pay, close } = definition.commands;
  const Bank = machine({ ...optionsOf(definition), commands: { pay, ...(canClose && { close }) } } as never);
  const { sample, check } = definitionOf(new Bank());
  return { createMachine: () => new Bank(), sample, check };
}

function answersOf(balances: Balances): Record<"all" | "richest" | "odd", [string, number][]> {
  const all = [...balances].sort();
  return { all, richest: all.toSorted((a, b) => a[1] - b[1]).reverse(), odd: all.filter(([, euros]) => euros % 2) };
}

export function compare(what: string, actual: unknown, expected: unknown): Violation | null {
  const text = JSON.stringify(expected);
  return actual === text
    ? null
    : { kind: "error", rule: "a deploy changes no answer", message: `${what} is ${actual}, not ${text}` };
}

/** Checks the result of each command, and each node's queries and rows after every instance and restart. */
export class BankChecker implements Checker {
  /** The situations that the storm has reached. */
  readonly seen = new Set<string>();
  /** The model before each instance. */
  readonly #models = new Map<number, Balances>([[1, new Map()]]);
  readonly #keys = new RepeatedKeys();
  readonly #checkedAt = new WeakMap<object, number>();

  announced(_: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen" || !this.#models.has(effect.instanceNumber)) return null;
    const balances = new Map(this.#models.get(effect.instanceNumber));
    for (const { call, isApplied, result } of this.#keys.withoutRepeats(effect.instanceNumber, effect.results)) {
      if (!isApplied || call.kind !== "command") continue;
      const [command, argument] = JSON.parse(call.text);
      if (command === "close") balances.delete(argument);
      else for (const name of argument) balances.set(name, (balances.get(name) ?? 0) + 1);
      const violation = compare(`the result of ${call.text}`, result, answersOf(balances).all);
      if (violation !== null) return violation;
    }
    this.#models.set(effect.instanceNumber + 1, balances);
    return null;
  }

  moment(hosts: Iterable<Running>): Violation | null {
    for (const { name, node } of hosts) {
      if (node?.state.clusterId !== "first" || this.#checkedAt.get(node) === node.instanceNumber) continue;
      const balances = this.#models.get(node.instanceNumber);
      if (balances === undefined) continue;
      if (this.#checkedAt.has(node)) this.#noteIndexes(node.state);
      this.#checkedAt.set(node, node.instanceNumber);
      for (const [query, expected] of Object.entries(answersOf(balances))) {
        const answer = this.#ask(() => queryState(node.state, JSON.stringify([query])));
        const violation = answer === null ? null : compare(`${query} at node ${name}`, answer, expected);
        if (violation !== null) return violation;
      }
      const violation = this.#checkRows(node.state.store.rows.list, balances);
      if (violation !== null) return violation;
    }
    return null;
  }

  #noteIndexes({ dataVersion: data, indexes: indexes }: MachineState): void {
    for (const { isPopulating, backlog } of indexes!.all) {
      if (backlog === 0) continue;
      if (isPopulating) this.seen.add("a write while indexing");
      else if (data!.blocker?.kind === "newer") this.seen.add("marked items before a switch");
      else if (data!.layout.steps[0]?.kind === "each") this.seen.add("marked items in a conversion");
    }
  }

  /** Returns `null` if the node may decline to answer. */
  #ask(query: () => string | null): string | null {
    try {
      const answer = query();
      return answer === '"no index"' ? null : answer;
    } catch (error) {
      const [excuse] =
        /its data has version|records another build|is being filled|is migrating|has not started/.exec(String(error)) ??
          [];
      if (excuse === undefined) return String(error);
      this.seen.add(excuse);
      return null;
    }
  }

  /** Between migrations, the items have the header's version, and no marker is left. */
  #checkRows(rows: readonly Row[], balances: Balances): Violation | null {
    const under = (prefix: string) =>
      rows.filter(([key]) => key.startsWith(`_machine/${prefix}`)).sort().map(([, text]) => text);
    const { version } = JSON.parse(under("")[0] ?? "{}");
    const { steps = [] } = JSON.parse(under(".layout")[0] ?? "{}");
    if (under(".converted/").length > 0) this.seen.add("a write ahead of the cursor");
    if (steps[0]?.version < version) this.seen.add("several versions at once");
    if (steps.length > 0) return null;
    const amounts = answersOf(balances).all.map(([, euros]) => euros * UNITS[version]!);
    return compare("what is stored", `[${under("accounts/")}]`, amounts) ??
      compare("what is left", `[${under(".converted/")}]`, []);
  }
}

export const DEPLOYS: Subject = {
  ...bank(6),
  earlierBuilds: [
    bank(1, { isFixed: false, canClose: false }),
    bank(1, { canClose: false }),
    ...[1, 2, 3, 4, 5].map((version) => bank(version)),
  ],
  createChecker: () => new BankChecker(),
};

/** Most of these deploys, and their rollbacks, add, change or remove an index without a version. */
const REINDEXING: Subject = {
  ...DEPLOYS,
  ...bank(2, { reindexed: true }),
  earlierBuilds: [bank(1), bank(1, { reindexed: true }), bank(1), bank(2, { reindexed: true }), bank(2)],
};

const MASTER: Subject = { nodeClass: MasterNode, stormMs: MASTER_STORM_MS };

export const DEPLOY_SUBJECTS: Readonly<Record<string, Subject>> = {
  "deploys": DEPLOYS,
  "deploys with a master": { ...DEPLOYS, ...MASTER },
  "index changes": REINDEXING,
  // In a shorter storm, a master rarely has its lease while a peer builds an index.
  "index changes with a master": { ...REINDEXING, nodeClass: MasterNode },
};
