import { MAX_RESULT_BYTES } from "../../node/state/limits.ts";
import {
  type Applied,
  type Command,
  type CommandPlace,
  PLACE,
  type PlacedMachine,
} from "../../node/state/state_machine.ts";
import { Handlers } from "../handlers.ts";
import { fromJson } from "../../node/state/json.ts";

/** A `Definition` with its type parameters erased. */
export interface Functions {
  readonly initial: unknown;
  readonly commands: object;
  readonly queries?: object;
}

/** Runs a definition whose state is a single object. */
export class FunctionMachine implements PlacedMachine {
  [PLACE]: CommandPlace = { instanceNumber: 0, position: 0, now: 0 };
  readonly #handlers: Handlers;
  #state: unknown;

  constructor(functions: Functions) {
    // Sessions truncate longer results, so a retry would receive invalid JSON.
    this.#handlers = new Handlers(functions, MAX_RESULT_BYTES, true);
    this.#state = fromJson(JSON.stringify(functions.initial));
  }

  apply(command: Command): Applied {
    const result = this.#handlers.command(this.#state, command, this[PLACE]);
    return { applied: true, ...(result !== undefined && { result }) };
  }

  /** The empty key returns the whole state. */
  read(key: string): string | null {
    return key === "" ? JSON.stringify(this.#state) : this.#handlers.query(this.#state, key, this[PLACE]);
  }

  save(): unknown {
    return this.#state;
  }

  restore(state: unknown): void {
    this.#state = state;
  }
}
