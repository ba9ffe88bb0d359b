// Describes problems of a cluster. `status`, `doctor` and waiting commands use the same words.
import type { AuthFailure } from "../../client/client.ts";
import type { Diagnostic, DiagnosticKind } from "../../node/diagnostic.ts";
import { type Answer, answersOf, brokenWays, membersOf, type NodeReport, reachedBy, rulesOf } from "./reports.ts";
import { quoted } from "./self.ts";

export interface Finding {
  /** Its kind, for programs. */
  readonly kind:
    | DiagnosticKind
    | "not_running"
    | "unreachable"
    | "hangs"
    | "stopped"
    | "port_in_use"
    | "full_disk"
    | "unwritable_directory"
    | "damaged_state"
    | "agreement_broken"
    | "majority_lost"
    | "one_way_connection"
    | "cut_connection";
  /** The node to repair; `null` if it is unknown. */
  readonly node: string | null;
  /** A description, without a full stop. */
  readonly text: string;
  readonly next: string;
}

/** The options of the command that other commands need too. */
export type StartOptions = Readonly<Record<string, string | undefined>>;

/** Returns a command line with these options, such as `paxos serve C --config FILE`. */
export function commandLine(command: string, options: StartOptions): string {
  const given = Object.entries(options).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, quoted(value)]
  );
  return ["paxos", command, ...given].join(" ");
}

/** Returns all known problems, the most serious first. `explainSilence` explains why a member does not answer. */
export function findingsOf(
  reports: readonly NodeReport[],
  options: StartOptions,
  explainSilence: (name: string) => Finding = (name) => unreachable(name, reports),
): Finding[] {
  const told = troubles(reports, options);
  // If the others ignore a node, it is cut off and waits. This needs no separate finding.
  const outdated = oldPrograms(reports, options);
  const misfits = new Set(
    [...told.filter(({ kind }) => MUTUAL.includes(kind)), ...outdated].map(({ node }) => node),
  );
  const lost = lostMajority(reports);
  const silences = silentMembers(reports).map((name) => {
    const objection = reports.find((report) => report.name === name)?.objection;
    if (objection) return objected(name, objection, reports, options);
    const seen = explainSilence(name);
    // From outside, a node with another secret looks like one that hangs. Its peers know better.
    const isGuess = seen.kind === "hangs" || seen.kind === "port_in_use";
    return (isGuess && told.find(({ kind, node }) => kind === "wrong_secret" && node === name)) || seen;
  });
  const isNews = ({ kind, node }: Finding) =>
    kind !== "wrong_secret" || !silences.some((one) => one.kind === kind && one.node === node);
  return [
    ...disagreements(answersOf(reports)),
    ...lost,
    ...outdated,
    ...silences,
    ...told.filter(isNews).filter(({ kind, node }) => kind !== "waiting" || (lost.length === 0 && !misfits.has(node)))
      // Waiting is a symptom, so list the causes first.
      .sort((a, b) => Number(a.kind === "waiting") - Number(b.kind === "waiting")),
    ...cuts(reports.filter(({ name }) => !misfits.has(name))),
  ];
}

/** Returns the members that do not answer. If the members are unknown, returns all silent nodes. */
export function silentMembers(reports: readonly NodeReport[]): string[] {
  const members = membersOf(reports).map(({ name }) => name);
  return reports.filter(({ name, status }) => status === null && (members.length === 0 || members.includes(name)))
    .map(({ name }) => name);
}

/** Describes a silent node about which nothing else is known. */
export function unreachable(name: string, reports: readonly NodeReport[]): Finding {
  const reached = reachedBy(reports, name);
  const text = reached.length === 0
    ? `node ${name} does not answer`
    : `node ${name} answers ${reached.join(" and ")}, but not this machine`;
  return { kind: "unreachable", node: name, text, next: "paxos doctor" };
}

/** Describes a node that has said why it cannot open the messages of this client. */
function objected(
  name: string,
  { kind, text }: AuthFailure,
  reports: readonly NodeReport[],
  options: StartOptions,
): Finding {
  const next = kind === "other_configuration"
    ? `correct the address of node ${name} in the configuration`
    : answersOf(reports).length > 0
    ? nextStep({ kind, about: name, text }, name, reports, options)
    : `use the configuration and the secret file of node ${name} on this machine`;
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

/** Nodes whose program does not know the rules of the chain. The others ignore them. */
function oldPrograms(reports: readonly NodeReport[], options: StartOptions): Finding[] {
  const rules = rulesOf(reports);
  if (rules === null) return [];
  return answersOf(reports).filter((answer) => rules.version > 1 && answer.rules === undefined).map(({ name }) => ({
    kind: "other",
    node: name,
    text: `the program of node ${name} is too old: the cluster follows version ${rules.version} of the rules`,
    next: `install the program of the other nodes on the machine of ${name}, and start it again: ${
      commandLine(`serve ${name}`, options)
    }`,
  }));
}

/** Most memories in the list are gone. The remaining members wait for a majority that can never exist again. */
function lostMajority(reports: readonly NodeReport[]): Finding[] {
  const members = membersOf(reports);
  // After a restart a node has no vote for a while, although it has its memory.
  const waiting = answersOf(reports).filter(({ votes }) => !votes);
  const lost = members.filter(({ name, memory }) =>
    memory !== null && waiting.some((node) => node.name === name && node.memory !== memory)
  ).map(({ name }) => name);
  if (lost.length === 0 || 2 * (members.length - lost.length) > members.length) return [];
  const text = `${lost.join(" and ")} have lost their state, so this cluster can never choose a value again`;
  const next = "save what is left (paxos backup --local values.json), stop all nodes, delete their state, " +
    'and start them with a new "cluster" name';
  return [{ kind: "majority_lost", node: null, text, next }];
}

/** If two groups of nodes complain about each other, the smaller one needs repair. */
const MUTUAL: readonly Finding["kind"][] = ["other_configuration", "wrong_secret"];

function troubles(reports: readonly NodeReport[], options: StartOptions): Finding[] {
  // A node may not know whose datagrams it ignores, but it knows their address.
  const whoIsAt = (text: string) =>
    membersOf(reports).find(({ address }) => text.includes(` ${address} `))?.name ?? null;
  const told = answersOf(reports).flatMap(({ name, troubles }) =>
    troubles.map((trouble) => ({ ...trouble, about: trouble.about ?? whoIsAt(trouble.text), by: name }))
  );
  const complaints = (kind: DiagnosticKind, about: string | null) =>
    told.filter((trouble) => trouble.kind === kind && trouble.about === about).length;
  const found = new Map<string, Finding>();
  for (const trouble of told) {
    const { kind, about, text, by } = trouble;
    if (MUTUAL.includes(kind) && about !== null && complaints(kind, about) < complaints(kind, by)) continue;
    const key = `${kind} ${about ?? text}`;
    if (!found.has(key)) {
      found.set(key, { kind, node: about ?? by, text, next: nextStep(trouble, about ?? by, reports, options) });
    }
  }
  return [...found.values()];
}

function nextStep({ kind }: Diagnostic, name: string, reports: readonly NodeReport[], options: StartOptions): string {
  const others = answersOf(reports).filter((answer) => answer.name !== name);
  const start = `${commandLine(`serve ${name}`, options)}${
    others.some(({ mode }) => mode === "master") ? " --master" : ""
  }`;
  switch (kind) {
    case "waiting":
      return silentMembers(reports).length > 0
        ? "start the other members; a majority of them admits it"
        : `fix any other problem first, then look again: ${commandLine("doctor", options)}`;
    case "not_a_member":
      return `to make it a member: ${start} --join`;
    case "other_configuration":
      return `make the configuration files of all nodes agree, then stop ${name} and start it again: ${start}`;
    case "wrong_secret":
      return `give all nodes and clients the same secret file; if ${name} has none, or does not read it, start it again: ${start}`;
    case "slow_disk":
      return `find out what else uses that disk, on the machine of ${name}: iostat -x 1`;
    case "clock_jump":
      return `find out what sets the clock, on the machine of ${name}: timedatectl timesync-status`;
    case "stood_still":
      return `find out what keeps the machine of ${name} busy: uptime`;
    case "other":
      return "paxos status";
  }
}

function cuts(reports: readonly NodeReport[]): Finding[] {
  const broken = brokenWays(reports);
  const isBroken = (from: string, to: string) => broken.some((way) => way.from === from && way.to === to);
  const portOf = (name: string) => membersOf(reports).find((member) => member.name === name)?.address.split(":").at(-1);
  return broken.flatMap(({ from, to }): Finding[] => {
    const next = `see whether datagrams arrive, on the machine of ${to}: ` +
      `tcpdump -ni any udp and src port ${portOf(from)} and dst port ${portOf(to)}`;
    if (!isBroken(to, from)) {
      const text = `what ${from} sends does not reach ${to}; the other way is open`;
      return [{ kind: "one_way_connection", node: to, text, next }];
    }
    const text = `${from} and ${to} do not reach each other`;
    return from < to ? [{ kind: "cut_connection", node: to, text, next }] : [];
  });
}
