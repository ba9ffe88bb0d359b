import type { GetOutcome, ProposeOutcome } from "../../client/client.ts";
import type { Condition, Lease } from "../../client/leases/election.ts";

/** The exit codes of `paxos elect`, as `timeout` has them. Otherwise it ends with that of the command. */
export const ELECT_EXIT = {
  /** The command could not start in time. */
  notStarted: 124,
  /** A process that a signal has ended returns this plus the number of the signal. */
  signal: 128,
} as const;

/** What `paxos elect` does next. */
export type Step =
  /** Wait until this time, or until something happens. */
  | { readonly kind: "wait"; readonly untilMs: number }
  /** Read the value, and call `looked`. */
  | { readonly kind: "look"; readonly timeoutMs: number }
  /** Write the value, or delete it, and call `written`. */
  | {
    readonly kind: "write";
    readonly value: string | null;
    readonly condition: Condition;
    readonly timeoutMs: number;
  }
  /** Start the command under this lease. When it has ended, call `ended`. */
  | { readonly kind: "start"; readonly lease: Lease; readonly run: string | null }
  /** The lease is over: end the command. */
  | { readonly kind: "stop" }
  | { readonly kind: "leave"; readonly code: number };

/**
 * One machine that wants to run a command. It decides what happens, and its caller does it. All times are in milliseconds since the start of
 * `paxos elect`, on a clock that nobody sets.
 */
export interface Contender {
  /** The lease under which the command runs, or may start. */
  readonly lease: Lease | null;
  next(nowMs: number): Step;
  looked(found: GetOutcome, nowMs: number): void;
  written(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void;
  /** The command has ended by itself or by a signal from outside with this exit code, or, with `null`, because its lease was over. */
  ended(code: number | null, nowMs: number): void;
  /** Somebody wants `paxos elect` to end, by the signal of this number. If the command runs, it gets the signal, and `ended` follows. */
  interrupted(signal: number, nowMs: number): void;
}

/** Prints a line. Trouble is always printed, and other news only if somebody wants to see them. */
export type Say = (text: string, isTrouble: boolean) => void;

/** How long a read may take if the command has to start at once, in milliseconds. */
export const MIN_LOOK_MS = 5000;
