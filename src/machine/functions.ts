import { MAX_RESULT_BYTES, utf8Bytes } from "../state/limits.ts";
import { type Applied, type Command, type CommandPlace, PLACE, type PlacedMachine } from "../state/state_machine.ts";
import { parseCommands, parseQuery } from "./calls.ts";
import type { Moment } from "./definition.ts";
import { Random } from "./random.ts";

type Handler = (state: unknown, argument: unknown, moment: Moment) => unknown;

/** A `Definition` with its type parameters erased. */
export interface Functions {
  readonly initial: unknown;
  readonly commands: object;
  readonly queries?: object;
}

/** Runs the commands and queries of a definition. */
export class FunctionMachine implements PlacedMachine {
  /** The position and timestamp of the next command, set by the node. */
  [PLACE]: CommandPlace = { instanceNumber: 0, position: 0, now: 0 };
  readonly #commands: Readonly<Record<string, Handler>>;
  readonly #queries: Readonly<Record<string, Handler>>;
  #state: unknown;

  constructor({ initial, commands, queries = {} }: Functions) {
    this.#commands = commands as Readonly<Record<string, Handler>>;
    this.#queries = queries as Readonly<Record<string, Handler>>;
    this.#state = JSON.parse(JSON.stringify(initial));
  }

  /** Runs the command, or the list of commands, that the value contains. The result is JSON. */
  apply(command: Command): Applied {
    const { calls, isList } = parseCommands(command, Object.keys(this.#commands));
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
    // Sessions truncate longer results, so a retry would receive invalid JSON.
    if (bytes > MAX_RESULT_BYTES) {
      throw new Error(
        `the result takes ${bytes} bytes, and ${MAX_RESULT_BYTES} is the limit: use a query for the rest`,
      );
    }
    return { applied: true, ...(text !== undefined && { result: text }) };
  }

  /** Runs the query encoded in the key and returns JSON. The empty key returns the whole state. */
  read(key: string): string | null {
    if (key === "") return JSON.stringify(this.#state);
    const [name, argument] = parseQuery(key, Object.keys(this.#queries));
    return JSON.stringify(this.#queries[name]!(this.#state, argument, this.#moment())) ?? null;
  }

  save(): unknown {
    return this.#state;
  }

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
