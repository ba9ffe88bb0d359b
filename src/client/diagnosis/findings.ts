// Derives cluster problems from the nodes' status reports, for `status` and `doctor`.
import type { AuthFailure } from "../client.ts";
import { type Diagnostic, type DiagnosticKind, isStall } from "../../protocol/diagnostic.ts";
import { statusFindingsOf, timeNotices } from "./usage.ts";
import { COMPARE_CLUSTERS, splitOf, withDivergence } from "./clusters.ts";
import { credentialNotices } from "./credentials.ts";
import {
  type Answer,
  answersOf,
  brokenLinks,
  diagnosticsOf,
  membersOf,
  type NodeReport,
  silenceOf,
} from "./reports.ts";
import { quoted } from "../../system/platform/shell.ts";

export interface Finding {
  /** Stable identifier, printed by `doctor --json`. */
  readonly kind:
    | DiagnosticKind
    | "not_running"
    | "unreachable"
    | "hangs"
    | "stopped"
    | "port_in_use"
    | "full_disk"
    | "full_store"
    | "low_capacity"
    | "shortage"
    | "volatile_state"
    | "unwritable_directory"
    | "damaged_state"
    | "agreement_broken"
    | "diverged"
    | "majority_lost"
    | "separate_clusters"
    | "stalled"
    | "blocked_tcp"
    | "large_packets_dropped"
    | "one_way_connection"
    | "cut_connection";
  /** Present for a shortage, and for a diagnostic that `kind` does not identify. See `codeOf`. */
  readonly code?: string;
  /** The node to repair; `null` if it is unknown. */
  readonly node: string | null;
  /** A description, without a full stop. */
  readonly text: string;
  readonly next: string;
}

/** Something to know that is no problem for the cluster yet. It affects no exit code. */
export type Notice = Omit<Finding, "kind"> & {
  readonly kind: Finding["kind"] | "credentials" | "unused_segments" | "lasting_locks";
};

/** Returns the code under which the manual's table of findings has it. */
export function codeOf({ kind, code }: Finding | Notice): string {
  return code ?? kind;
}

/** Returns the notices that follow from the nodes' reports. */
export function noticesOf(reports: readonly NodeReport[]): Notice[] {
  const answers = answersOf(reports);
  return [...credentialNotices(answers), ...timeNotices(answers), ...statusFindingsOf(answers, "notice") as Notice[]];
}

/** Options of the current command that suggested commands must repeat. */
export type StartOptions = Readonly<Record<string, string | undefined>>;

/** Returns a command line with these options, such as `paxos serve C --config FILE`. */
export function commandLine(command: string, options: StartOptions): string {
  const given = Object.entries(options).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, quoted(value)]
  );
  return ["paxos", command, ...given].join(" ");
}

/** Returns all known problems, the most serious first. */
export function findingsOf(
  reports: readonly NodeReport[],
  options: StartOptions,
  diagnoseUnresponsive: (name: string) => Finding = (name) => unreachable(name, reports),
): Finding[] {
  // All other findings assume one cluster, and would blame whichever side is smaller.
  const split = splitOf(reports);
  if (split !== null) return [{ kind: "separate_clusters", node: null, text: split.text, next: split.next }];
  const reported = reportedProblems(reports, options, absentMembers(reports, diagnoseUnresponsive));
  // A node that its peers ignore also appears partitioned and waiting. Those symptoms are not reported.
  const ignored = new Set(reported.filter(({ kind }) => MUTUAL.includes(kind)).map(({ node }) => node));
  const lost = lostMajority(reports, options);
  const unresponsive = unresponsiveMembers(reports).map((name) => {
    const objection = reports.find((report) => report.name === name)?.objection;
    if (objection) return authFinding(name, objection, reports, options);
    const seen = diagnoseUnresponsive(name);
    // To a client, a node with the wrong secret looks hung, so prefer its peers' diagnosis.
    const isGuess = seen.kind === "hangs" || seen.kind === "port_in_use";
    return (isGuess && reported.find(({ kind, node }) => kind === "wrong_secret" && node === name)) || seen;
  });
  const isDistinct = ({ kind, node }: Finding) =>
    kind !== "wrong_secret" || !unresponsive.some((one) => one.kind === kind && one.node === node);
  return withDivergence(reports, [
    ...disagreements(answersOf(reports).filter(({ outvoted }) => !outvoted)),
    ...lost,
    ...unresponsive,
    ...reported.filter(isDistinct).filter(({ kind, node }) =>
      kind !== "waiting" || (lost.length === 0 && !ignored.has(node))
    )
      // Waiting is a symptom, so list the causes first.
      .sort((a, b) => Number(a.kind === "waiting") - Number(b.kind === "waiting")),
    // Skip nodes in a transfer: peers ignore an empty node's probes until it has the store and the cluster ID, which is
    // no broken link.
    ...linkFindings(reports.filter(({ name, status }) => !ignored.has(name) && status?.transfer === undefined)),
    ...statusFindingsOf(answersOf(reports), "warning"),
  ]);
}

/** Returns the unresponsive members, or all unresponsive nodes if the membership is unknown. */
export function unresponsiveMembers(reports: readonly NodeReport[]): string[] {
  const members = membersOf(reports).map(({ name }) => name);
  return reports.filter(({ name, status }) => status === null && (members.length === 0 || members.includes(name)))
    .map(({ name }) => name);
}

/** Returns the unresponsive members, except those that are known to be running. */
export function absentMembers(reports: readonly NodeReport[], diagnose: (name: string) => Finding): string[] {
  const running = ["waiting", "blocked_tcp", "large_packets_dropped"];
  return unresponsiveMembers(reports).filter((name) => !running.includes(diagnose(name).kind));
}

/** The default finding for an unresponsive node. */
export function unreachable(name: string, reports: readonly NodeReport[]): Finding {
  return { kind: "unreachable", node: name, text: silenceOf(name, reports), next: "paxos doctor" };
}

/** The finding for a node that reported why it cannot authenticate this client. */
function authFinding(
  name: string,
  { kind, text }: AuthFailure,
  reports: readonly NodeReport[],
  options: StartOptions,
): Finding {
  const next = kind === "other_configuration"
    ? `correct the address of node ${name} in the configuration`
    : answersOf(reports).length > 0
    ? nextStep({ kind, about: name, text }, name, reports, options, [])
    : `use the configuration and the secret of node ${name} on this host`;
  return { kind, node: name, text, next };
}

/** Nodes at the same instance must have the same value. */
function disagreements(answers: readonly Answer[]): Finding[] {
  return answers.flatMap((answer, index): Finding[] => {
    const { name, nodeInstanceNumber, value } = answer;
    const other = answers.slice(0, index).find((other) => other.nodeInstanceNumber === nodeInstanceNumber);
    if (other === undefined || other.value === value) return [];
    const values = `${JSON.stringify(other.value)} and ${JSON.stringify(value)}`;
    const text =
      `${other.name} and ${name} disagree at instance ${nodeInstanceNumber}, with ${values}: agreement is broken`;
    const next = "stop all nodes, keep their state files, and report this with them: paxos status --json";
    return [{ kind: "agreement_broken", node: null, text, next }];
  });
}

function startCommand(name: string, reports: readonly NodeReport[], options: StartOptions): string {
  const hasMaster = answersOf(reports).some((answer) => answer.name !== name && answer.mode === "master");
  return `${commandLine(`serve ${name}`, options)}${hasMaster ? " --master" : ""}`;
}

/** Detects that so many members have a new storage ID that a quorum can never form again. */
function lostMajority(reports: readonly NodeReport[], options: StartOptions): Finding[] {
  const members = membersOf(reports);
  // A restarted node is briefly a non-voter with its state intact, so compare storage IDs too.
  const waiting = answersOf(reports).filter(({ votes }) => !votes);
  const lost = members.filter(({ name, memory }) =>
    memory !== null && waiting.some((node) => node.name === name && node.memory !== memory)
  ).map(({ name }) => name);
  if (lost.length === 0 || 2 * (members.length - lost.length) > members.length) return [];
  const text = `${
    lost.join(" and ")
  } have lost their state, so the other members have no quorum that could admit them again`;
  const recovery = recoverySteps(reports, options);
  const next = `if their state still exists, as on an unmounted volume, restart them with it; otherwise ${recovery}. ` +
    "To discard the data instead, stop all nodes, and then move away their state files and .log directories";
  return [{ kind: "majority_lost", node: null, text, next }];
}

/**
 * Returns how to rebuild the cluster from the node that is furthest ahead, preferring one that is not outvoted, and
 * then one that still has its votes. At
 * least one must have answered.
 */
export function recoverySteps(reports: readonly NodeReport[], options: StartOptions): string {
  const isSeated = ({ members, memory }: Answer) => members.some((member) => member.memory === memory);
  const { name } = answersOf(reports).sort((a, b) =>
    +!b.outvoted - +!a.outvoted || b.nodeInstanceNumber - a.nodeInstanceNumber || +isSeated(b) - +isSeated(a)
  )[0]!;
  return `stop all nodes; on the host of ${name}, run ` +
    `\`${commandLine(`recover ${name}`, options)}\` and start ${name}; ` +
    "then start the other nodes with --join, one at a time. A node that still has its old state cannot join, so stop it, " +
    "check with `paxos status` that its state was not newer, rename its state file, and start it again";
}

/** Returns how to rebuild a cluster of which no state file is left. */
export function backupSteps(name: string, options: StartOptions): string {
  return `if all disks are lost, stop all nodes and run this on the host of ${name} only: ` +
    commandLine(`recover ${name} --from BACKUP`, options);
}

/** Mismatches that both sides report about each other. The smaller side is blamed. */
const MUTUAL: readonly Finding["kind"][] = ["other_configuration", "wrong_secret"];

function reportedProblems(reports: readonly NodeReport[], options: StartOptions, absent: readonly string[]): Finding[] {
  const reported = diagnosticsOf(reports);
  const complaints = (kind: Finding["kind"], about: string | null) =>
    reported.filter((problem) => problem.kind === kind && problem.about === about).length;
  const found = new Map<string, Finding>();
  for (const problem of reported) {
    const { code, about, text, by } = problem;
    const kind = isStall(problem) ? "stalled" : problem.kind;
    if (MUTUAL.includes(kind) && about !== null && complaints(kind, about) < complaints(kind, by)) continue;
    // A node that receives the store may wait for several reasons, which only it reports, so keep one finding for each
    // text.
    const subject = kind === "waiting" && about === by && isReceiving(by, reports) ? text : about ?? text;
    const key = `${kind} ${subject} ${kind === "other" && code}`;
    if (!found.has(key)) {
      const next = nextStep(problem, about ?? by, reports, options, absent);
      found.set(key, { kind, ...(code && code !== kind && { code }), node: about ?? by, text, next });
    }
  }
  return [...found.values()];
}

function isReceiving(name: string, reports: readonly NodeReport[]): boolean {
  return reports.some((report) => report.name === name && report.status?.transfer !== undefined);
}

/** Prefers advice that draws on all reports and on this command's options to that of the reporting node. */
function nextStep(
  { kind, code, next }: Diagnostic,
  name: string,
  reports: readonly NodeReport[],
  options: StartOptions,
  absent: readonly string[],
): string {
  const start = startCommand(name, reports, options);
  if (code === "separate_clusters") return COMPARE_CLUSTERS;
  if (code === "outvoted") return `stop node ${name} and move its state file away, and the others readmit it: ${start}`;
  const silent = unresponsiveMembers(reports);
  switch (kind) {
    case "waiting":
      if (isReceiving(name, reports)) {
        return `keep the other members running, and look again: ${commandLine("status", { config: options.config })}`;
      }
      if (code === "waits_for_all" || code === "not_created") return next!;
      return absent.length > 0
        ? "start the other members; a majority of them admits it"
        : next ?? `fix any other problem first, then look again: ${commandLine("doctor", options)}`;
    case "not_a_member":
      return silent.length > 0
        ? `start ${silent.join(" and ")}, and leave ${name} running until then: the members may need its data`
        : `to make it a member: ${start} --join`;
    case "other_configuration":
      return `make the configurations of all nodes agree, then stop ${name} and start it again: ${start}`;
    case "wrong_secret":
      return `give all nodes and clients the same secret; if ${name} has none, or does not read it, start it again: ${start}`;
    case "slow_disk":
      return `find out what else uses that disk, on the host of ${name}: iostat -x 1`;
    case "clock_jump":
      return `find out what sets the clock, on the host of ${name}: timedatectl timesync-status`;
    case "stood_still":
    case "other":
      return next ?? `read the log of node ${name}`;
  }
}

function linkFindings(reports: readonly NodeReport[]): Finding[] {
  // Nodes of different protocols ignore each other's probes, although the network delivers them.
  const mismatches = diagnosticsOf(reports).filter(({ code }) => code === "other_protocol");
  const ignores = (node: string, peer: string) => mismatches.some(({ by, about }) => by === node && about === peer);
  const broken = brokenLinks(reports).filter(({ from, to }) => !ignores(from, to) && !ignores(to, from));
  const isBroken = (from: string, to: string) => broken.some((link) => link.from === from && link.to === to);
  const portOf = (name: string) => membersOf(reports).find((member) => member.name === name)?.address.split(":").at(-1);
  return broken.flatMap(({ from, to }): Finding[] => {
    const next = `see whether datagrams arrive, on the host of ${to}: ` +
      `tcpdump -ni any udp and src port ${portOf(from)} and dst port ${portOf(to)}`;
    if (!isBroken(to, from)) {
      const text = `messages from ${from} do not reach ${to}; the other direction works`;
      return [{ kind: "one_way_connection", node: to, text, next }];
    }
    const text = `${from} and ${to} do not reach each other`;
    return from < to ? [{ kind: "cut_connection", node: to, text, next }] : [];
  });
}
