import type { Applied, Command, StateMachine } from "./state_machine.ts";

/** A value with its key and the instance that set it. */
export type NamedValue = readonly [key: string, value: string, instanceNumber: number];

/** Reading this key returns all named values as a JSON object. No value can have this name. */
export const ALL_VALUES = "*";

/** The longest part of a value shown in a reason, in characters. The whole value might not fit into the answer. */
const MAX_QUOTED = 60;

/** The state machine of `paxos serve`: a few small named values. A write can have a condition. */
export class Values implements StateMachine {
  #values = new Map<string, NamedValue>();

  /** Sets or deletes a value if the condition holds. */
  apply(command: Command, instanceNumber: number): Applied {
    const { value, key = "" } = command;
    const reason = this.refusal(command);
    if (reason !== null) return { applied: false, result: reason };
    if (value === null) this.#values.delete(key);
    else this.#values.set(key, [key, value, instanceNumber]);
    return { applied: true };
  }

  /** The value under the key. */
  read(key: string): string | null {
    if (key === ALL_VALUES) {
      return JSON.stringify(Object.fromEntries([...this.#values.values()].filter(([name]) => name !== "")));
    }
    return this.#values.get(key)?.[1] ?? null;
  }

  /** The instance that set the value. */
  decidedBy(key: string): number | null {
    return this.#values.get(key)?.[2] ?? null;
  }

  /** Returns why the condition does not hold; `null` if it does. */
  protected refusal({ key = "", expect, expectInstance }: Command): string | null {
    if (key === ALL_VALUES) return `no value can be called ${quote(key)}`;
    const value = this.read(key);
    if (expect !== undefined && expect !== value) return `the value is ${quote(value)}, not ${quote(expect)}`;
    const decidedBy = this.decidedBy(key);
    if (expectInstance === undefined || expectInstance === decidedBy) return null;
    const instead = decidedBy === null ? "there is no value" : `instance ${decidedBy} decided the value`;
    return `${instead}, not instance ${expectInstance}`;
  }

  save(): readonly NamedValue[] {
    return [...this.#values.values()];
  }

  /** Restores what `save` returned. */
  restore(state: unknown): void {
    this.#values = new Map((state as readonly NamedValue[]).map((value) => [value[0], value]));
  }
}

function quote(value: string | null): string {
  if (value === null) return "none";
  return value.length > MAX_QUOTED ? `${JSON.stringify(value.slice(0, MAX_QUOTED))}...` : JSON.stringify(value);
}
