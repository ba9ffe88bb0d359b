// Generates the manual's table of findings: `deno task generate findings`.
import { FINDINGS_PAGE } from "../../src/cli/doctor/doctor.ts";
import { FINDINGS } from "./findings_catalog.ts";

const INTRODUCTION = `# Findings

Look up a code from \`paxos doctor\`, \`/status\` or the metric \`paxos_findings\` here. If a finding in JSON has no \`code\`,
look up its \`kind\`. The [glossary](glossary.md) defines the terms. \`deno task generate findings\` generates this page.

The column **Fails** names these checks:

- \`/readyz\` and \`/healthz\` [answer 503](http.md#monitoring) on a node that reports the finding about itself or the whole
  cluster. A finding about a peer does not fail them, unless it leaves the node without a quorum. \`/livez\` fails only if
  the node does not answer.
- \`doctor\` and \`status\` exit with code 1. Only \`doctor\` inspects **local** nodes, those on its own host. To \`status\` and
  to its peers, a node that is down for any reason is \`unreachable\`.
- The names that begin with \`Paxos\` are the [alerts](../guides/operations.md#monitor) on \`paxos_findings\`. Other metrics
  raise the alerts for a node that is down and for a cluster without a quorum.

A node reports \`out_of_*\`, \`token_*\` and \`write_refused\` for up to a minute after it has last refused a request.
`;

export function findingsPage(): string {
  const quoted = (name: string) => `\`${name}\``;
  const rows = Object.entries(FINDINGS).map(([code, { meaning, fails, next }]) =>
    `| ${quoted(code)} | ${meaning} | ${fails.map(quoted).join(", ") || "nothing"} | ${next} |`
  );
  const head = ["<!-- deno-fmt-ignore -->", "| Code | Meaning | Fails | What to do |", "| --- | --- | --- | --- |"];
  return [INTRODUCTION, ...head, ...rows, ""].join("\n");
}

if (import.meta.main) Deno.writeTextFileSync(FINDINGS_PAGE, findingsPage());
