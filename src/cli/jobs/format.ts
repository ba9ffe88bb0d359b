// Describes jobs and services, for people and as JSON.
import { formatTime } from "../../jobs/record.ts";
import { keyField } from "../shared/listing.ts";
import type { Elected } from "./survey.ts";

/** Longer cells do not widen their column. */
const MAX_WIDTH = 40;
/** The exit code after `elect --timeout`, and that of timeout(1). */
const TIMED_OUT = 124;

const STATES: Readonly<Record<Elected["state"], string>> = {
  idle: "idle",
  running: "running",
  claimed: "claimed, may be dead",
  silent: "silent, may be dead",
};

export function electedToJson(elected: Elected): Record<string, string | number | null> {
  const { item: { key, value }, record, claim, state } = elected;
  return {
    key,
    kind: record === null ? "service" : "job",
    holder: record?.name ?? value,
    state,
    ttl_ms: state === "idle" || claim === undefined || claim.isAssumed ? null : claim.ttlMs,
    run: record?.run ? formatTime(record.run.dueMs) : null,
    result: resultOf(elected),
    exit_code: claim?.exitCode ?? null,
  };
}

export function tableOf(all: readonly Elected[], isTerminal: boolean): string {
  const rows = [
    ["KEY", "KIND", "HOLDER", "STATE", "LAST RUN", "RESULT"],
    ...all.map((elected) => {
      const { item: { key, value }, record, state } = elected;
      return [
        key === "" ? "(no --key)" : keyField(key, isTerminal),
        record === null ? "service" : "job",
        keyField(record?.name ?? value, isTerminal),
        STATES[state],
        record?.run ? formatTime(record.run.dueMs) : "-",
        resultText(elected),
      ];
    }),
  ];
  const widths = rows[0]!.map((_, column) =>
    Math.min(rows.reduce((width, row) => Math.max(width, row[column]!.length), 0), MAX_WIDTH)
  );
  return rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column]!)).join("  ").trimEnd()).join("\n");
}

/** With --no-retry, the record of a failed run says `over` too, so only an exit code proves success. */
function resultOf({ record, claim }: Elected): "succeeded" | "failed" | "finished" | null {
  if (record === null || record.state === "running") return null;
  if (claim?.exitCode !== undefined) return claim.exitCode === 0 ? "succeeded" : "failed";
  return record.state === "failed" ? "failed" : "finished";
}

function resultText(elected: Elected): string {
  const [result, exitCode] = [resultOf(elected), elected.claim?.exitCode];
  if (result === null) return elected.record === null ? "-" : "none yet";
  if (exitCode === undefined) return `${result}, exit code unknown`;
  return exitCode === 0
    ? result
    : `${result} with exit code ${exitCode}${exitCode === TIMED_OUT ? " (timed out)" : ""}`;
}
