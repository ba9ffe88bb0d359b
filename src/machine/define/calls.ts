// The encoding of commands and queries: `["add",{"item":"chair"}]`, or a bare name if there is no argument.
import type { CommandPlace } from "../../store/state_machine.ts";
import { isDeeperThan, roundsNumber, tryParse } from "../../common/json.ts";
import { type AnswerOptions, withoutArgument } from "../run/call.ts";
import { invalidArgument, machineFailure, RefusalError, usageHint } from "../../store/refusals.ts";
import type { SingleCall } from "../../store/operations.ts";
import { MAX_ARGUMENT_DEPTH } from "../../store/limits.ts";
import type { Moment } from "./definition.ts";
import type { Timers } from "./collection_types.ts";
import { ANSWER, checkedJson, encodeFor, RESULT } from "./plain_json.ts";
import { Random } from "./random.ts";
import { isPromise } from "../../common/realm.ts";

export type Call = readonly [name: string, argument?: unknown];

/** Maximum characters of the input quoted in an error. */
const MAX_QUOTED = 60;

const UNLIMITED_ANSWER = { ...ANSWER, maxBytes: Infinity };

const LIST_OF_CALLS = /^\s*\[\s*\[/;

/** Returns the commands that a value contains. Throws if one of them does not exist. */
export function parseCommands(
  value: string,
  names: readonly string[],
): { readonly calls: readonly Call[]; readonly isList: boolean } {
  const json = parseCall(value, names);
  const isList = Array.isArray(json) && json.length > 0 && json.every(Array.isArray);
  const calls = (isList ? json : [json]) as Call[];
  for (const call of calls) validateCall("command", call, value, names);
  refuseRounding(value);
  return { calls, isList };
}

/** Returns the query that a key contains. Throws if it does not exist. */
export function parseQuery(key: string, names: readonly string[]): Call {
  const call = validateCall("query", parseCall(key, names), key, names);
  refuseRounding(key);
  return call;
}

/** Throws if parsing the text of a call alters a number. */
export function refuseRounding(text: string): void {
  if (!roundsNumber(text)) return;
  throw invalidArgument("the argument has a number above 2^53 that would be rounded: send it as a string");
}

function parseCall(text: string, names: readonly string[]): unknown {
  if (names.includes(text)) return [text];
  // A call is one level, and a list of calls another.
  if (isDeeperThan(text, MAX_ARGUMENT_DEPTH + (LIST_OF_CALLS.test(text) ? 2 : 1))) {
    throw invalidArgument(`the argument is nested more than ${MAX_ARGUMENT_DEPTH} levels deep`);
  }
  return tryParse(text);
}

function validateCall(kind: string, call: unknown, text: string, names: readonly string[]): Call {
  if (Array.isArray(call) && call.length <= 2 && names.includes(call[0])) return call as unknown as Call;
  const hasExtraArguments = Array.isArray(call) && call.length > 2;
  const shown = kind === "query" ? withoutArgument(text) + (hasExtraArguments ? " with several arguments" : "") : text;
  const quoted = shown.length > MAX_QUOTED ? `${shown.slice(0, MAX_QUOTED)}...` : shown;
  throw new RefusalError({
    code: hasExtraArguments ? "argument" : "unknown_name",
    text: `${quoted} is no ${kind} of this machine: ${usageHint(kind, names)}`,
    // A token may have the right to only some of the calls.
    redactedText: `this is no ${kind} of this machine: see its calls with paxos machine show`,
  });
}

type Table = Readonly<Record<string, (state: unknown, argument: unknown, moment: Pick<Moment, "now">) => unknown>>;

/** Calls the commands and queries of a definition. Results are JSON. */
export class Handlers {
  readonly names: Readonly<Record<"commands" | "queries", readonly string[]>>;
  readonly #commands: Table;
  readonly #queries: Table;

  constructor({ commands, queries = {} }: { readonly commands: object; readonly queries?: object }) {
    this.names = { commands: Object.keys(commands), queries: Object.keys(queries) };
    this.#commands = commands as Table;
    this.#queries = queries as Table;
  }

  /** Runs the command, or the list of commands, that the value contains. */
  command(
    stateAt: (position: number) => unknown,
    command: SingleCall,
    place: CommandPlace,
    given: { readonly timers: Timers },
  ): string | undefined {
    const { calls, isList } = parseCommands(command.text, this.names.commands);
    if (this.#commands[calls[0]![0]]!.length <= 1) refuseMisplacedKey(calls[0]!, command);
    const context = Object.assign(momentAt(place), given);
    const results: unknown[] = [];
    for (const [name, argument] of calls) {
      const result = synchronous(name, this.#commands[name]!(stateAt(results.length), argument, context));
      // Nobody gets the result of a timer.
      results.push(command.kind === "command" ? result : null);
    }
    return encodeFor(RESULT, isList ? results : results[0]);
  }

  query(state: unknown, key: string, place: CommandPlace, { taker, isLimited }: AnswerOptions = {}): string | null {
    const [name, argument] = parseQuery(key, this.names.queries);
    const result = synchronous(name, this.#queries[name]!(state, argument, momentOfQuery(place)), "query");
    if (taker?.take(result)) return null;
    return JSON.stringify(checkedJson(isLimited ? ANSWER : UNLIMITED_ANSWER, result)) ?? null;
  }
}

/** `do("bump", { idempotencyKey })` sends its options as the argument, so a repeat would run again. */
function refuseMisplacedKey([name, argument]: Call, call: SingleCall): void {
  if (call.kind !== "command" || call.idempotencyKey !== undefined) return;
  const others = Object.keys(argument ?? {}).filter((key) => key !== "node" && key !== "timeoutMs");
  if (others.length !== 1 || others[0] !== "idempotencyKey") return;
  throw invalidArgument(
    `${name} declares no argument, and options come third: use do("${name}", undefined, { idempotencyKey })`,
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
function momentOfQuery(place: CommandPlace): Pick<Moment, "now"> {
  const get = Object.getOwnPropertyDescriptor(place, "now")?.get;
  return get === undefined ? { now: place.now } : Object.defineProperty({ now: 0 }, "now", { get });
}

export function momentAt({ instanceNumber, position, now, random }: CommandPlace): Moment {
  let seeded: Random | null = null;
  return {
    id: `${instanceNumber}.${position}`,
    now,
    random: random ?? (() => (seeded ??= new Random(instanceNumber, position + 1)).unit()),
  };
}
