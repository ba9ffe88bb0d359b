// Explains the timers in a status that have failed or cannot run.
import type { ShortageCode } from "../protocol/diagnostic.ts";
import type { TimerReport } from "../protocol/responses.ts";

const WAITS: Readonly<Record<string, readonly [reason: string, next: string]>> = {
  missing: [
    "the state machine has no such command",
    `deploy it again, cancel them with .timers.cancel, or redirect them: paxos propose '[".timers.retry",{"name":"OLD","as":"NEW"}]'`,
  ],
  no_room: ["the store has no room for their writes", "delete keys, or raise the quota"],
  unavailable: [
    "they need an index or an item that a migration has yet to complete, or have exceeded the time limit once",
    "wait for the migration, or for their second try",
  ],
  suspended: ["that command is suspended", "fix the command; the log says what it has done"],
  protocol: ["recurring commands need protocol version 6", "upgrade all nodes"],
};

interface TimerFinding {
  readonly code: ShortageCode;
  readonly level: "warning" | "notice";
  readonly text: string;
  readonly next: string;
}

/** Failures are only a notice, because a machine may let its timers fail on purpose. */
export function timerFindings({ failed, dropped, names, waiting, held }: TimerReport): TimerFinding[] {
  const findings = waiting.map(({ name, reason }): TimerFinding => {
    if (reason === "no_worker") {
      const text = `the action ${name} has waited for a worker for over a minute`;
      const next = "start a worker with the data's version, or raise its concurrency";
      return { code: "waiting_actions", level: "warning", text, next };
    }
    const [why, next] = WAITS[reason] ?? ["they cannot run", "see the log"];
    const text = `timers of the command ${name} wait, because ${why}`;
    return reason === "missing"
      ? { code: "missing_command", level: "warning", text, next }
      : { code: "waiting_timers", level: "notice", text, next };
  });
  if (held) {
    const text = `${held} ${held === 1 ? "action is" : "actions are"} held since a restore`;
    findings.push({ code: "held_actions", level: "warning", text, next: adviceOn("held") });
  }
  const total = failed + dropped;
  if (total === 0) return findings;
  const text = `${total} ${total === 1 ? "timer has" : "timers have"} failed` +
    (failed > 0 ? `, including calls of ${names.join(", ")}` : "") +
    (dropped > 0 ? ` (${dropped} dropped to save room)` : "");
  return [...findings, { code: "failed_timers", level: "notice", text, next: adviceOn("failed") }];
}

function adviceOn(state: "failed" | "held"): string {
  return `list them with \`paxos get --key '[".timers",{"state":"${state}"}]'\`, ` +
    "then propose .timers.retry or .timers.cancel with the same argument";
}
