// Storms of a keyed machine beside the store's other clients, with long results and rolling upgrades.
import { definitionOf } from "../../../src/cli/sim/machine_definition.ts";
import { collection, defineMachine, type StateMachine } from "../../../src/machine/machine.ts";
import { MasterNode } from "../../../src/mod.ts";
import type { Effect, Outside } from "../../../src/node/replica/ports.ts";
import type { ClientRequest, ClientResponse } from "../../../src/node/protocol/requests.ts";
import type { Checker, Witness } from "../../../src/sim/checkers/checker.ts";
import { MASTER_STORM_MS } from "../../../src/sim/faults/fault_profile.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { Host, type HostOptions } from "../../../src/sim/world/host.ts";
import { isCommand } from "../../../src/node/state/calls.ts";
import { assertEquals } from "../../assert.ts";

type MachineClass = new () => StateMachine;

/** A minute, less the drift of the fastest clock. */
const KEPT_MS = 50_000;

const SingleObject = defineMachine({
  name: "tickets",
  initial: { prices: [1, 1] },
  commands: { sell: ({ prices }) => prices.push(1) },
  sample: () => ["sell"],
});

/**
 * Each version has its own price, and its upgrade rewrites every ticket. So a lost, repeated or partial upgrade breaks
 * `check`.
 */
function tickets(version: number, previous?: MachineClass, everyNode = false): MachineClass {
  return defineMachine({
    name: "tickets",
    version,
    everyNode,
    ...(previous && { previous }),
    collections: { sold: collection<string, number>(), totals: collection<"count", number>() },
    commands: {
      sell({ sold, totals }, length: number = 0, { id, now, random }) {
        sold.set(id, version);
        totals.set("count", (totals.get("count") ?? 0) + 1);
        return `${id} ${now} ${random()}`.padEnd(length, "é");
      },
      refund({ sold, totals }, id: string) {
        totals.set("count", (totals.get("count") ?? 0) - 1);
        if (!sold.delete(id)) throw new Error("no such ticket");
      },
    },
    upgrade({ sold, totals }, old: { prices: number[] } | undefined) {
      old?.prices.forEach((price, index) => sold.set(`old${index}`, price));
      if (old) totals.set("count", old.prices.length);
      for (const [id, price] of sold.scan()) {
        sold.delete(id);
        sold.set(`v${id}`, price + 1);
      }
    },
    sample: (random, { sold }) =>
      random() < 0.7 ? ["sell", random() < 0.7 ? 300 : 0] : ["refund", sold.scan({ limit: 1 })[0]?.[0] ?? ""],
    check({ sold, totals }) {
      assertEquals(sold.scan().map(([, price]) => price), Array(totals.get("count") ?? 0).fill(version));
    },
  });
}

/** Every answer to an applied command must have the chain's result, as long as its session and the result are kept. */
export class ResultChecker implements Checker {
  /** How often a long result was sent again. */
  repeats = 0;
  readonly #tags = new Map<string, string>();
  readonly #results = new Map<string, string | null>();
  readonly #answered = new Set<string>();

  requested(request: ClientRequest): void {
    if (request.operation === "propose") this.#tags.set(request.requestId, String(request.update.session));
  }

  announced({ name, snapshot }: Witness, effect: Effect, nowMs = 0): Violation | null {
    for (const { update, applied, isNew, result = null } of effect.kind === "chosen" ? effect.results : []) {
      if (applied && isNew && isCommand(update)) this.#results.set(String(update.session), result);
    }
    if (nowMs > KEPT_MS) return null;
    // A retry would get "unknown", which is also the right answer once a session is evicted.
    const kept = new Set(snapshot.store?.leases.map(({ result }) => result));
    for (const [openedAt, id, sequence, , , inSession] of snapshot.sessions) {
      const result = this.#results.get(String([openedAt, id, sequence]));
      if (result && result !== inSession && !kept.has(result)) return violation(`node ${name} has lost a result`);
    }
    return null;
  }

  answered(response: ClientResponse): Violation | null {
    const tag = this.#tags.get(response.requestId) ?? "";
    const result = this.#results.get(tag);
    if (result === undefined || response.result !== "proposed" || response.outcome !== "chosen") return null;
    if (this.#answered.has(tag) && result !== null && result.length > 256) this.repeats++;
    this.#answered.add(tag);
    return response.text === result ? null : violation(`node ${response.node} answers ${response.text}, not ${result}`);
  }
}

function violation(message: string): Violation {
  return { kind: "exactly-once", rule: "a retry returns the same result", message };
}

function subjectOf(Machine: MachineClass): Subject {
  const { sample, check } = definitionOf(new Machine())!;
  const createChecker = () => new ResultChecker();
  return { createMachine: () => new Machine(), sample, check, createChecker, faults: ["store", "log"] };
}

/** A and B run the old file until they restart, by a crash or with a lost disk, after the first second. */
function rollingUpgrade(Old: MachineClass, everyNode = false): Subject {
  const New = tickets(2, Old, everyNode);
  class UpgradedHost extends Host {
    constructor(options: HostOptions, outside: Outside) {
      const isOld = () => options.name <= "B" && options.trueNow() < 1000;
      super({ ...options, createMachine: () => isOld() ? new Old() : new New() }, outside);
    }
  }
  return { ...subjectOf(New), hostClass: UpgradedHost, founded: true };
}

const WITH_MASTER = { nodeClass: MasterNode, stormMs: MASTER_STORM_MS };

export const KEYED: Subject = subjectOf(tickets(1));
export const FROM_KEYED: Subject = rollingUpgrade(tickets(1));
export const FROM_SINGLE_OBJECT: Subject = rollingUpgrade(SingleObject);
/** Each node runs the migration itself, so a checker can compare its result with the chain's. */
export const MIGRATED_EVERYWHERE: Subject = rollingUpgrade(SingleObject, true);

export const KEYED_SUBJECTS: Readonly<Record<string, Subject>> = {
  "a keyed machine": KEYED,
  "a keyed machine's rolling upgrade": FROM_KEYED,
  "a rolling upgrade to a keyed machine": FROM_SINGLE_OBJECT,
  "two upgrades to a keyed machine with a master": {
    ...subjectOf(tickets(3, tickets(2, SingleObject))),
    ...WITH_MASTER,
  },
};
