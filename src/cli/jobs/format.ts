// The table of jobs and services.
import { type Elected, electedToJson } from "../../jobs/elected.ts";
import { resultText, STATES } from "../../jobs/summary.ts";
import { keyField } from "../shared/listing.ts";

/** Longer cells do not widen their column. */
const MAX_WIDTH = 40;

export function tableOf(all: readonly Elected[], isTerminal: boolean): string {
  const rows = [
    ["KEY", "KIND", "HOLDER", "STATE", "LAST RUN", "RESULT"],
    ...all.map(electedToJson).map((job) => [
      job.key === "" ? "(no --key)" : keyField(job.key, isTerminal),
      job.kind,
      keyField(job.holder, isTerminal),
      STATES[job.state],
      job.run ?? "-",
      resultText(job),
    ]),
  ];
  const widths = rows[0]!.map((_, column) =>
    Math.min(rows.reduce((width, row) => Math.max(width, row[column]!.length), 0), MAX_WIDTH)
  );
  return rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column]!)).join("  ").trimEnd()).join("\n");
}
