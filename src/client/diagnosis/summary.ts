// Summarizes the status of a cluster in a few sentences.
import { writeAddress } from "../../system/net/addresses.ts";
import { builtInConfiguration, type ClusterConfiguration, fileOf } from "../../system/config/configuration.ts";
import { ENVIRONMENT_SOURCE } from "../../system/config/environment.ts";
import { splitOf } from "./clusters.ts";
import { backupSteps, type Finding } from "./findings.ts";
import { counted } from "../../system/platform/counted.ts";
import { latest } from "./usage.ts";
import { secretUses } from "./credentials.ts";
import { type Answer, answersOf, membersOf, type NodeReport } from "./reports.ts";

/** Describes the quorum, the master, lagging nodes, versions and secrets. */
export function summaryOf(reports: readonly NodeReport[]): string[] {
  const split = splitOf(reports);
  if (split !== null) return [...split.lines];
  const answers = answersOf(reports);
  return [
    quorum(reports),
    ...master(answers),
    ...describeLaggingNodes(answers),
    ...secretUses(reports),
    ...machine(answers),
    ...migration(answers),
  ];
}

/** Judges the quorum by which members reach each other, not by which ones this client reaches. */
function quorum(reports: readonly NodeReport[]): string {
  const members = membersOf(reports).map(({ name }) => name);
  if (members.length === 0) {
    return `quorum: unknown, ${
      reports.some(({ answersPing, objection }) => answersPing || objection) ? "no status arrives" : "no node answers"
    }`;
  }
  const needed = Math.floor(members.length / 2) + 1;
  const answers = answersOf(reports);
  const reached = Math.max(
    ...answers.map(({ voters = [] }) => voters.filter((name) => members.includes(name)).length),
  );
  if (reached === 1 && needed === 1) return "quorum: yes, the only member votes";
  if (reached >= needed) return `quorum: yes, ${votingText(reached, members)} and ${needed} are needed`;
  const unasked = members.filter((name) => !reports.some((report) => report.name === name));
  if (unasked.length > 0) {
    return `quorum: unknown, ${unasked.join(" and ")} ${unasked.length === 1 ? "was" : "were"} not asked`;
  }
  const voting = answers.filter(({ name, votes }) => votes && members.includes(name)).length;
  const why = voting >= needed
    ? `${votingText(voting, members)}, but none of them reaches a majority`
    : `${votingText(voting, members)} and ${needed} are needed`;
  // The members that this client cannot reach may still reach each other.
  return answers.length < reports.length
    ? `quorum: no, as far as ${answers.map(({ name }) => name).join(" and ")} can see: ${why}`
    : `quorum: no, ${why}, so no value can be chosen`;
}

function votingText(voting: number, members: readonly string[]): string {
  return `${voting} of ${members.length} members ${voting === 1 ? "votes" : "vote"}`;
}

function master(answers: readonly Answer[]): string[] {
  if (!answers.some(({ mode }) => mode === "master")) return [];
  const holder = answers.find(({ name, master }) => name === master);
  if (holder !== undefined) {
    return [`master: ${holder.name}, for ${seconds(holder.leaseRemainingMs ?? 0)} unless it renews its lease`];
  }
  // A node votes for no new master until both its wait and the lease have ended.
  const waitMs = Math.max(...answers.flatMap((one) => [one.leaseWaitMs, one.leaseRemainingMs ?? 0]));
  return [waitMs > 0 ? `master: none, and none can be elected for ${seconds(waitMs)}` : "master: none yet"];
}

function describeLaggingNodes(answers: readonly Answer[]): string[] {
  const newest = Math.max(...answers.map(({ nodeInstanceNumber }) => nodeInstanceNumber));
  return answers.flatMap(({ name, nodeInstanceNumber, transfer }) => {
    const behind = newest - nodeInstanceNumber;
    // A node that receives the store reports its own progress.
    return behind === 0 || transfer !== undefined ? [] : [`${name} is ${counted(behind, "instance")} behind`];
  });
}

/** Describes the state machine version. Only a node with the new code knows which peers lack it. */
function machine(answers: readonly Answer[]): string[] {
  const [report] = answers.flatMap(({ machine, votes }) => votes && machine ? [machine] : [])
    .sort((a, b) => b.version - a.version || (b.next ?? 0) - (a.next ?? 0));
  if (report === undefined) return [];
  const { name, version, next, lacking } = report;
  const runs = `machine: ${name}, version ${version}`;
  if (next !== null && answers.some(({ troubles }) => troubles.some(({ code }) => code === "switch_failed"))) {
    return [`${runs}; a majority has a new build, but the switch to it has failed`];
  }
  if (lacking.length === 0) return [runs];
  return [`${runs}; version ${next} needs the new build on a majority (not yet on ${lacking.join(", ")})`];
}

const ACTIVITIES: Readonly<Record<string, string>> = {
  each: "converting",
  eachTimer: "converting the timers of",
  walk: "walking",
};

/** Describes the current step of a migration, according to the node that is furthest ahead. */
function migration(answers: readonly Answer[]): string[] {
  const report = latest(answers, "machine")?.migration;
  if (report === undefined) return [];
  const { step, target, done, total, later, closed } = report;
  const count = total === undefined ? done : `${done} of ${counted(total, "item")}`;
  const activity = step === "run" ? "running a function" : `${ACTIVITIES[step] ?? step} ${target}, ${count} done`;
  const rest = later === 0 ? "" : `, then ${counted(later, "more step")}`;
  return [`migration: ${activity}${rest}${closed ? "; calls have to wait" : ""}`];
}

/** Returns why there is no outcome yet, as far as the nodes know. */
export function reasonsToWait(reports: readonly NodeReport[]): string[] {
  const silent = reports.filter(({ status, answersPing }) => status === null && !answersPing).map(({ name }) => name);
  const answers = answersOf(reports);
  const silence = `${silent.length} of ${reports.length} nodes ${silent.length === 1 ? "does" : "do"} not answer`;
  const reasons = silent.length === 0 ? [] : [`waiting: ${silence} (${silent.join(", ")})`];
  if (reports.some(({ answersPing }) => answersPing)) {
    reasons.push("waiting: the network may drop large packets; `paxos doctor` says what to do");
  }
  const members = membersOf(reports);
  if (answers.length > 0 && 2 * members.filter(({ name }) => silent.includes(name)).length >= members.length) {
    reasons.push("waiting: the remaining nodes need a majority to serve this request; `paxos doctor` says what to do");
  }
  reasons.push(...reports.flatMap(({ objection }) => objection ? [`waiting: ${objection.text}`] : []));
  if (answers.some(({ name, master }) => name === master)) return [...new Set(reasons)];
  for (const { name, master, leaseWaitMs, troubles } of answers) {
    if (leaseWaitMs > 0) {
      const why = `node ${name} was restarted or has caught up`;
      reasons.push(`waiting ${seconds(leaseWaitMs)}: a lease may still be valid (${why})`);
    } else if (master !== null && silent.includes(master)) {
      // Each follower has its own timer for the same lease.
      const leftMs = Math.max(...answers.map((one) => one.master === master ? one.leaseRemainingMs ?? 0 : 0));
      reasons.push(`waiting ${seconds(leftMs)}: the lease of ${master}, which does not answer, is still valid`);
    }
    reasons.push(...troubles.filter(({ kind }) => kind === "waiting").map(({ text }) => `waiting: ${text}`));
  }
  return [...new Set(reasons)];
}

/** Returns a hint if no configuration file was found and the default nodes do not respond. */
export function missingConfiguration(reports: readonly NodeReport[], { source }: ClusterConfiguration): string | null {
  if (source !== builtInConfiguration.source || answersOf(reports).length > 0) return null;
  return "found no configuration (--config, $PAXOS_CONFIG, or paxos.json in this directory), so it asked for nodes " +
    "A, B and C on this host; start each, as in `paxos serve A`, set PAXOS_NODES, or name the file of your cluster with --config FILE";
}

/** Completes the suggested `serve` commands, which cannot name the state machine's file: no node reports its path. */
export function missingMachineFile(
  reports: readonly NodeReport[],
  findings: readonly Pick<Finding, "kind">[],
  { node }: ClusterConfiguration,
): string | null {
  const report = latest(answersOf(reports), "machine");
  const needsStart = findings.some(({ kind }) => kind === "not_running" || kind === "damaged_state");
  if (!report || node !== undefined || !needsStart) return null;
  return `\`paxos serve\` also needs --node with the file of the state machine ${JSON.stringify(report.name)}`;
}

/** Suggests edits that bring the configuration file in line with the current membership. */
export function adviceOf(reports: readonly NodeReport[], configuration: ClusterConfiguration): string[] {
  const { source, nodes, join, http } = configuration;
  if (http) return [];
  const [list, dropJoin] = source === ENVIRONMENT_SOURCE
    ? ["PAXOS_NODES", "unset PAXOS_JOIN"]
    : [source, `remove "join" from ${source}`];
  const answers = answersOf(reports);
  const members = membersOf(reports);
  // A single member is a development cluster, which no configuration can describe.
  if (members.length <= 1 || source === builtInConfiguration.source || splitOf(reports) !== null) return [];
  const waiting = answers.filter(({ troubles }) => troubles.some(({ kind }) => kind === "waiting"));
  if (waiting.length === reports.length) {
    if (!join || members.some(({ memory }) => memory !== null)) return [];
    const fromBackup = backupSteps(answers[0]!.name, { config: fileOf(configuration) });
    const noData = `no node has any data: start them with their volumes; ${fromBackup}`;
    // A node that gives its own advice knows more than this configuration, which need not be the one that it runs with.
    const hasAdvice = answers.some(({ troubles }) => troubles.some(({ kind, next }) => kind === "waiting" && next));
    return hasAdvice ? [noData] : [noData, `all nodes wait to be admitted; to create a new cluster, ${dropJoin}`];
  }
  const differences = [
    ...members.filter(({ name }) => !nodes.has(name)).map(({ name, address }) => `${name} (${address}) is missing`),
    ...members.flatMap(({ name, address }) => {
      const written = nodes.get(name);
      return written === undefined || writeAddress(written) === address ? [] : [`${name} is at ${address} now`];
    }),
    ...[...nodes.keys()].filter((name) => !members.some((member) => member.name === name))
      .map((name) => `${name} is not a member`),
  ];
  return differences.length === 0 ? [] : [`${list} is out of date: ${differences.join(", ")}`];
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
