import type { Applied, Command, StateMachine } from "./state_machine.ts";

/** A value with its key and the instance that set it. */
export type NamedValue = readonly [key: string, value: string, instanceNumber: number];

/** A reserved key. Reading it returns all non-empty keys and their values as a JSON object. */
export const ALL_VALUES = "*";

/** Maximum characters of a value quoted in a refusal, which must fit in a datagram. */
const MAX_QUOTED = 60;

/** The default state machine: a small key-value store with conditional writes. */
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
    const actual = decidedBy === null ? "there is no value" : `instance ${decidedBy} decided the value`;
    return `${actual}, not instance ${expectInstance}`;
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
