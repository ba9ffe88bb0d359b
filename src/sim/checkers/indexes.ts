import { type DerivedIndex, describeIndexFailure } from "../../machine/indexes/derived_index.ts";
import type { MachineState } from "../../machine/run/machine_state.ts";
import { describeThrown } from "../../machine/run/machine_errors.ts";
import { compareKeys, endOfPrefix } from "../../common/key_order.ts";
import { ENTRY_START } from "../../machine/indexes/index_entry.ts";
import { bulkLimitMs } from "../storms/machine_view.ts";
import type { Subject } from "../storms/subject.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Running } from "./checker.ts";
import { CONVERSION_FAILED } from "../../machine/program.ts";

/** Opening an index caches the entries of marked items, which could hide a fault. This node's are left to itself. */
const UNDISTURBED = "B";
const END = endOfPrefix(ENTRY_START);
const RULE = "an index equals a full scan, so its function must accept every item and depend on nothing else";

type Fault = Readonly<{ text: string; rule?: string }>;

/** Compares the indexes that the nodes hold with their items, after each change of either (C14). */
export class IndexChecker implements Checker {
  readonly #checked = new WeakMap<DerivedIndex, string>();
  readonly #limitMs: number;

  constructor(private readonly subject: Subject) {
    this.#limitMs = bulkLimitMs(subject.createMachine!());
  }

  moment(hosts: Iterable<Running>): Violation | null {
    const { earlierBuilds = [], endsInTime = (_, call) => (call(), true) } = this.subject;
    for (const { name, node } of hosts) {
      const build = earlierBuilds.find(({ createMachine }) => createMachine === node?.options.createMachine);
      if (node === null || build?.mayHaveBugs) continue;
      const changed = (node.state.indexes?.all ?? []).filter((index) => {
        const { failure, backlog, isPopulating, awaitsMigration } = index;
        const stage = `${node.instanceNumber} ${backlog} ${isPopulating} ${!failure}`;
        if (awaitsMigration || (name === UNDISTURBED && backlog > 0) || this.#checked.get(index) === stage) {
          return false;
        }
        this.#checked.set(index, stage);
        return true;
      });
      if (changed.length === 0) continue;
      let fault = null as Fault | null;
      // The indexes share one timeout, which costs more than checking one of them.
      endsInTime(this.#limitMs, () => {
        for (const index of changed) {
          fault = { text: `the index ${index.definition.name} was stopped after ${this.#limitMs} ms` };
          fault = faultOf(index, node.state);
          if (fault !== null) return;
        }
      });
      if (fault !== null) return { kind: "error", message: `at node ${name}, ${fault.text}`, rule: fault.rule ?? RULE };
    }
    return null;
  }
}

function faultOf({ definition, failure }: DerivedIndex, state: MachineState): Fault | null {
  const { name, prefix } = definition;
  const live = state.indexes!.open(definition);
  const reported = failure && { text: describeIndexFailure(name, failure) };
  if (typeof live === "string") return live === "failed" ? reported : null;
  const { rows } = state.store;
  const entryOf = definition.open({ peek: (key) => rows.get(key)?.[1] ?? null });
  const entries: string[] = [];
  for (const [key, text] of rows.list) {
    try {
      const entry = key.startsWith(prefix) ? entryOf(key, text) : null;
      if (entry !== null) entries.push(entry);
    } catch (error) {
      const rule = Object(error).code === CONVERSION_FAILED ? "every migration succeeds" : RULE;
      return { text: describeIndexFailure(name, { key, error: describeThrown(error) }), rule };
    }
  }
  const bounds = [...entries.sort(compareKeys), END];
  const compare = (what: string, ...both: unknown[]): Fault | null => {
    const [found, expected] = both.map((value) => JSON.stringify(value));
    return found === expected
      ? null
      : { text: `the index ${name} has ${what} ${found}, but a full scan gives ${expected}` };
  };
  return compare("the entries", [...live.scan("from", ENTRY_START)], entries) ??
    compare("the reversed entries", [...live.scan("before", END)], entries.toReversed()) ??
    compare("the ranks", bounds.map((bound) => live.countBefore(bound)), [...bounds.keys()]) ??
    compare("the failure count", live.failures, 0) ?? reported;
}
