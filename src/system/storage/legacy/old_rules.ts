// Tells whether today's code gives a stored vote the effect that it had under the protocol version of its file.
import { PROTOCOL_VERSION } from "../../../store/protocol_version.ts";
import { jsonBytes, MAX_KEYS } from "../../../store/limits.ts";
import { MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import type { Contents } from "../../../store/rows/contents.ts";
import { type StoredEntry, type StoredSnapshot, VERSION_OF_0_9, versionOf, whyCodeIsNeeded } from "./stored_state.ts";

/** The first protocol version with transactions, leases, and revisions within an instance. */
export const TRANSACTIONS = 3;
/** The first one that gave a quota to every store but that of a subclass of `Values`. */
const QUOTAS = 4;
/** The first one that kept failed timers, and applied outputs whatever the version in the machine's header. */
const BUILT_INS = 6;

/** The limits of version 1. */
const FIRST_LIMITS = { stateBytes: 30_000, sessions: 512, sessionBytes: 20_000 };
/** The limits of later versions without a quota. Long results could fill only three quarters of 150 kB of leases. */
const SMALL_LIMITS = { stateBytes: 300_000, leaseBytes: 112_500 };
/** A migration could fill only this share of a store. */
const MIGRATION_SHARE = 0.95;
/** An upper bound on what one write counts towards a limit beyond its JSON in the entry. */
const WRITE_OVERHEAD_BYTES = 200;
/** An upper bound on the text of a failed condition, which quotes excerpts of two values. */
const MAX_REFUSAL_BYTES = 1500;

/** Returns why the effect of a vote on these rows is unknown; `null` if today's code gives the same. */
export function whyEffectIsUnknown(snapshot: StoredSnapshot, contents: Contents, vote: StoredEntry): string | null {
  const { runs, quota, customValues } = snapshot;
  const { updates = [] } = vote;
  const version = versionOf(snapshot);
  const reason = whyCodeIsNeeded(snapshot, vote);
  if (reason !== null || version === PROTOCOL_VERSION) return reason;
  if (runs === undefined) {
    if (vote.now !== undefined || vote.outputs !== undefined) return "it has commands of a state machine";
    if (customValues || (version >= QUOTAS && quota === undefined)) return "a subclass of Values may have applied it";
  }
  if (version === VERSION_OF_0_9 && quota !== undefined) return null;
  if (version < TRANSACTIONS && updates.some(({ steps }) => steps !== undefined)) {
    return "it has a transaction, and the cluster had none yet";
  }
  if (version < BUILT_INS && runs !== undefined) {
    const hasFailedTimer = updates.some(({ timer }, at) => timer && vote.outputs?.[at]?.refusal !== undefined);
    if (hasFailedTimer) return "it has a failed timer, which that release did not keep";
    const header = contents.rows.get(MACHINE_PREFIX)?.[1];
    const isOpen = header === undefined || header === JSON.stringify({ name: runs.name, version: runs.version });
    if (!isOpen) return "a restore of the state machine was under way";
  }
  return isLimitWithinReach(snapshot, contents, vote) ? "a size limit of that release may have refused it" : null;
}

function isLimitWithinReach(snapshot: StoredSnapshot, contents: Contents, vote: StoredEntry): boolean {
  const { quota, runs, sessions } = snapshot;
  const { updates = [], outputs = [] } = vote;
  if (updates.length === 0) return false;
  const lists = [updates, ...updates.map(({ steps = [] }) => steps), ...outputs.map((output) => output?.writes ?? [])];
  const writes = lists.reduce((sum, { length }) => sum + length, 0);
  const growth = jsonBytes([updates, outputs]) + WRITE_OVERHEAD_BYTES * writes;
  if (quota !== undefined) {
    const share = runs === undefined ? 1 : MIGRATION_SHARE;
    return contents.bytes + growth > share * quota || contents.rows.size + writes > share * MAX_KEYS;
  }
  // Versions 1 and 2 measured the JSON of the rows.
  const bytes = Math.max(contents.bytes, jsonBytes(contents.rows.list)) + growth;
  if (versionOf(snapshot) > 1) {
    return bytes > SMALL_LIMITS.stateBytes || contents.leases.bytes + growth > SMALL_LIMITS.leaseBytes;
  }
  // Version 1 evicted sessions after each update, which could expire the session of a later one in the same entry.
  const mayEvict = sessions.length + updates.length > FIRST_LIMITS.sessions ||
    jsonBytes(sessions) + growth + MAX_REFUSAL_BYTES * updates.length >= FIRST_LIMITS.sessionBytes;
  return bytes > FIRST_LIMITS.stateBytes || (updates.length > 1 && mayEvict);
}
