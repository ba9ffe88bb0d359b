// Generates the manual's table of findings: `deno task generate findings`.
import { FINDINGS_PAGE } from "../../src/cli/doctor/doctor.ts";
import { type Check, FINDINGS, NOT_READY, PROBLEM, type Row, UNHEALTHY, WARNING } from "./findings_catalog.ts";

const INTRODUCTION = `# Findings

This page explains the codes in \`paxos doctor\`, \`/status\` and the metric \`paxos_findings\`. **\`paxos doctor\` prints what
to do about each finding.** If a finding in JSON has no \`code\`, look up its \`kind\`.

The findings are grouped by the checks that they fail:

- \`/readyz\` and \`/healthz\` [answer 503](http.md#monitoring) on a node that reports the finding about itself or the whole
  cluster.
- \`doctor\` and \`status\` exit with code 1. Only \`doctor\` inspects **local** nodes, those on its own host.
- The names that begin with \`Paxos\` are the [alerts](../guides/operations.md#monitor).

A node reports \`out_of_*\`, \`token_*\` and \`write_refused\` for up to a minute after it has last refused a request.
`;

const SECTIONS: Readonly<Record<string, readonly Check[]>> = {
  "A node is down, cut off or in disagreement": ["doctor", "status"],
  "A node is not ready": NOT_READY,
  "A node is unhealthy": UNHEALTHY,
  "Problems that the probes miss": PROBLEM,
  "Shortages and other warnings": WARNING,
  "Notices": [],
};

const CODES = Map.groupBy(Object.entries(FINDINGS), ([, row]) => row);

function listed(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(", ") || "none";
}

function cellsOf(row: Row): string[] {
  return [listed(CODES.get(row)!.map(([code]) => code)), row.meaning];
}

function table(head: string[], rows: string[][]): string {
  const lines = [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |\n`);
  return `<!-- deno-fmt-ignore -->\n${lines.join("")}`;
}

export function findingsPage(): string {
  const head = ["Code", "Meaning"];
  const titleOf = ({ fails }: Row) => Object.keys(SECTIONS).find((title) => listed(SECTIONS[title]!) === listed(fails));
  const rows = Map.groupBy(CODES.keys(), titleOf);
  const sections = Object.entries(SECTIONS).map(([title, fails]) =>
    `## ${title}\n\nFailing checks: ${listed(fails)}.\n\n${table(head, rows.get(title)!.map(cellsOf))}`
  );
  const others = rows.get(undefined)!.map((row) => [...cellsOf(row), listed(row.fails)]);
  return [INTRODUCTION, ...sections, `## No quorum, and other findings\n\n${table([...head, "Fails"], others)}`].join(
    "\n",
  );
}

if (import.meta.main) Deno.writeTextFileSync(FINDINGS_PAGE, findingsPage());
