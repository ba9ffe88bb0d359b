import type { Effect } from "../../node/ports.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";

/** Validity: only a value that somebody has proposed is ever chosen. */
export class ValidityChecker implements Checker {
  #proposed = new Set<string>();

  /** Remembers a value that may be chosen from now on. */
  proposed(value: string): void {
    this.#proposed.add(value);
  }

  /** Checks the values of a chosen entry. */
  announced({ name }: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const stranger = effect.entry.updates?.find(({ value }) => value !== null && !this.#proposed.has(value));
    if (stranger === undefined) return null;
    const value = JSON.stringify(stranger.value);
    const message =
      `node ${name} says that instance ${effect.instanceNumber} chose ${value}, which nobody has proposed`;
    return { kind: "validity", message };
  }
}
