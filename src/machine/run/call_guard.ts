import type { Refusal } from "../../store/refusals.ts";
import type { Call } from "./call.ts";

/** A timer is a command. The call of a migration is `to version N`. An index has one call for each item. */
export type CallKind = Exclude<Call["kind"], "timer" | "maintenance">;

/**
 * The host's record of the calls in which its process has died. It differs between nodes, so ask it only about code
 * that runs on one node: a query, or a call whose output goes into an entry.
 *
 * @internal
 */
export interface CallGuard {
  /** Announces the calls that may run now, and their time limit. This costs a write, so announce them together. */
  announce(kind: CallKind, calls: readonly string[], limitMs: number): void;
  /** Call this just before an announced call runs. */
  starts(kind: CallKind, call: string): void;
  /** Call this before the announced calls run again, so that they get their whole time limit. */
  repeats?(): void;
  /** Whether a suspect has run in this turn of the event loop. Until the next turn, no further call should start. */
  readonly isOnTrial: boolean;
  /** Whether a call was running when an earlier process ended, and has not been cleared since. */
  readonly hasSuspects?: boolean;
  /** Returns why a call must not run; `null` if it may. */
  refusalOf(kind: CallKind, call: string): Refusal | null;
  /** Returns whether a call is held back only for its name, so that as a timer it should wait. */
  isSuspended(kind: CallKind, call: string): boolean;
  /** Describes what is refused now. */
  readonly findings: readonly Readonly<{ code: "fatal_call"; text: string; next: string }>[];
}
