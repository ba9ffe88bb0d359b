// Why an update was not applied. A refusal has its code from where it arises, and only the code decides what happens
// next, because a state machine can throw any text. Sessions keep codes and texts, and the size of a text counts
// towards their limit, so a change of either changes the protocol.
import type { StepFailure } from "./steps.ts";

/** The codes, each with the `cause` and the `kind` that clients get for it. */
const CODES = {
  /** A step of a transaction has failed. */
  step: ["condition", "refusal"],
  /** The condition of a plain write has failed. */
  mismatch: ["condition", "refusal"],
  values_full: ["no_room", "unavailable"],
  leases_full: ["no_room", "unavailable"],
  too_many_keys: ["no_room", "unavailable"],
  /** No quorum has enough disk space or memory. */
  shortage: ["no_room", "unavailable"],
  key_reused: ["refused", "argument"],
  /** The answer for the idempotency key belongs to another version of the command. */
  key_answered: ["refused", "argument"],
  too_large: ["too_large", "bug"],
  sessions_full: ["busy", "unavailable"],
  results_full: ["busy", "unavailable"],
  /** The request awaits a deploy, a migration, an index or the end of a restore. */
  unavailable: ["busy", "unavailable"],
  /** The update would overtake an earlier one of its client, which sends it again. */
  out_of_order: ["busy", "unavailable"],
  /** The call has exceeded its time limit, or is suspended for that. */
  overlong: ["refused", "bug"],
  /** The call has crashed a node. */
  fatal: ["refused", "bug"],
  machine_key: ["refused", "argument"],
  election_key: ["refused", "argument"],
  restoring: ["refused", "unavailable"],
  /** This state machine cannot take such an update. */
  invalid: ["refused", "argument"],
  /** The state machine has refused it, by throwing or by returning `applied: false`. */
  machine: ["refused", "refusal"],
  /** The state machine has thrown a built-in error such as `TypeError`, or has broken its contract. */
  machine_failed: ["refused", "bug"],
  /** The argument is malformed, or does not match its schema. */
  argument: ["refused", "argument"],
  /** The active version of the state machine has no such command or query. */
  unknown_name: ["refused", "argument"],
  /** The call needs the next version of the machine. Unlike `unavailable`, clients do not repeat it. */
  awaits_upgrade: ["refused", "unavailable"],
  /** The call is from an earlier version, and has no conversion. Clients do not repeat it either. */
  outdated_call: ["refused", "unavailable"],
} as const;

export const CLOSED_RANGE_ADVICE = "wait for it, or repeat it. If its file is lost, see paxos help kv reopen";
export const OVERLONG_ADVICE = "check it for an endless loop, or raise the machine's timeLimitMs";

export function describePrefix(prefix: string): string {
  return prefix === "" ? "all keys" : `the keys that begin with ${JSON.stringify(prefix)}`;
}

/**
 * The kinds of refusal.
 *
 * @internal
 */
export type RefusalCode = keyof typeof CODES;

/** Returns the cause that clients get. A node with a later release may have sent a code that is unknown here. */
export function causeOfCode(code: string | undefined): typeof CODES[RefusalCode][0] {
  return isRefusalCode(code) ? CODES[code][0] : "refused";
}

export function kindOfCode(code: string | undefined): typeof CODES[RefusalCode][1] | undefined {
  return isRefusalCode(code) ? CODES[code][1] : undefined;
}

export function isRefusalCode(code: string | undefined): code is RefusalCode {
  return code !== undefined && Object.hasOwn(CODES, code);
}

/** Why an update or a call has not taken effect. */
export interface Refusal {
  /** Decides what happens next. */
  readonly code: RefusalCode;
  /** The reason, for people. */
  readonly text: string;
  /** Details as JSON. Those that a state machine has attached are as confidential as a command's result. */
  readonly data?: string;
}

/** A symbol marks these errors, not a class, because a machine may bundle its own copy of the library. */
const MARK: unique symbol = Symbol.for("paxos.refusal") as never;

interface Mark extends Omit<Refusal, "text"> {
  /** For a mistake in the machine's code: the text without the data that it quotes. */
  readonly redactedText?: string;
  /** Set if an argument has a field that this build's schema lacks. Another build may know it. */
  readonly isUnknownField?: boolean;
}

export function markRefusal(error: Error, mark: Mark): void {
  Object.defineProperty(error, MARK, { value: mark });
}

export function isMarked(error: unknown): boolean {
  return MARK in Object(error);
}

/** Takes anything that was thrown. An application's errors often have a `code` or `data` of their own. */
export function markOf(error: unknown): Mark {
  return Object(error)[MARK] ?? { code: "machine" };
}

/** Carries one of the library's own refusals through the code of a state machine. */
export class RefusalError extends Error {
  constructor({ text, ...mark }: Refusal & Mark) {
    super(text);
    markRefusal(this, mark);
  }
}

/** Returns the error for a mistake of the caller. */
export function invalidArgument(text: string): Error {
  return new RefusalError({ code: "argument", text });
}

/** Returns the error for a mistake in the machine's code. Everyone may see the text, so it must quote no data. */
export function machineFailure(text: string): Error {
  return failureQuoting("", () => text);
}

/** Like `machineFailure`, for a text that quotes what the machine has passed, which may come from a stored item. */
export function failureQuoting(data: string, textWith: (data: string) => string): Error {
  return new RefusalError({ code: "machine_failed", text: textWith(data), redactedText: textWith("<hidden>") });
}

/** The result of an update refused by a full session table. It is short because sessions may cache it. */
export const TOO_MANY_CLIENTS = "too many clients";

export type FailedStep = readonly [failure: StepFailure, reason: string];

export const REFUSALS = {
  valuesFull: (bytes: number, limit: number) => ({
    code: "values_full",
    text: `all values together would take ${bytes} bytes, and ${limit} is the limit`,
  }),
  leasesFull: (bytes: number, limit: number) => ({
    code: "leases_full",
    text: `all leases together would take ${bytes} bytes, and ${limit} is the limit`,
  }),
  tooManyKeys: (keys: number, limit: number) => ({
    code: "too_many_keys",
    text: `the store would have ${keys} keys, and ${limit} is the limit`,
  }),
  tooManyChanges: (limit: number) => ({
    code: "too_large",
    text: `the update changes more than ${limit} bytes of keys and values: split it`,
  }),
  leaseTooLarge: (id: string, limit: number) => ({
    code: "too_large",
    text: `the keys of lease ${id} would take more than ${limit} bytes: use several leases`,
  }),
  step: (index: number, [failure, reason]: FailedStep) => ({
    code: "step",
    text: `steps[${index}] failed (${failure}): ${reason}`,
  }),
  binaryValue: (expected: string | null) => ({
    code: "mismatch",
    text: `the value is binary, not ${quote(expected)}`,
  }),
  otherValue: (value: string | null, expected: string | null) => ({
    code: "mismatch",
    text: `the value is ${quote(value)}, not ${quote(expected)}`,
  }),
  otherInstance: (actual: number | null, expected: number) => ({
    code: "mismatch",
    text: `${actual === null ? "there is no value" : `instance ${actual} decided the value`}, not instance ${expected}`,
  }),
  sessionsFull: () => ({ code: "sessions_full", text: TOO_MANY_CLIENTS }),
  resultsFull: () => ({
    code: "results_full",
    text: "too many long results are kept for retries: try again in a minute, and reuse clients",
  }),
  duplicate: () => ({ code: "unavailable", text: "its session did not take it: open a new one, and try again" }),
  outOfOrder: () => ({ code: "out_of_order", text: "an earlier write of this client has not finished: try again" }),
  deletesCommand: (names: readonly string[]) => ({
    code: "argument",
    text: `this machine deletes nothing: ${usageHint("command", names)}`,
  }),
  conditionalCommand: () => ({
    code: "argument",
    text: "commands of this machine have neither a key nor a condition: check the condition in the command",
  }),
  keyReused: () => ({
    code: "key_reused",
    text: "the idempotency key was used for another command or argument: use a new key for each call",
  }),
  keyAnswered: (version: number) => ({
    code: "key_answered",
    text: `the idempotency key has been answered for version ${version}, in which the command differs: ` +
      "repeat the call with that version, or read its effect",
  }),
  outdatedCall: (version: number, changedIn: number) => ({
    code: "outdated_call",
    text:
      `the call is for version ${version} of the state machine, and version ${changedIn} has no conversion for it: ` +
      "update the caller, use the name that the call had then, or add a conversion to calls",
  }),
  unboundCall: (name: string, changedIn: number) => ({
    code: "argument",
    text:
      `version ${changedIn} of the state machine has changed ${quote(name)}, so state the version N for which the ` +
      `call was written (${changedIn - 1} for the shape before that change): ` +
      "use client.connect, the header Machine-Version: N, --machine-version N, or a suffix, as in [NAME,ARGUMENT]@N",
  }),
  noIdempotency: () => ({
    code: "machine_failed",
    text: "the state machine takes no idempotency keys: deploy it with collections and idempotencyTtlMs",
  }),
  callTooLarge: (limit: number) => ({
    code: "too_large",
    text: `the call touches more than ${limit} bytes of items: limit its scans, or split it`,
  }),
  overlong: (call: string, limitMs: number) => ({
    code: "overlong",
    text: `${call} was stopped after ${limitMs} ms: ${OVERLONG_ADVICE}`,
  }),
  fatal: () => ({
    code: "fatal",
    text: "a node has crashed twice while it ran: check it for unbounded use of memory",
  }),
  machineKey: (key: string) => ({
    code: "machine_key",
    text: `the key ${quote(key)} belongs to the state machine: change it with a command`,
  }),
  machinePrefix: (own: string) => ({
    code: "machine_key",
    text: `the prefix includes the state machine's keys in ${own}: delete narrower prefixes`,
  }),
  electionKey: (key: string) => ({
    code: "election_key",
    text: `the key ${quote(key)} belongs to paxos elect or acquire: use another key, or delete it to evict its holder`,
  }),
  electionLease: () => ({
    code: "election_key",
    text: "the lease tells the contenders of an election how long to wait: to evict the holder, delete its key instead",
  }),
  restoring: () => ({
    code: "restoring",
    text: "a restore of the state machine is unfinished: wait for it, or run paxos restore again",
  }),
  closedRange: (prefix: string) => ({
    code: "unavailable",
    text: `a restore or import of ${describePrefix(prefix)} is running or was interrupted: ${CLOSED_RANGE_ADVICE}`,
  }),
  restoreReplaced: () => ({
    code: "invalid",
    text: "another restore or paxos kv reopen has taken over its keys meanwhile",
  }),
  tooManyRestores: (limit: number) => ({
    code: "unavailable",
    text: `${limit} restores or imports are unfinished, which is the limit: wait for them, or repeat them`,
  }),
  outdatedRestore: () => ({
    code: "machine",
    text: "migrations have changed the state machine's version: restore it with the paxos of the nodes",
  }),
  unavailable: (text: string) => ({ code: "unavailable", text }),
  untimelyRepair: ({ text, next }: Readonly<{ text: string; next: string }>) => ({
    code: "invalid",
    text: `${text}: ${next}. Read the item again afterwards, because its shape may have changed`,
  }),
  reservedKey: (key: string) => ({ code: "machine", text: `no value can be called ${quote(key)}` }),
  noReason: () => ({ code: "machine", text: "the state machine has refused it" }),
  machineFailed: (error: string) => ({ code: "machine_failed", text: `the state machine has failed with a ${error}` }),
} satisfies Record<string, (...details: never[]) => Refusal>;

/** The details of `REFUSALS.step`. */
export const STEP_FAILURES = {
  missing: (key: string) => ["missing", `the key ${quote(key)} does not exist`],
  exists: (key: string) => mismatch(key, "exists"),
  otherRevision: (key: string, has: number, wanted: number) => mismatch(key, `has revision ${has}, not ${wanted}`),
  otherValue: (key: string) => mismatch(key, "has another value"),
  otherLease: (key: string, id: string) => mismatch(key, `is not attached to lease ${id}`),
  held: (key: string, id: string) => ["locked", `lease ${id} holds the key ${quote(key)}`],
  elected: (key: string) => ["locked", `an election holds the key ${quote(key)}`],
  delayed: (key: string) => ["locked", `the key ${quote(key)} is in its lock delay`],
  noLease: (id: string) => ["no_lease", `lease ${id} has ended or never existed`],
  leaseExists: (id: string) => ["lease_exists", `the lease ID ${id} is in use`],
} satisfies Record<string, (...details: never[]) => FailedStep>;

export function usageHint(kind: string, names: readonly string[]): string {
  return names.length === 0
    ? `it has no ${kind}`
    : `use ["NAME", ARGUMENT] with one of these names: ${names.join(", ")}`;
}

function mismatch(key: string, reason: string): FailedStep {
  return ["mismatch", `the key ${quote(key)} ${reason}`];
}

/** Maximum characters of a value quoted in a refusal, which must fit in a datagram. */
const MAX_QUOTED = 60;

export function quote(value: string | null): string {
  if (value === null) return "none";
  return value.length > MAX_QUOTED ? `${JSON.stringify(value.slice(0, MAX_QUOTED))}...` : JSON.stringify(value);
}
