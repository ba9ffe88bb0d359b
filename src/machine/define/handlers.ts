import type { AnswerTaker } from "../run/call.ts";
import type { Update } from "../../store/entry.ts";
import { invalidArgument, machineFailure } from "../../store/refusals.ts";
import { MAX_KEYED_RESULT_BYTES, utf8Bytes } from "../../store/limits.ts";
import type { Command, CommandPlace } from "../../store/state_machine.ts";
import { type Call, parseCommands, parseQuery } from "./calls.ts";
import type { Moment } from "./definition.ts";
import type { Timers } from "./collection_types.ts";
import { Random } from "./random.ts";
import { isPromise } from "../../common/realm.ts";

type Table = Readonly<Record<string, (state: unknown, argument: unknown, moment: Moment) => unknown>>;

/** Calls the commands and queries of a definition. Results are JSON. */
export class Handlers {
  readonly #commands: Table;
  readonly #queries: Table;
  constructor({ commands, queries = {} }: { readonly commands: object; readonly queries?: object }) {
    this.#commands = commands as Table;
    this.#queries = queries as Table;
  }

  /** Runs the command, or the list of commands, that the value contains. */
  command(state: unknown, command: Command, place: CommandPlace, timers: Timers): string | undefined {
    const { calls, isList } = parseCommands(command, Object.keys(this.#commands));
    this.#refuseMisplacedKey(calls[0]!, command);
    const context = Object.assign(momentAt(place), { timers });
    const results = calls.map(([name, argument]) => synchronous(name, this.#commands[name]!(state, argument, context)));
    if (place.onResult) calls.forEach(([name], index) => place.onResult!(name, results[index]));
    return withinResultLimit(JSON.stringify(isList ? results : results[0]));
  }

  /** `do("bump", { idempotencyKey })` sends its options as the argument, so a repeat would run again. */
  #refuseMisplacedKey([name, argument]: Call, { idempotencyKey, timer }: Partial<Update>): void {
    if (idempotencyKey !== undefined || timer !== undefined || this.#commands[name]!.length > 1) return;
    const others = Object.keys(argument ?? {}).filter((key) => key !== "node" && key !== "timeoutMs");
    if (others.length !== 1 || others[0] !== "idempotencyKey") return;
    throw invalidArgument(
      `${name} declares no argument, and options come third: use do("${name}", undefined, { idempotencyKey })`,
    );
  }

  query(state: unknown, key: string, place: CommandPlace, taker?: AnswerTaker): string | null {
    const [name, argument] = parseQuery(key, Object.keys(this.#queries));
    const result = synchronous(name, this.#queries[name]!(state, argument, momentOfQuery(place)), "query");
    place.onResult?.(name, result);
    return taker?.take(result) ? null : JSON.stringify(result) ?? null;
  }
}

export function withinResultLimit(result: string | undefined): string | undefined {
  const bytes = utf8Bytes(result ?? "");
  if (bytes <= MAX_KEYED_RESULT_BYTES) return result;
  throw machineFailure(
    `the result takes ${bytes} bytes, and ${MAX_KEYED_RESULT_BYTES} is the limit: use a query for the rest`,
  );
}

/**
 * The `code` of the error for a function that has returned a promise. A class would not do, because a machine may
 * bundle its own copy of this module.
 */
export const RETURNED_PROMISE = "returned_promise";

/** Returns the result of a function, unless it is a promise. */
export function synchronous(name: string, result: unknown, kind = "command"): unknown {
  if (!isPromise(result)) return result;
  result.catch(() => {});
  throw Object.assign(machineFailure(`${name} must not be async: a ${kind} cannot wait`), { code: RETURNED_PROMISE });
}

/** Reads the time only on demand, because a live query that has read it must run periodically. */
function momentOfQuery(place: CommandPlace): Moment {
  const { instanceNumber, position } = place;
  const get = Object.getOwnPropertyDescriptor(place, "now")?.get;
  if (get === undefined) return momentAt(place);
  return Object.defineProperty(momentAt({ instanceNumber, position, now: 0 }), "now", { get });
}

export function momentAt({ instanceNumber, position, now }: CommandPlace): Moment {
  let random: Random | null = null;
  return {
    id: `${instanceNumber}.${position}`,
    now,
    random: () => (random ??= new Random(instanceNumber, position + 1)).unit(),
  };
}
