import type { PaxosClient } from "../client/client.ts";
import { commandLine, type Finding, findingsOf, noticesOf } from "../client/diagnosis/findings.ts";
import {
  type Answer,
  answersOf,
  askNodes,
  membersOf,
  type NodeReport,
  programOf,
} from "../client/diagnosis/reports.ts";
import { adviceOf, missingConfiguration, summaryOf } from "../client/diagnosis/summary.ts";
import { usageSummary } from "../client/diagnosis/usage.ts";
import { REACH_MS } from "../node/status/health.ts";
import { formatProposalId } from "../paxos/instance/proposal_id.ts";
import { statusToJson } from "../server/http/json.ts";
import { UsageError } from "../system/platform/errors.ts";
import { colours, escapeForTerminal } from "../system/platform/escape.ts";
import { refuseSeveral, timeoutMs } from "./shared/arguments.ts";
import { withClient } from "./shared/cluster.ts";
import { type Command, command, CONNECTION, EXIT, QUIET } from "./shared/command.ts";
import { formatTable, textField } from "./shared/listing.ts";
import { withProgramName } from "./shared/self.ts";

export const STATUS_TIMEOUT = {
  "timeout TIME": "how long to wait for each node's answer, at least 500ms (default: 1s)",
} as const;

/** A node waits `REACH_MS` for a silent peer, so with less time a live node would seem to be down too. */
export function statusTimeoutMs(time: string = "1"): number {
  return Math.max(timeoutMs(time), REACH_MS + 100);
}

export const status: Command = command({
  name: "status",
  summary: "show the nodes, and whether they have a quorum",
  parameters: ["NODE..."],
  options: {
    json: "print a JSON array with one object per node; the summary goes to standard error",
    saved: "print the instance, promise, vote and members in NODE's state file as JSON, even if it is not running",
    "state-dir DIR": "for --saved, if the node was started with this option",
    ...QUIET,
    ...STATUS_TIMEOUT,
    ...CONNECTION,
  },
  help: [
    "Prints a table of the nodes, then their quorum, their versions, and what to do about any problem.",
    "Exit codes: 0 the nodes respond, reach each other and report no problems, or --saved has read the file, 1 otherwise.",
  ],
  examples: {
    "paxos status": "all nodes",
    "paxos status B --json": "one node, for a script",
    "paxos status B --saved": "what B would remember after a crash",
  },
}, async (given, terminal) => {
  if (given.saved) {
    for (const other of ["url", "token-file", "ca-file", "timeout"] as const) {
      refuseSeveral({ "--saved": true, [`--${other}`]: given[other] });
    }
    return (await import("./saved_status.ts")).printSaved(given, terminal);
  }
  if (given["state-dir"] !== undefined) throw new UsageError("--state-dir needs --saved: otherwise no file is read");
  return await withClient(terminal, given, async (client, { configuration }) => {
    const names = given.NODE.length > 0 ? given.NODE : undefined;
    const timeoutMs = statusTimeoutMs(given.timeout);
    const reports = await askNodes(client, { timeoutMs, reach: true }, names);
    const findings = findingsOf(reports, { config: given.config });
    // Findings about space leave the status healthy, because scripts wait for that and a filling store must not hold
    // them up.
    const isHealthy = findings.every(isAboutSpace);
    const colour = colours(terminal.isInteractive && !given.json, terminal.env("NO_COLOR"));
    const print = (text: string, paint = (text: string) => text) => {
      const line = paint(escapeForTerminal(withProgramName(text)));
      if (given.json) terminal.note(line);
      else terminal.print(line);
    };
    let missing = missingConfiguration(reports, configuration);
    // The silence of the named nodes suggests a missing configuration only if the others are silent too.
    if (missing !== null && names !== undefined) {
      missing = missingConfiguration(await askNodes(client, { timeoutMs, reach: false }), configuration);
    }
    if (missing !== null && !given.json) {
      print(`no node answers: ${missing}`, colour.red);
      return EXIT.no;
    }
    if (given.json) terminal.print(await toJson(reports, client, timeoutMs));
    else for (const line of table(reports, names !== undefined, terminal.isInteractive)) terminal.print(line);
    for (const sentence of [...summaryOf(reports), ...usageSummary(answersOf(reports))]) {
      print(sentence, isHealthy ? colour.green : colour.red);
    }
    if (!given.json && answersOf(reports).length > 0) print(versionsLine(reports));
    // If no URL works, the finding for each one lists the failures of all.
    const problems = new Set(findings.map((one) => isAboutSpace(one) ? `${one.text}; ${one.next}` : one.text));
    for (const problem of problems) print(problem, colour.red);
    if (configuration.http && answersOf(reports).length === 0) {
      print("if the nodes are running, a firewall may block this host, or a tunnel may drop large packets");
    }
    for (const { text, next } of noticesOf(reports)) print(`notice: ${text}; ${next}`);
    if (names === undefined) { for (const advice of adviceOf(reports, configuration)) print(advice); }
    const next = findings.find(needsNoDoctor)?.next ?? commandLine("doctor", { config: given.config });
    if (!isHealthy) print(`what to do: ${configuration.http ? "run paxos doctor on the host of a node" : next}`);
    return isHealthy ? EXIT.done : EXIT.no;
  });
});

/** A status report lacks the instance that chose the value, so this also does a local read on each node. */
async function toJson(reports: readonly NodeReport[], client: PaxosClient, timeoutMs: number): Promise<string> {
  const nodes = await Promise.all(reports.map(async ({ name, status }) => {
    const mayBeClosed = status?.value === null && status.troubles.some(({ code }) => code === "closed_keys");
    const read = status === null || client.isScoped || mayBeClosed
      ? null
      : await client.get({ node: name, local: true, timeoutMs });
    const json = statusToJson(name, status, read?.outcome === "value" ? read : null);
    return { ...json, program_version: programOf(name, reports) };
  }));
  return JSON.stringify(nodes);
}

/** Lists the nodes' versions on a line of its own. A new column would break scripts that count the table's columns. */
function versionsLine(reports: readonly NodeReport[]): string {
  const names = answersOf(reports).map(({ name }) => name);
  const groups = Map.groupBy(names, (name) => programOf(name, reports) ?? "unknown");
  return `version: ${[...groups].map(([version, names]) => `${version} on ${names.join(", ")}`).join("; ")}`;
}

const HEADER = ["NODE", "STATE", "INSTANCE", "PROMISED", "ACCEPTED", "MASTER", "PID", "UP", "VALUE"];
const MAX_VALUE_LENGTH = 40;

function table(reports: readonly NodeReport[], areNamed: boolean, isTerminal: boolean): string[] {
  const members = membersOf(reports).map(({ name }) => name);
  // `serve --dev` runs one node of a configuration that lists more.
  const shown = areNamed || members.length !== 1
    ? reports
    : reports.filter(({ name, status }) => status || members.includes(name));
  const rows = [
    HEADER,
    ...shown.map(({ name, status, answersPing }) => {
      if (status !== null) return cells({ ...status, name }, isTerminal);
      if (answersPing) return [name, "unknown"];
      return [name, members.length > 0 && !members.includes(name) ? "not a member" : "unreachable"];
    }),
  ];
  return formatTable(rows, Infinity).split("\n");
}

function cells(answer: Answer, isTerminal: boolean): string[] {
  const { name, nodeInstanceNumber, promisedId, acceptedId, master, leaseRemainingMs, pid, uptimeMs, value } = answer;
  const shown = textField(value, isTerminal, "(none)");
  return [
    name,
    answer.votes ? "member" : "waits",
    String(nodeInstanceNumber),
    formatProposalId(promisedId),
    formatProposalId(acceptedId),
    master === null ? "-" : `${master} ${((leaseRemainingMs ?? 0) / 1000).toFixed(1)} s`,
    String(pid),
    `${Math.round(uptimeMs / 1000)} s`,
    shown.length > MAX_VALUE_LENGTH ? `${shown.slice(0, MAX_VALUE_LENGTH)}...` : shown,
  ];
}

/** For these findings, `doctor` has nothing to add to their own advice. */
function needsNoDoctor({ kind, code }: Finding): boolean {
  return ["majority_lost", "separate_clusters", "diverged"].includes(kind) || code === "other_protocol";
}

/** These findings leave the cluster healthy, so no advice follows at the end. */
export function isAboutSpace({ kind }: Finding): boolean {
  return kind === "full_store" || kind === "low_capacity" || kind === "shortage";
}
