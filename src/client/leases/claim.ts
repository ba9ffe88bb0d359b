// What a holder publishes in the attributes of its key. The value cannot carry it, because users read that.
//
// A job uses the flags. A service's flags are exactly `ELECTION_FLAGS`, by which a restore recognizes its key. So it
// attaches the key to a key lease whose ID states the ttl.
import { addText, finish } from "../../store/rows/digest.ts";
import { ELECTION_FLAGS, JOB_FLAGS } from "../../store/rows/row.ts";
import type { GrantStep, KeyAttributes } from "../../store/steps.ts";
import type { GetOutcome } from "../api/outcomes.ts";
import { type HolderTtl, TTL_MS } from "./election.ts";

export interface Claim extends HolderTtl {
  /** Tells jobs apart: a number below `FINGERPRINTS`. Services have none. */
  readonly fingerprint?: number;
  /** The exit code of a job's command, once it has one. */
  readonly exitCode?: number;
}

/** A read of an election's key. `sinceMs` is when this write was first read, on the clock of `performance.now()`. */
export type ClaimRead = GetOutcome & {
  readonly claim?: Claim | undefined;
  readonly sinceMs?: number;
  /** Set if the value is data, which no contender may overwrite. */
  readonly isOrdinary?: boolean;
};

const FINGERPRINTS = 100_000;
const NO_EXIT_CODE = 999;
const LEASE_ID = /^(elect|acquire)-ttl-(\d{1,8})ms-/;
/** The value of a job's key: state, age, host, due time and token. */
export const JOB_RECORD = /^(running|done|over|failed) (\d+) (.*) (\d{4}-\d\d-\d\dT[\d:.]+Z) ([0-9a-f]{8})$/s;
/** A key lease outlasts the ttl by this much. Without an expiry, those of abandoned locks would fill the table. */
const LEASE_MARGIN_MS = 3_600_000;

/**
 * Hashes what identifies a job, usually its command line. That may hold secrets, so few digits are kept. The token of
 * the run is the salt, so two jobs that collide in one run are told apart in the next.
 */
export function fingerprintOf(identity: string, token: string): number {
  return (finish(addText(1, `${token} ${identity}`)) >>> 0) % FINGERPRINTS;
}

export function flagsFor(claim: Claim | undefined): string {
  if (claim?.fingerprint === undefined) return ELECTION_FLAGS;
  const { ttlMs, fingerprint, exitCode = NO_EXIT_CODE } = claim;
  const digits = (number: number, count: number): string => String(number).padStart(count, "0");
  return `71${digits(Math.ceil(ttlMs / 1000), 5)}${digits(fingerprint, 5)}${digits(exitCode, 3)}`;
}

/** Returns the grant of the key lease that a claim needs; `null` if the flags say it all. */
export function grantFor(claim: Claim | undefined): GrantStep | null {
  if (claim === undefined || claim.fingerprint !== undefined || claim.ttlMs === TTL_MS.usual) return null;
  const ttlMs = Math.ceil(claim.ttlMs);
  const lease = `${claim.isLibrary ? "acquire" : "elect"}-ttl-${ttlMs}ms-${crypto.randomUUID().slice(-12)}`;
  const name = "TTL of a lock";
  // Its end must not delete the key, which would let a contender start at once.
  return { op: "grant", lease, name, ttlMs: ttlMs + LEASE_MARGIN_MS, behavior: "release", endsWhenEmpty: true };
}

/** Returns the key lease or Consul session that holds a key. One that only states an election's ttl does not count. */
export function keyLeaseOf({ lease }: KeyAttributes): string | undefined {
  return LEASE_ID.test(lease ?? "") ? undefined : lease;
}

/** Describes what a key holds if this kind of contender must not take it; otherwise returns `null`. */
export function foreignContent(found: ClaimRead, kind: "job" | "service"): string | null {
  if (found.outcome !== "value") return null;
  if (found.isOrdinary) return "an ordinary value";
  // Without a claim, the key is free. A key lease or Consul session releases it by itself, so contenders wait for that.
  if (found.claim === undefined || found.claim.keyLease !== undefined) return null;
  if (!JOB_RECORD.test(found.value!)) {
    return kind === "job" ? "a service or a lock, which was started without --once" : null;
  }
  return kind === "service" ? "the record of a job, which was started with --once" : null;
}

/** Returns a key's claim; `undefined` for ordinary data. */
export function claimOf(value: string, { flags = "", lease = "" }: KeyAttributes): Claim | undefined {
  const [, seconds, fingerprint, exitCode] = JOB_FLAGS.exec(flags)?.map(Number) ?? [];
  if (seconds !== undefined) {
    return {
      ttlMs: seconds * 1000,
      fingerprint: fingerprint!,
      ...(exitCode !== NO_EXIT_CODE && { exitCode: exitCode! }),
    };
  }
  if (JOB_RECORD.exec(value)?.[1] === "running") return { ttlMs: TTL_MS.job, isAssumed: true };
  if (flags !== ELECTION_FLAGS) return undefined;
  const [, owner, ttlMs] = LEASE_ID.exec(lease) ?? [];
  if (ttlMs === undefined) return { ttlMs: TTL_MS.usual, isAssumed: true };
  return { ttlMs: Number(ttlMs), ...(owner === "acquire" && { isLibrary: true }) };
}
