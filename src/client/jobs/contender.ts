import type { ProposeOutcome } from "../client.ts";
import type { Claim, ClaimRead } from "../leases/claim.ts";
import type { Condition, Lease } from "../leases/election.ts";

/** Exit codes of `paxos elect` itself, following timeout(1). */
export const ELECT_EXIT = {
  /** The command could not start in time. */
  notStarted: 124,
  /** The key holds something that the command must not replace. */
  wrongKey: 125,
  /** The guard process could not be spawned. */
  spawnFailed: 126,
  /** Added to the number of the signal that killed the process. */
  signal: 128,
} as const;

/** What `paxos elect` does next. */
export type Step =
  /** Sleep until this time, a signal, or the command's exit. */
  | { readonly kind: "wait"; readonly untilMs: number }
  /** Read the key, then call `onRead`. */
  | { readonly kind: "read"; readonly timeoutMs: number }
  /** Write or delete the key, then call `onWrite`. */
  | {
    readonly kind: "write";
    readonly value: string | null;
    readonly condition: Condition;
    readonly claim?: Claim;
    readonly timeoutMs: number;
  }
  /** Start the command under this lease, and call `onExit` when it exits. */
  | { readonly kind: "start"; readonly lease: Lease; readonly run: string | null }
  /** The lease expired: stop the command. */
  | { readonly kind: "stop" }
  | { readonly kind: "exit"; readonly code: number };

export interface ContenderOptions {
  readonly ttlMs: number;
  /** Time limit for starting the command. A job gets it again for recording its result. */
  readonly waitMs: number;
  /** The command line that deletes the key, for error messages. */
  readonly deleteCommand: string;
  /** Names the configuration in use, for error messages. */
  readonly configHint: string;
  readonly log: Log;
}

/** One host's election logic, without I/O. Times are monotonic milliseconds since `paxos elect` started. */
export interface Contender {
  /** The lease under which the command runs, or may start. */
  readonly lease: Lease | null;
  next(nowMs: number): Step;
  onRead(found: ClaimRead, nowMs: number): void;
  onWrite(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void;
  /** The command exited. `code` is `null` if it was stopped because the lease expired. */
  onExit(code: number | null, nowMs: number): void;
  /** `paxos elect` received a stop signal. A running command is signalled too, and `onExit` follows. */
  onSignal(signal: number, nowMs: number): void;
}

/** Logs a line. Warnings are always printed; other lines only for services or on a terminal. */
export type Log = (text: string, isWarning: boolean) => void;

/** Minimum timeout of a request, so that `--wait 0` still gets one attempt. */
const MIN_TIMEOUT_MS = 5000;

/** Shortens the timeout of a request before the start, so that it does not outlast what is left of `--wait`. */
export function withinWait(timeoutMs: number, leftMs: number): number {
  return Math.min(timeoutMs, Math.max(leftMs, MIN_TIMEOUT_MS));
}
