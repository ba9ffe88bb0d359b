// Why an update was not applied. Sessions replicate only the text, so the wording must never change, and the code is
// parsed from it.
import type { StepFailure } from "./store/steps.ts";

type Cause = "condition" | "no_room" | "too_large" | "busy" | "refused";

/** `refused` needs no pattern, because it is the code of every other text, such as a state machine's own. */
type Refusal =
  & { text(...details: never[]): string }
  & ({ readonly cause: Exclude<Cause, "refused">; readonly pattern: RegExp } | { readonly cause: "refused" });

/** The result of an update refused by a full session table. It is short because sessions may cache it. */
export const NO_ROOM = "too many clients";

export type FailedStep = readonly [failure: StepFailure, reason: string];

/** Each pattern is anchored at the start, before any key or value, which could imitate another refusal. */
export const REFUSALS = {
  valuesFull: {
    cause: "no_room",
    text: (bytes: number, limit: number) => `all values together would take ${bytes} bytes, and ${limit} is the limit`,
    pattern: /^all values together would take \d+ bytes/,
  },
  leasesFull: {
    cause: "no_room",
    text: (bytes: number, limit: number) => `all leases together would take ${bytes} bytes, and ${limit} is the limit`,
    pattern: /^all leases together would take \d+ bytes/,
  },
  tooManyKeys: {
    cause: "no_room",
    text: (keys: number, limit: number) => `the store would have ${keys} keys, and ${limit} is the limit`,
    pattern: /^the store would have \d+ keys/,
  },
  tooManyChanges: {
    cause: "too_large",
    text: (limit: number) => `the update changes more than ${limit} bytes of keys and values: split it`,
    pattern: /^the update changes more than \d+ bytes/,
  },
  leaseTooLarge: {
    cause: "too_large",
    text: (id: string, limit: number) =>
      `the keys of lease ${id} would take more than ${limit} bytes: use several leases`,
    pattern: /^the keys of lease \S+ would take more than \d+ bytes/,
  },
  step: {
    cause: "condition",
    text: (index: number, [failure, reason]: FailedStep) => `steps[${index}] failed (${failure}): ${reason}`,
    pattern: /^steps\[(\d+)\] failed \((missing|mismatch|locked|no_lease|lease_exists)\): /,
  },
  binaryValue: {
    cause: "condition",
    text: (expected: string | null) => `the value is binary, not ${quote(expected)}`,
    pattern: /^the value is binary, not (".*|none)$/s,
  },
  otherValue: {
    cause: "condition",
    text: (value: string | null, expected: string | null) => `the value is ${quote(value)}, not ${quote(expected)}`,
    pattern: /^the value is .+, not (".*|none)$/s,
  },
  otherInstance: {
    cause: "condition",
    text: (actual: number | null, expected: number) =>
      `${actual === null ? "there is no value" : `instance ${actual} decided the value`}, not instance ${expected}`,
    pattern: /^(there is no value|instance \d+ decided the value), not instance \d+$/,
  },
  sessionsFull: { cause: "busy", text: () => NO_ROOM, pattern: /^too many clients$/ },
  resultsFull: {
    cause: "busy",
    text: () => "too many long results are kept for retries: try again in a minute, and reuse clients",
    pattern: /^too many long results are kept for retries/,
  },
  callTooLarge: {
    cause: "too_large",
    text: (limit: number) => `the call touches more than ${limit} bytes of items: limit its scans, or split it`,
    pattern: /^the call touches more than \d+ bytes of items/,
  },
  overlong: {
    cause: "refused",
    text: (call: string, limitMs: number) =>
      `${call} was stopped after ${limitMs} ms: check it for an endless loop, or raise the machine's timeLimitMs`,
  },
  fatal: {
    cause: "refused",
    text: () => "a node has crashed twice while it ran: check it for unbounded use of memory",
  },
  noTimers: { cause: "refused", text: () => "timers need protocol version 5: upgrade all nodes, and see paxos status" },
  machineKey: {
    cause: "refused",
    text: (key: string) => `the key ${quote(key)} belongs to the state machine: change it with a command`,
  },
  machinePrefix: {
    cause: "refused",
    text: (own: string) => `the prefix includes the state machine's keys in ${own}: delete narrower prefixes`,
  },
  restoring: {
    cause: "refused",
    text: () => "a restore of the state machine is unfinished: wait for it, or run paxos restore again",
  },
  reservedKey: { cause: "refused", text: (key: string) => `no value can be called ${quote(key)}` },
  noTransactions: { cause: "refused", text: () => "this state machine has no transactions" },
  noReason: { cause: "refused", text: () => "the state machine has refused it" },
  noResult: { cause: "refused", text: () => "the state machine has returned no result" },
  machineFailed: { cause: "refused", text: (error: string) => `the state machine has failed with a ${error}` },
  unsavable: { cause: "refused", text: (reason: string) => `the state cannot be saved: ${reason}` },
  attributesNotSaved: {
    cause: "refused",
    text: () => "save() of the subclass of Values drops a key's lease, flags or binary mark: keep each row whole",
  },
  attributesNotStored: {
    cause: "refused",
    text: (key: string) =>
      `the subclass of Values does not store the key ${quote(key)} as given, ` +
      "so it cannot have a lease, flags or a binary value",
  },
  noRevision: {
    cause: "refused",
    text: (key: string) => `the key ${quote(key)} has no revision: the subclass of Values must override decidedBy`,
  },
} as const satisfies Record<string, Refusal>;

/** The details of `REFUSALS.step`. */
export const STEP_FAILURES = {
  missing: (key: string) => ["missing", `the key ${quote(key)} does not exist`],
  exists: (key: string) => mismatch(key, "exists"),
  otherRevision: (key: string, has: number, wanted: number) => mismatch(key, `has revision ${has}, not ${wanted}`),
  otherValue: (key: string) => mismatch(key, "has another value"),
  otherLease: (key: string, id: string) => mismatch(key, `is not attached to lease ${id}`),
  held: (key: string, id: string) => ["locked", `lease ${id} holds the key ${quote(key)}`],
  delayed: (key: string) => ["locked", `the key ${quote(key)} is in its lock delay`],
  noLease: (id: string) => ["no_lease", `lease ${id} has ended or never existed`],
  leaseExists: (id: string) => ["lease_exists", `the lease ID ${id} is in use`],
} satisfies Record<string, (...details: never[]) => FailedStep>;

function mismatch(key: string, reason: string): FailedStep {
  return ["mismatch", `the key ${quote(key)} ${reason}`];
}

const KINDS = Object.entries(REFUSALS) as [keyof typeof REFUSALS, Refusal][];

/** Returns which refusal a result is; `null` if its code is `refused`. */
export function kindOfResult(result: string): keyof typeof REFUSALS | null {
  return KINDS.find(([, refusal]) => refusal.cause !== "refused" && refusal.pattern.test(result))?.[0] ?? null;
}

/** Returns the error code of an update that was not applied. */
export function causeOfResult(result: string): Cause {
  const kind = kindOfResult(result);
  return kind === null ? "refused" : REFUSALS[kind].cause;
}

/** Returns which step made a transaction fail, and why; `null` for any other result. */
export function failedStepOf(result: string): { failedStep: number; failure: StepFailure } | null {
  const match = REFUSALS.step.pattern.exec(result);
  return match && { failedStep: Number(match[1]), failure: match[2] as StepFailure };
}

/** Removes the number and code of a failed step, for a caller who has not written the steps. */
export function withoutFailedStep(result: string): string {
  return result.replace(REFUSALS.step.pattern, "");
}

/** Maximum characters of a value quoted in a refusal, which must fit in a datagram. */
const MAX_QUOTED = 60;

export function quote(value: string | null): string {
  if (value === null) return "none";
  return value.length > MAX_QUOTED ? `${JSON.stringify(value.slice(0, MAX_QUOTED))}...` : JSON.stringify(value);
}
