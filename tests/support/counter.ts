import type { Command, StateMachine } from "../../src/node/state/state_machine.ts";

/** A replicated counter, as the documentation of `StateMachine` has it. */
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
