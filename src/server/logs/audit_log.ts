// Prints the records of `--http-audit`.
import type { Audit, AuditedStep, AuditRecord } from "../http/access/audit.ts";
import { logLine } from "../http/event_json.ts";
import type { SystemTimers } from "../../system/platform/timers.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { LogBudget } from "./log_budget.ts";

interface AuditLog {
  readonly add: Audit;
  /** Reports what was left out, and stops the timer. */
  readonly close: () => void;
}

/** Anybody can send a wrong token, so only the refusals of unnamed callers are rate-limited. */
export function auditLog(name: string, isJson: boolean, print: (line: string) => void, timers: SystemTimers): AuditLog {
  const reportOmitted = (count: number): void => {
    const text = `audit: ${count} more requests without a named token were refused`;
    print(isJson ? logLine(name, "notice", { text }) : text);
  };
  const budget = new LogBudget(reportOmitted, true, timers);
  const add: Audit = (record) => {
    const isLimited = record.token === null && (record.outcome === "unauthorized" || record.outcome === "forbidden");
    if (isLimited && !budget.allows()) return;
    const line = isJson ? logLine(name, "audit", { ...record }) : escapeForTerminal(describe(record));
    if (isLimited) budget.spend(line.length);
    print(line);
  };
  return { add, close: () => budget.flush() };
}

function describe({ token, from, outcome, revision, path, steps, update }: AuditRecord): string {
  const who = token === null ? "unnamed client" : `token ${token}`;
  const what = steps.length === 0 ? JSON.stringify(path) : steps.map(describeStep).join(", ");
  const result = [outcome.replace("_", " "), revision && `revision ${revision}`, update && `update ${update}`];
  return `audit: ${who} at ${from}: ${what}: ${result.filter(Boolean).join(", ")}`;
}

function describeStep({ op, key, prefix, lease }: AuditedStep): string {
  return [op, prefix && "prefix", JSON.stringify(key), lease && `lease ${lease}`].filter(Boolean).join(" ");
}
