// Validates the options of `machine`, and fills in their defaults.
import { PORTING_ADVICE } from "../program.ts";
import { isAction } from "../actions/declaration.ts";
import type { Schema } from "./collection_types.ts";
import { parametersOf } from "./with_schema.ts";
import type { KeyedDefinition, MachineDefinition, MachineVersion } from "./option_types.ts";

const OPTIONS = [
  ...["name", "collections", "commands", "queries", "actions", "recurring", "versions"],
  ...["buildId", "timeLimitMs", "idempotencyTtlMs", "sample", "check"],
];
/** The options that show that a definition has to be ported. */
const REMOVED_OPTIONS = ["version", "migrations", "calls", "initial", "previous", "upgrade", "everyNode", "class"];
const EXAMPLE = "versions: { 2: { data: each(...), calls: {} } }";

/** A client waits for five seconds, which leaves time for a command that has to run twice. */
const DEFAULT_TIME_LIMIT_MS = 1000;
const DEFAULT_IDEMPOTENCY_TTL_MS = 3_600_000;

/** One day. The runtime's timeout must fit in 32 bits. */
const MAX_TIME_LIMIT_MS = 86_400_000;
const MAX_IDEMPOTENCY_TTL_MS = 365 * 86_400_000;

export function definitionOf(
  given: MachineDefinition<Schema, object, object>,
): KeyedDefinition<Schema, object, object> {
  checkOptions(given);
  checkSettings(given);
  const { versions = {}, timeLimitMs, idempotencyTtlMs, ...rest } = given;
  const entries = entriesOf(given.name, versions);
  const callsWhere = (isWanted: (change: unknown) => boolean): object =>
    Object.fromEntries(entries.map(([number, { calls }]) => {
      return [number, Object.fromEntries(Object.entries(calls).filter(([, change]) => isWanted(change)))];
    }));
  return {
    ...rest,
    version: entries.at(-1)?.[0] ?? 1,
    migrations: Object.fromEntries(entries.map(([number, { data = [] }]) => [number, data])),
    calls: callsWhere((change) => change !== "same"),
    sameCalls: callsWhere((change) => change === "same"),
    timeLimitMs: timeLimitMs ?? DEFAULT_TIME_LIMIT_MS,
    idempotencyTtlMs: idempotencyTtlMs ?? DEFAULT_IDEMPOTENCY_TTL_MS,
  } as KeyedDefinition<Schema, object, object>;
}

function checkOptions(given: MachineDefinition<Schema, object, object>): void {
  const { name = "a machine", collections, commands, queries, actions } = Object(given);
  for (const option of Object.keys(Object(given)).filter((option) => !OPTIONS.includes(option))) {
    const advice = REMOVED_OPTIONS.includes(option) ? PORTING_ADVICE : `leave it out, or use ${OPTIONS.join(", ")}`;
    throw new Error(`${name} cannot have the option ${option}: ${advice}`);
  }
  if (!isRecord(collections) || !isRecord(commands)) {
    throw new Error(`${name} needs collections and commands: give each as an object, which may be empty`);
  }
  for (const [kind, table] of [["command", commands], ["query", queries]]) {
    for (const [call, run] of Object.entries(table ?? {})) {
      if (typeof run !== "function") throw new Error(`the ${kind} ${call} is not a function: check its import`);
      if (kind === "query" || parametersOf(run) <= 3) continue;
      throw new Error(
        `the command ${call} has four parameters: take the timers from the third, as in { timers }. ` +
          `If the file was written for defineMachine, ${PORTING_ADVICE}`,
      );
    }
  }
  for (const [action, declaration] of Object.entries(actions ?? {})) {
    if (isAction(declaration)) continue;
    throw new Error(`${action} is not an action: declare it as action(), and pass its function to work, in a client`);
  }
}

function checkSettings(given: MachineDefinition<Schema, object, object>): void {
  const { name, buildId } = given;
  const timeLimitMs = given.timeLimitMs ?? DEFAULT_TIME_LIMIT_MS;
  const ttlMs = given.idempotencyTtlMs ?? DEFAULT_IDEMPOTENCY_TTL_MS;
  // Peers would reject messages with an invalid name as malformed.
  if (typeof name !== "string" || !/^.{1,100}$/.test(name)) {
    throw new Error(`the name is ${JSON.stringify(name)}: use 1 to 100 characters`);
  }
  const invalid = (option: string, value: unknown, advice: string): Error =>
    new Error(`${option} of ${name} is ${JSON.stringify(value)}: use ${advice}`);
  if (!(typeof timeLimitMs === "number" && timeLimitMs >= 1 && timeLimitMs <= MAX_TIME_LIMIT_MS)) {
    throw invalid("timeLimitMs", timeLimitMs, `a number from 1 to ${MAX_TIME_LIMIT_MS}`);
  }
  if (!(Number.isInteger(ttlMs) && ttlMs >= 1000 && ttlMs <= MAX_IDEMPOTENCY_TTL_MS)) {
    throw invalid("idempotencyTtlMs", ttlMs, `a whole number from 1000 to ${MAX_IDEMPOTENCY_TTL_MS}`);
  }
  if (buildId !== undefined && (typeof buildId !== "string" || buildId === "")) {
    throw invalid("buildId", buildId, "text, such as the ID of a commit");
  }
}

function entriesOf(name: string, versions: object): (readonly [number, MachineVersion])[] {
  if (!isRecord(versions)) throw new Error(`the versions of ${name} must be an object, as in ${EXAMPLE}`);
  return Object.entries(versions).map(([key, version], position, all) => {
    const number = Number(all[0]![0]) + position;
    if (!Number.isSafeInteger(number) || number < 2 || key !== String(number)) {
      throw new Error(`${name} cannot have version ${key}: number the versions from 2, without gaps`);
    }
    const { data, calls, ...others } = Object(version);
    // A step that is `undefined`, as after a circular import, would leave the old items to the new code.
    const hasLostData = data === undefined && "data" in Object(version);
    if (!isRecord(version) || Object.keys(others).length > 0 || hasLostData) {
      throw new Error(`version ${key} of ${name} is invalid: give it calls, and any steps as data, as in ${EXAMPLE}`);
    }
    if (!isRecord(calls)) {
      throw new Error(
        `version ${key} of ${name} does not say which calls it has changed: ` +
          "list them in calls: { NAME: { argument, answer } }, or write calls: {} for none",
      );
    }
    return [number, version as MachineVersion];
  });
}

function isRecord(value: unknown): boolean {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
