// Reports the timers that have failed or cannot run. Callers without rights on keys may read a status, so it has the
// names of commands, but neither arguments nor errors.
import type { ShortageCode } from "../protocol/diagnostic.ts";
import type { TimerReport } from "../protocol/responses.ts";
import { droppedIn } from "../state/keyed/failed_timers.ts";
import { timerOf } from "../state/keyed/timer_calls.ts";
import { DROPPED_KEY, FAILED_PREFIX } from "../state/keyed/timer_rows.ts";
import type { ChainState } from "../state/chain_state.ts";

/** How many failed timers are read for the names of their commands. */
const SAMPLED_ROWS = 20;
/** A status must fit in a datagram. */
const MAX_NAMES = 5;
const MAX_NAME_LENGTH = 100;

const WAITS: Readonly<Record<string, readonly [reason: string, next: string]>> = {
  missing: [
    "the state machine has no such command",
    `deploy it again, or redirect them: paxos propose '[".timers.retry",{"name":"OLD","as":"NEW"}]'`,
  ],
  no_room: ["the store has no room for their writes", "delete keys, or raise the quota"],
  unavailable: [
    "they need an index or an item that a migration has yet to complete, or have exceeded the time limit once",
    "wait for the migration, or for their second try",
  ],
  suspended: ["that command is suspended", "fix the command; the log says what it has done"],
  protocol: ["recurring commands need protocol version 6", "upgrade all nodes"],
};

const shortened = (name: unknown): string =>
  typeof name === "string" ? name.slice(0, MAX_NAME_LENGTH).toWellFormed() : "(invalid)";

/** Returns `null` without a keyed machine. `waiting` has the reason for each command whose due timers cannot run. */
export function timerReport(state: ChainState, waiting: ReadonlyMap<string, string>): TimerReport | null {
  const { store, rules, now, runner: { program } } = state;
  if (program === null || store === null) return null;
  const oldest = Iterator.from(store.rows.withPrefix(FAILED_PREFIX)).take(SAMPLED_ROWS);
  const unscheduled = rules.hasBuiltIns ? [] : program.recurring ?? [];
  return {
    failed: store.contents.failedTimers.count,
    dropped: droppedIn(store.rows.get(DROPPED_KEY)?.[1]),
    names: [...new Set(oldest.map((row) => shortened(timerOf(row, now).call[0])))].slice(0, MAX_NAMES),
    waiting: [...waiting, ...unscheduled.map(([name]) => [name, "protocol"] as const)]
      .slice(0, MAX_NAMES).map(([name, reason]) => ({ name: shortened(name), reason })),
  };
}

interface TimerFinding {
  readonly code: ShortageCode;
  readonly level: "warning" | "notice";
  readonly text: string;
  readonly next: string;
}

/** Failures are only a notice, because a machine may let its timers fail on purpose. */
export function timerFindings({ failed, dropped, names, waiting }: TimerReport): TimerFinding[] {
  const findings = waiting.map(({ name, reason }): TimerFinding => {
    const [why, next] = WAITS[reason] ?? ["they cannot run", "see the log"];
    const text = `timers of the command ${name} wait, because ${why}`;
    return reason === "missing"
      ? { code: "missing_command", level: "warning", text, next }
      : { code: "waiting_timers", level: "notice", text, next };
  });
  const total = failed + dropped;
  if (total === 0) return findings;
  const text = `${total} ${total === 1 ? "timer has" : "timers have"} failed` +
    (failed > 0 ? `, including calls of ${names.join(", ")}` : "") +
    (dropped > 0 ? ` (${dropped} dropped to save room)` : "");
  const next = `list them with \`paxos get --key '[".timers",{"state":"failed"}]'\`, ` +
    "then propose .timers.retry or .timers.cancel with the same argument";
  return [...findings, { code: "failed_timers", level: "notice", text, next }];
}
