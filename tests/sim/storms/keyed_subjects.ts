// Storms of a state machine with long results, beside the store's other clients.
import { definitionOf } from "../../../src/cli/sim/machine_definition.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { MasterNode } from "../../../src/mod.ts";
import type { Effect } from "../../../src/node/ports.ts";
import type { ClientRequest, ClientResponse } from "../../../src/protocol/requests.ts";
import type { Checker, Witness } from "../../../src/sim/checkers/checker.ts";
import { MASTER_STORM_MS } from "../../../src/sim/faults/fault_profile.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { assertEquals } from "../../assert.ts";

/** A minute, less the drift of the fastest clock. */
const KEPT_MS = 50_000;

const Tickets = machine({
  name: "tickets",
  collections: { sold: collection<string, number>(), totals: collection<"count", number>() },
  commands: {
    sell({ sold, totals }, length: number = 0, { id, now, random }) {
      sold.set(id, 1);
      totals.set("count", (totals.get("count") ?? 0) + 1);
      return `${id} ${now} ${random()}`.padEnd(length, "é");
    },
    refund({ sold, totals }, id: string) {
      totals.set("count", (totals.get("count") ?? 0) - 1);
      if (!sold.delete(id)) throw new Error("no such ticket");
    },
  },
  sample: (random, { sold }) =>
    random() < 0.7 ? ["sell", random() < 0.7 ? 300 : 0] : ["refund", sold.scan({ limit: 1 })[0]?.[0] ?? ""],
  check({ sold, totals }) {
    assertEquals(sold.scan().map(([, price]) => price), Array(totals.get("count") ?? 0).fill(1));
  },
});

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
    for (const outcome of effect.kind === "chosen" ? effect.results : []) {
      const { kind, session } = outcome.operation;
      if (outcome.kind !== "applied" || !outcome.isNew || kind !== "commit" || session === undefined) continue;
      this.#results.set(String(session), outcome.result ?? null);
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

const { sample, check } = definitionOf(new Tickets());

export const KEYED: Subject = {
  createMachine: () => new Tickets(),
  sample,
  check,
  createChecker: () => new ResultChecker(),
  faults: ["store", "log"],
};

export const KEYED_SUBJECTS: Readonly<Record<string, Subject>> = {
  "a machine with long results": KEYED,
  "a machine with long results and a master": { ...KEYED, nodeClass: MasterNode, stormMs: MASTER_STORM_MS },
};
