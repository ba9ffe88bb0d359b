import type { Effect } from "../../node/ports.ts";
import type { ClientRequest } from "../../node/requests.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";

/** Validity: only proposed values are chosen. */
export class ValidityChecker implements Checker {
  #proposed = new Set<string>();

  proposed(value: string): void {
    this.#proposed.add(value);
  }

  requested(request: ClientRequest): void {
    if (request.operation === "propose" && request.update.value !== null) this.proposed(request.update.value);
  }

  announced({ name }: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const unproposed = effect.entry.updates?.find(({ value }) => value !== null && !this.#proposed.has(value));
    if (unproposed === undefined) return null;
    const value = JSON.stringify(unproposed.value);
    const message =
      `node ${name} says that instance ${effect.instanceNumber} chose ${value}, which nobody has proposed`;
    return { kind: "validity", message };
  }
}
