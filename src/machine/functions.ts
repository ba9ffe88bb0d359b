import { MAX_RESULT_BYTES, utf8Bytes } from "../node/state/limits.ts";
import {
  type Applied,
  type Command,
  type CommandPlace,
  PLACE,
  type PlacedMachine,
} from "../node/state/state_machine.ts";
import { callsIn, questionIn } from "./calls.ts";
import type { Moment } from "./definition.ts";
import { Random } from "./random.ts";

type Run = (state: unknown, argument: unknown, moment: Moment) => unknown;

/** The functions of a machine, without their types. */
export interface Functions {
  /** The state at the beginning. */
  readonly initial: unknown;
  /** What changes the state. */
  readonly commands: object;
  /** What reads the state. */
  readonly queries?: object;
}

/** Runs the commands and queries of a definition. */
export class FunctionMachine implements PlacedMachine {
  /** Where the next command stands. The node says so. */
  [PLACE]: CommandPlace = { instanceNumber: 0, position: 0, now: 0 };
  readonly #commands: Readonly<Record<string, Run>>;
  readonly #queries: Readonly<Record<string, Run>>;
  #state: unknown;

  constructor({ initial, commands, queries = {} }: Functions) {
    this.#commands = commands as Readonly<Record<string, Run>>;
    this.#queries = queries as Readonly<Record<string, Run>>;
    this.#state = JSON.parse(JSON.stringify(initial));
  }

  /** Runs the command, or the list of commands, that the value contains. The result is JSON. */
  apply(command: Command): Applied {
    const { calls, isList } = callsIn(command, Object.keys(this.#commands));
    const moment = this.#moment();
    const results = calls.map(([name, argument]) => {
      const result = this.#commands[name]!(this.#state, argument, moment);
      if (result instanceof Promise) {
        result.catch(() => {});
        throw new Error(`${name} must not be async: a command cannot wait`);
      }
      return result;
    });
    const text: string | undefined = JSON.stringify(isList ? results : results[0]);
    const bytes = utf8Bytes(text ?? "");
    // A client that asks again would get only a part.
    if (bytes > MAX_RESULT_BYTES) {
      throw new Error(
        `the result takes ${bytes} bytes, and ${MAX_RESULT_BYTES} is the limit: use a query for the rest`,
      );
    }
    return { applied: true, ...(text !== undefined && { result: text }) };
  }

  /** Answers the query that the key contains, as JSON. Without a key, it is the whole state. */
  read(key: string): string | null {
    if (key === "") return JSON.stringify(this.#state);
    const [name, argument] = questionIn(key, Object.keys(this.#queries));
    return JSON.stringify(this.#queries[name]!(this.#state, argument, this.#moment())) ?? null;
  }

  /** The state. */
  save(): unknown {
    return this.#state;
  }

  /** Restores what `save` returned. */
  restore(state: unknown): void {
    this.#state = state;
  }

  #moment(): Moment {
    const { instanceNumber, position, now } = this[PLACE];
    let random: Random | null = null;
    return {
      id: `${instanceNumber}.${position}`,
      now,
      random: () => (random ??= new Random(instanceNumber, position + 1)).unit(),
    };
  }
}
