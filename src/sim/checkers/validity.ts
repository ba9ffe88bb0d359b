import type { Effect } from "../../node/ports.ts";
import type { ClientRequest } from "../../protocol/requests.ts";
import { footprintOf } from "../../node/replication/footprint.ts";
import { excerptOf } from "../../store/limits.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";

/** Validity: only proposed values are chosen, and no two conditional writes to a key share a fencing token. */
export class ValidityChecker implements Checker {
  #proposed = new Set<string>();

  proposed(value: string): void {
    this.#proposed.add(value);
    // An entry has only the start of a report whose results were folded into it.
    if (value.startsWith('[".actions.finish"')) this.#proposed.add(excerptOf(value));
  }

  requested(request: ClientRequest): void {
    if (request.operation === "propose" && request.update.value !== null) this.proposed(request.update.value);
  }

  announced({ name }: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const fenced = new Set<string>();
    for (const { update, applied, isNew } of effect.results) {
      const { written, isConditional } = footprintOf(update);
      const shared = written.find((key) => fenced.has(key));
      if (shared !== undefined && applied && isNew) {
        const shownKey = JSON.stringify(shared);
        const message = `instance ${effect.instanceNumber} writes ${shownKey} again after a conditional write`;
        return { kind: "validity", message };
      }
      if (isConditional) { for (const key of written) fenced.add(key); }
    }
    const unproposed = effect.entry.updates?.find(({ value, timer }) =>
      value !== null && !timer && !this.#proposed.has(value)
    );
    if (unproposed === undefined) return null;
    const value = JSON.stringify(unproposed.value);
    const message =
      `node ${name} says that instance ${effect.instanceNumber} chose ${value}, which nobody has proposed`;
    return { kind: "validity", message };
  }
}
