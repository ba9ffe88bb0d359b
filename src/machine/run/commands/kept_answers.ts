// Keeps the answer of a command under its idempotency key. The proposer adds the rows to the command's own writes, so a
// replica or a backup has both or neither. An answer stays valid until maintenance has deleted it.
import { endOfDue, paddedTime, TIME_DIGITS } from "../../timers/timer_rows.ts";
import type { MaintenanceCall, Output, Write } from "../../../store/operations.ts";
import { tryParse } from "../../../common/json.ts";
import { MAX_KEYS } from "../../../store/limits.ts";
import { kindOfCode, REFUSALS } from "../../../store/refusals.ts";
import { valueBytes } from "../../../store/sizes.ts";
import type { Item, Keys, Program } from "../../program.ts";
import { MACHINE_PREFIX } from "../../machine_keys.ts";
import { type Rows, Workspace } from "../workspace.ts";
import { fingerprintOf } from "./call_fingerprint.ts";
import { maintenanceCall } from "../maintenance_updates.ts";
import type { Call } from "../call.ts";

export const IDEMPOTENCY_PREFIX = `${MACHINE_PREFIX}.idempotency/`;
/** The row `TOKEN/KEY` holds a hash of the call, its answer, and the machine version for which the answer is meant. */
const ANSWERS = `${IDEMPOTENCY_PREFIX}a/`;
/** The row `TIME/TOKEN/KEY` says when an answer expires, and holds the size that was charged for it. */
const EXPIRIES = `${IDEMPOTENCY_PREFIX}e/`;
/** This row holds the sum of all charged sizes. With the suffix `/TOKEN`, it holds the sum for one token. */
const USAGE = `${IDEMPOTENCY_PREFIX}bytes`;

/** Expiry times are rounded up to a multiple of this, so that answers are deleted in batches. */
const EXPIRY_STEP_MS = 1000;
const MAX_EXPIRED = 500;
/** About what the store counts for two rows besides their text. */
const OVERHEAD_BYTES = 30;

function idOf({ token = "", idempotencyKey }: Call): string {
  return `${token}/${idempotencyKey}`;
}

function usageKeysOf(id: string): string[] {
  return [USAGE, `${USAGE}/${id.split("/")[0]}`];
}

function charge(keys: Keys, id: string, bytes: number): void {
  for (const key of usageKeysOf(id)) {
    const sum = Number(keys.get(key)) + bytes;
    keys.set(key, sum > 0 ? String(sum) : null);
  }
}

/** The answers as the proposer of one entry sees them. */
export class KeptAnswers {
  constructor(
    private readonly rows: Rows,
    private readonly quota: number,
    private readonly ttlMs: () => number,
    private readonly program: Pick<Program, "model" | "calls">,
  ) {}

  /** Returns the kept answer or a refusal if the idempotency key keeps the command from running; otherwise `null`. */
  screen(given: Call): Output | null {
    const id = idOf(given);
    const kept = this.rows.get(ANSWERS + id);
    if (kept !== undefined) {
      const { call, result, refusal, data, version } = Object(tryParse(kept[1]));
      if (Number.isInteger(version) && !this.#meansTheSameIn(version, given)) {
        return { writes: [], failure: REFUSALS.keyAnswered(version) };
      }
      if (call !== fingerprintOf(given)) return { writes: [], failure: REFUSALS.keyReused() };
      // The types are checked because a restore can write any value, and peers drop an entry whose output is malformed.
      if (typeof refusal !== "string") return { writes: [], ...(typeof result === "string" && { result }) };
      return { writes: [], failure: { code: "machine", text: refusal, ...(typeof data === "string" && { data }) } };
    }
    // Answers may fill half the quota, and a token may use only as much as is still free of that half. A single token
    // thus gets a quarter of the quota, which leaves space for other tokens.
    const [total = 0, own = 0] = usageKeysOf(id).map((key) => Number(this.rows.get(key)?.[1] ?? 0));
    return own >= this.quota / 2 - total ? { writes: [], failure: REFUSALS.answersFull(own, given.token) } : null;
  }

  /** Returns whether the command and its answer have the same shape in another version. */
  #meansTheSameIn(other: number, call: Call): boolean {
    const { binding, name } = call;
    if (binding === null || (binding.since <= other && other <= binding.version)) return true;
    if (!call.isSingle) return false;
    const since = this.program.calls.unchangedSince("commands", name, Math.max(other, binding.version));
    return since <= Math.min(other, binding.version);
  }

  /** Returns the writes that keep a result or a deliberate refusal. After any other failure, a repeat runs again. */
  writesFor(given: Call, { result, failure }: Output, now: number): Write[] {
    const { text: refusal, code, data } = failure ?? {};
    if (refusal !== undefined && kindOfCode(code) !== "refusal") return [];
    const id = idOf(given);
    const { model } = this.program;
    const version = model && Math.min(given.binding?.version ?? Infinity, model.version);
    const answer = JSON.stringify({ call: fingerprintOf(given), result, refusal, data, version });
    const expiresAt = Math.ceil((now + this.ttlMs()) / EXPIRY_STEP_MS) * EXPIRY_STEP_MS;
    const expiryKey = `${EXPIRIES}${paddedTime(expiresAt)}/${id}`;
    // An answer takes two keys. Charging at least their share of the quota makes the limit on bytes limit the keys too.
    const minBytes = Math.ceil(2 * this.quota / MAX_KEYS);
    const bytes = Math.max(valueBytes([ANSWERS + id, answer, expiryKey]) + OVERHEAD_BYTES, minBytes);
    const keys = new Workspace(this.rows, true);
    keys.set(ANSWERS + id, answer);
    keys.set(expiryKey, String(bytes));
    charge(keys, id, bytes);
    return keys.writes;
  }
}

function expiredAnswers(keys: Keys, now: number, limit: number): readonly Item[] {
  return keys.scan(EXPIRIES, endOfDue(EXPIRIES, now), limit);
}

export function expireAnswers(keys: Keys, _argument: unknown, now: number): void {
  for (const [key, bytes] of expiredAnswers(keys, now, MAX_EXPIRED)) {
    const id = key.slice(EXPIRIES.length + TIME_DIGITS + 1);
    keys.set(key, null);
    keys.set(ANSWERS + id, null);
    charge(keys, id, -Number(bytes));
  }
}

/** Returns the call that deletes expired answers; `null` if there are none. */
export function expiryCall(rows: Rows, now: number): MaintenanceCall | null {
  const isDue = expiredAnswers(new Workspace(rows, false), now, 1).length > 0;
  return isDue ? maintenanceCall(".idempotency.expire", null) : null;
}
