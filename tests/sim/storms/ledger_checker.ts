// Compares the ledger of caller_subjects.ts with a model without versions, in which every payment is one euro.
import { TIMER_PREFIX } from "../../../src/machine/machine_keys.ts";
import { isMigration } from "../../../src/machine/run/maintenance_updates.ts";
import type { Effect } from "../../../src/node/ports.ts";
import { callOf } from "../../../src/machine/run/call.ts";
import type { MachineState } from "../../../src/machine/run/machine_state.ts";
import type { Checker, Running, Witness } from "../../../src/sim/checkers/checker.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { compare } from "./deploy_subjects.ts";
import { type CallResult, RepeatedKeys } from "./repeated_keys.ts";
import { queryState } from "../../support/queries.ts";

/** One euro in the calls of each version. The factors are primes, so a missed or repeated conversion shows. */
export const CALL_UNITS = [NaN, 1, 2, 6, 6, 30];

type Counts = Record<string, number>;
type Model = { readonly euros: Counts; readonly visits: Counts; timers: number };
type Data = Readonly<{ version: number; isWalking: boolean; isMigrating: boolean }>;

/** The reasons for which a node may decline a query. */
const EXCUSES =
  /its data has version|needs version|is migrating|is being migrated|has not started|another build|cannot be migrated/;

const listed = (counts: Counts, unit = 1) => Object.entries(counts).sort().map(([name, count]) => [name, count * unit]);

/** Checks each command's result, and after every instance each node's timers and the queries of every version. */
export class LedgerChecker implements Checker {
  /** The situations that the storm has reached. */
  readonly seen = new Set<string>();
  /** These two are by instance, before it is applied. */
  readonly #models = new Map<number, Model>([[1, { euros: {}, visits: {}, timers: 0 }]]);
  readonly #data = new Map<number, Data>();
  readonly #keys = new RepeatedKeys();
  readonly #checkedAt = new WeakMap<object, number>();

  announced(_: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen" || !this.#models.has(effect.instanceNumber)) return null;
    const model = structuredClone(this.#models.get(effect.instanceNumber)!);
    for (const result of this.#keys.withoutRepeats(effect.instanceNumber, effect.results)) {
      const violation = this.#apply(model, result, this.#data.get(effect.instanceNumber));
      if (violation !== null) return violation;
    }
    this.#models.set(effect.instanceNumber + 1, model);
    return null;
  }

  #apply(model: Model, { call, isApplied, result, refusal }: CallResult, data: Data | undefined): Violation | null {
    const text = result ?? refusal?.text;
    if (isMigration(call) && text?.includes("unexpected name") && data?.version === 2) this.seen.add("a halt");
    if (isApplied && data?.isMigrating && call.text.includes(".takeOver")) this.seen.add("a takeover");
    const { unbound, binding } = callOf(call);
    if (call.kind === "maintenance" || (binding === null && call.kind !== "timer")) return null;
    if (!isApplied) {
      const code = refusal?.code;
      const isMisread = code === "unknown_name" || code === "outdated_call" || code === "machine_failed";
      return isMisread ? compare(`the result of ${call.text}`, text, "an answer") : null;
    }
    const [command, { names, amount }] = JSON.parse(unbound);
    if (data !== undefined) {
      const kind = binding === null ? "timer" : "call";
      if (amount < CALL_UNITS[data.version]!) this.seen.add(`a converted ${kind}`);
      if (command === "pay" && data.version >= 3) this.seen.add(`a renamed ${kind}`);
      if (binding !== null && binding.version > data.version) this.seen.add("an unchanged call of a later version");
      if (data.isWalking) this.seen.add("a call during a walk");
    }
    if (binding === null) model.timers--;
    if (command === "payLater") model.timers++;
    else {
      const counts = command === "visit" ? model.visits : model.euros;
      for (const name of names) counts[name] = (counts[name] ?? 0) + 1;
    }
    if (binding === null || amount === undefined) return null;
    return compare(`the result of ${call.text}`, result, listed(model.euros, amount));
  }

  moment(hosts: Iterable<Running>): Violation | null {
    for (const { name, node } of hosts) {
      if (node?.state.clusterId !== "first" || this.#checkedAt.get(node) === node.instanceNumber) continue;
      const model = this.#models.get(node.instanceNumber);
      if (model === undefined) continue;
      this.#checkedAt.set(node, node.instanceNumber);
      const { version, layout: { steps } } = node.state.dataVersion!;
      this.#data.set(node.instanceNumber, {
        version,
        isWalking: steps[0]?.kind === "walk",
        isMigrating: steps.length > 0,
      });
      if (steps[0]?.kind === "eachTimer" && model.timers > 0) this.seen.add("timers in eachTimer");
      const timers = node.state.store.rows.list.filter(([key]) => key.startsWith(TIMER_PREFIX));
      const violation = compare(`the number of timers at node ${name}`, `${timers.length}`, model.timers) ??
        this.#checkQueries(name, node.state, model);
      if (violation !== null) return violation;
    }
    return null;
  }

  #checkQueries(name: string, state: MachineState, { euros, visits }: Model): Violation | null {
    const balances = CALL_UNITS.map((unit, version) => [`["balances"]@${version}`, listed(euros, unit)] as const);
    for (const [query, expected] of [...balances.slice(1), ['["visits"]@1', listed(visits)] as const]) {
      try {
        const violation = compare(`${query} at node ${name}`, queryState(state, query), expected);
        if (violation !== null) return violation;
      } catch (error) {
        const [excuse] = EXCUSES.exec(String(error)) ?? [];
        if (excuse === undefined) return compare(`${query} at node ${name}`, String(error), expected);
        this.seen.add(excuse);
      }
    }
    return null;
  }
}
