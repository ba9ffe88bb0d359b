// Explains the timers in a status that have failed or cannot run.
import type { ShortageCode } from "../../protocol/diagnostic.ts";
import type { TimerReport } from "../../protocol/responses.ts";

const WAITS: Readonly<Record<string, readonly [reason: string, next: string]>> = {
  missing: [
    "the state machine has no such command",
    "deploy it again, or run `paxos machine cancel OLD --state all` or `paxos machine retry OLD --as NEW`",
  ],
  no_room: ["the store has no room for their writes", "delete keys, or raise the quota"],
  unavailable: [
    "they need an index or an item that a migration has yet to complete, or have exceeded the time limit once",
    "wait for the migration, or for their second try",
  ],
  suspended: ["that command is suspended", "fix the command; the log says what it has done"],
};

interface TimerFinding {
  readonly code: ShortageCode;
  readonly level: "warning" | "notice";
  readonly text: string;
  readonly next: string;
}

/** Failures are only a notice, because a machine may let its timers fail on purpose. */
export function timerFindings(report: TimerReport): TimerFinding[] {
  const { failed, failedActions = 0, actionNames = 0, dropped, names, waiting, held } = report;
  const findings = waiting.map(({ name, reason }): TimerFinding => {
    if (reason === "no_worker") {
      const text = `the action ${name} has waited for a worker for over a minute`;
      const next =
        "start a worker with the data's version, or raise its concurrency; `paxos machine` shows the backlog";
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
    const next = "list them with `paxos machine actions --state held`, and then retry or cancel them";
    findings.push({ code: "held_actions", level: "warning", text, next });
  }
  const timers = failed - failedActions + dropped;
  const commands = names.slice(actionNames);
  const failures = Object.entries({
    actions: failedActions > 0 &&
      `${failedActions} ${failedActions === 1 ? "action has" : "actions have"} failed (${
        names.slice(0, actionNames).join(", ")
      }${actionNames > names.length ? ", ..." : ""})`,
    timers: timers > 0 && `${timers} ${timers === 1 ? "timer has" : "timers have"} failed` +
        (commands.length > 0 ? `, including calls of ${commands.join(", ")}` : "") +
        (dropped > 0 ? ` (${dropped} dropped to save room)` : ""),
  }).filter(([, text]) => text);
  if (failures.length === 0) return findings;
  const text = failures.map(([, text]) => text).join(", and ");
  const lists = failures.map(([kind]) => `\`paxos machine ${kind} --state failed\``).join(" and ");
  const next = `see why with ${lists}, and then retry or cancel them`;
  return [...findings, { code: "failed_timers", level: "notice", text, next }];
}
