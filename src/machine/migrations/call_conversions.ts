import { type Call, parseCommands, parseQuery, synchronous } from "../define/calls.ts";
import { ANSWER, checkedJson, encodeFor, ITEM, RESULT } from "../define/plain_json.ts";
import type { CallConversion, Schema } from "../define/collection_types.ts";
import type { KeyedDefinition } from "../define/option_types.ts";
import { type CallChanges, changeIn, isListed, isNewName, parseCallName } from "./call_changes.ts";
import type { CallHistory, CallTable, UnlistedCall } from "../program.ts";
import { machineFailure, RefusalError, REFUSALS } from "../../store/refusals.ts";
import { fromJson } from "../../common/json.ts";
import { policiesOf, type RetryPolicy } from "../actions/declaration.ts";
import type { StandardSchema } from "../define/schema.ts";
import { schemaOf } from "../define/with_schema.ts";
import { checkDrops, convertChecked } from "./lost_fields.ts";

type Definition = KeyedDefinition<Schema, object, object>;

/** The way of a call through later versions, as far as it can be converted. */
export interface ConversionPath {
  readonly name: string;
  readonly version: number;
  readonly conversions: readonly CallConversion[];
}

const PARTS: Readonly<Record<string, string>> = {
  as: "string",
  argument: "function",
  answer: "function",
  drops: "object",
};

export function isConvertible(change: CallConversion | null | undefined): change is CallConversion {
  return (change?.as ?? change?.argument ?? change?.answer) !== undefined;
}

/** Each function gets JSON, as it would from a caller, and as the next version's code would. */
function convertPart(conversions: readonly CallConversion[], part: "argument" | "answer", given: unknown): unknown {
  return conversions.reduce((value, { [part]: convert, drops }) => {
    if (convert === undefined) return value;
    const run = (old: unknown): unknown => {
      const result = synchronous(`the conversion of an ${part}`, convert(old as never), "call");
      return checkedJson({ ...part === "answer" ? ANSWER : ITEM, subject: `the converted ${part}` }, result);
    };
    // An old caller never had the fields that the conversion of an answer leaves out.
    const converted = part === "answer" ? run(value) : convertChecked(value, run, drops);
    if (converted !== undefined) return fromJson(JSON.stringify(converted));
    if ((value ?? null) === null) return undefined;
    throw machineFailure(`the conversion of an ${part} has returned nothing: return the ${part}, or null`);
  }, given);
}

/** Validates the `calls` of a definition, and converts the calls of its earlier versions. */
export class CallConversions {
  readonly version: number;
  readonly changes: CallChanges;
  /** The current names and the former ones. */
  readonly names: Readonly<Record<CallTable, string[]>>;
  /** In `calls`, they count as commands. */
  readonly actions: ReadonlyMap<string, RetryPolicy>;
  /** The schemas for the arguments of commands and actions. */
  readonly schemas: ReadonlyMap<string, StandardSchema>;
  /** The versions whose lists have entries, in order. */
  readonly changed: readonly number[];

  constructor(private readonly definition: Definition) {
    const { version, calls, sameCalls, commands, queries = {}, actions } = definition;
    this.version = version;
    this.changes = calls;
    this.actions = policiesOf(definition);
    this.names = { commands: Object.keys(commands), queries: Object.keys(queries) };
    const schemas = [
      ...Object.entries(commands).map(([name, run]) => [name, schemaOf(run)] as const),
      ...Object.entries(Object(actions)).map(([name, declared]) => [name, Object(declared).argument] as const),
    ];
    this.schemas = new Map(schemas.filter(([, schema]) => schema !== undefined));
    for (const [number, list] of Object.entries(calls)) {
      for (const [key, change] of Object.entries(list)) this.#declare(Number(number), key, change);
      for (const key of Object.keys(sameCalls[Number(number)]!)) this.#declare(Number(number), key, {});
    }
    this.changed = Object.keys(calls).map(Number).filter((version) => Object.keys(calls[version]!).length > 0);
  }

  #declare(version: number, key: string, change: CallConversion | null): void {
    const subject = `${JSON.stringify(key)} in the calls of version ${version}`;
    if (
      typeof change !== "object" || Object.entries(change ?? {}).some(([part, value]) => PARTS[part] !== typeof value)
    ) {
      throw new Error(
        `${subject} is invalid: give it a name as "as", functions as "argument" and "answer", or nothing: {}. ` +
          'If it has not changed, write "same"',
      );
    }
    checkDrops(change?.drops, subject);
    const [candidates, name] = parseCallName(key);
    const currentIn = (table: CallTable): string | null => this.nameIn(table, name, version - 1, this.version);
    const isRemoved = candidates.some((table) => currentIn(table) === null);
    const isAction = candidates.includes("commands") && this.actions.has(currentIn("commands") ?? "");
    if (isAction && change?.as !== undefined) {
      throw new Error(
        `${subject} renames an action: declare both names instead of this entry, until the waiting actions have ` +
          'finished, or move those with .timers.retry and "as"',
      );
    }
    const tables = candidates.filter((table) =>
      currentIn(table) === null || this.isCurrent(table, currentIn(table)!) || (isAction && table === "commands")
    );
    // With a misspelled name, the real call would count as unchanged.
    if (tables.length === 0) {
      throw new Error(`${subject} leads to no command or query: correct the name, or give a removed one null`);
    }
    if (tables.length > 1 && !isRemoved && isConvertible(change)) {
      throw new Error(`${subject} is both a command and a query: write "commands.${name}" or "queries.${name}"`);
    }
    for (const table of tables) if (!this.names[table].includes(name)) this.names[table].push(name);
  }

  /** Follows the renamings of a call from one version to another. Returns `null` if it was removed. */
  nameIn(table: CallTable, name: string, from: number, to: number): string | null {
    for (const [number, list] of Object.entries(this.changes)) {
      const change = Number(number) > from && Number(number) <= to ? changeIn(list, table, name) : undefined;
      if (change === null) return null;
      name = change?.as ?? name;
    }
    return name;
  }

  isCurrent(table: CallTable, name: string): boolean {
    return Object.hasOwn(this.definition[table] ?? {}, name);
  }

  isRenamed(command: string): boolean {
    return Object.values(this.changes).some((list) => changeIn(list, "commands", command)?.as !== undefined);
  }

  /** See `CallHistory`. */
  changedIn(table: CallTable, name: string): number | undefined {
    return this.changed.findLast((version) => changeIn(this.changes[version], table, name) !== undefined);
  }

  /** Returns the later versions that say nothing about a call of version `from`. */
  unlisted(table: CallTable, name: string, from: number): UnlistedCall[] {
    const found: UnlistedCall[] = [];
    for (let version = this.version; version > from && this.changes[version] !== undefined; version--) {
      const then = this.nameIn(table, name, from, version - 1);
      if (then !== null && !isListed(this.definition, version, table, then)) found.push({ name: then, version });
    }
    return found;
  }

  /** The oldest version whose calls can all be converted. */
  get oldest(): number {
    let { version } = this;
    while (this.changes[version] !== undefined && Object.values(this.changes[version]!).every(isConvertible)) version--;
    return version;
  }

  /** Passes over the versions without a list. */
  pathOf(table: CallTable, name: string, from: number, to: number = this.version): ConversionPath {
    const conversions: CallConversion[] = [];
    for (const version of Object.keys(this.changes).map(Number)) {
      if (version <= from || version > to) continue;
      const change = changeIn(this.changes[version], table, name);
      // With a new name and an old version, the argument could have either shape.
      if (change === undefined && !isNewName(this.changes[version]!, table, name)) continue;
      if (!isConvertible(change)) return { name, version: version - 1, conversions };
      conversions.push(change);
      name = change.as ?? name;
    }
    return { name, version: Math.max(from, to), conversions };
  }

  readonly convert: CallHistory["convert"] = (table, text, from, run) => {
    let listed = from;
    while (this.changes[listed + 1] !== undefined) listed++;
    const { calls, isList } = table === "commands"
      ? parseCommands(text, this.names.commands)
      : { calls: [parseQuery(text, this.names.queries)], isList: false };
    const paths = calls.map(([name]) => this.pathOf(table, name, from, listed));
    const stuck = paths.find(({ version }) => version < this.version);
    if (stuck !== undefined) throw new RefusalError(REFUSALS.outdatedCall(from, stuck.version + 1));
    const unlisted = calls.map(([name]) => this.unlisted(table, name, from));
    if (paths.every(({ conversions }) => conversions.length === 0)) return run(text, unlisted);
    const converted = paths.map((path, position) => callAfter(path, calls[position]![1]));
    const result = run(JSON.stringify(isList ? converted : converted[0]), unlisted);
    const parsed = result === undefined ? undefined : fromJson(result);
    const answers = (isList ? parsed as unknown[] : [parsed])
      .map((answer, position) => convertPart(paths[position]!.conversions.toReversed(), "answer", answer));
    return encodeFor(table === "commands" ? RESULT : ANSWER, isList ? answers : answers[0]);
  };
}

export function callAfter({ name, conversions }: ConversionPath, old: unknown): Call {
  const argument = convertPart(conversions, "argument", old);
  return argument === undefined ? [name] : [name, argument];
}
