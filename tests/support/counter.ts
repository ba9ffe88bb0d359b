import type { Command, StateMachine } from "../../src/node/state/state_machine.ts";

/** The replicated counter from the documentation of `StateMachine`. */
export default class Counter implements StateMachine {
  #count = 0;
  apply({ value }: Command) {
    this.#count += Number(value);
    return { applied: true, result: String(this.#count) };
  }
  read = () => String(this.#count);
  save = () => this.#count;
  restore = (count: unknown) => void (this.#count = count as number);
}
