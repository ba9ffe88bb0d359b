// The counterexample report: how to reproduce a failure, its minimized events, and the violated rule.
import { formatProposalId } from "../../paxos/instance/proposal_id.ts";
import { describeDatagram, describeHost } from "./describe.ts";
import { describeOperation } from "../checkers/history.ts";
import { counted } from "../../protocol/describe_messages.ts";
import { drawDiagram, PLAIN_STYLE, type Style } from "./diagram.ts";
import type { Violation } from "../world/events.ts";
import { Replay } from "../shrink/replay.ts";
import type { Letter, Schedule } from "../shrink/schedule.ts";
import type { Shrunk } from "../shrink/shrink.ts";
import type { Subject } from "../storms/subject.ts";
import type { Shortcut } from "../world/world_options.ts";

/** The input of a counterexample report. */
export interface Plot {
  /** The seed and the parameters. */
  readonly title: string;
  /** The command that repeats the run. */
  readonly command: string;
  /** The minimized counterexample. */
  readonly shrunk: Pick<Shrunk, "schedule" | "violation" | "cutShort">;
  /** Whether the run is known to be the shortest, because all were tried. */
  readonly isShortest?: boolean;
  /** The cluster under test. */
  readonly subject: Subject;
  /** The rule that is disabled, and the same cluster without the bug; `null` for the real node. */
  readonly off: { readonly rule: string; readonly control: Subject } | null;
}

/** The rule of each checker. */
const RULES: Readonly<Record<Violation["kind"], string>> = {
  agreement: "no instance ever decides two values",
  validity: "only a value that somebody has proposed is ever chosen",
  promises: "an acceptor keeps its promises, over crashes and over instances",
  proposals: "a proposal has one value: never two under one ID for one instance",
  chain: "every node's state is the result of the chosen entries, and never rolls back",
  "exactly-once": "no write is applied twice",
  mastership: "at no moment are two nodes master",
  linearizability: "clients cannot tell the nodes from one register that answers one request after the other",
  explanation: "what a node says about a decision is what it has seen",
  liveness: "when the faults are over a new value is chosen soon, and all nodes agree",
  error: "a node takes every input without an error, and its peers can read what it sends",
};

/** The messages of the two phases of Paxos. */
const ROUND_TYPES: readonly string[] = ["prepare", "promise", "nack", "accept", "accepted"];
const MAX_LOSSES = 6;

/** The first difference between two clusters with the same schedule. */
export interface Divergence {
  /** The ID of the event; 0 is the start. */
  readonly event: number;
  /** The effect on the first cluster. */
  readonly first: string;
  /** The effect on the second cluster. */
  readonly second: string;
}

/** The result of replaying a counterexample without the planted bug. */
interface ControlVerdict {
  /** The violation, if there is one. */
  readonly violation: Violation | null;
  /** The first difference; `null` if there is none. */
  readonly divergence: Divergence | null;
}

/** Plays the schedule with and without the bug. */
export function compareWithControl(schedule: Schedule, subject: Subject, control: Subject): ControlVerdict {
  const buggy = new Replay(schedule, subject);
  const correct = new Replay(schedule, control);
  let divergence = findDivergence(0, buggy, correct);
  for (const event of schedule.events) {
    buggy.step(event);
    correct.step(event);
    divergence ??= findDivergence(event.id, buggy, correct);
  }
  return { violation: correct.finish(), divergence };
}

function findDivergence(event: number, a: Replay, b: Replay): Divergence | null {
  for (const [name, host] of a.world.hosts) {
    const [first, second] = [host, b.world.hosts.get(name)!].map(describeHost);
    if (first !== second) return { event, first: `${name}: ${first}`, second: `${name}: ${second}` };
  }
  for (const list of [listSent, listAnswers, listTimers]) {
    const first = list(a);
    const second = list(b);
    if (first !== second) return { event, first, second };
  }
  return null;
}

function listSent({ sent }: Replay): string {
  const list = sent.map(({ from, to, text }) => `${from} to ${to} ${describeDatagram(text)}`);
  return list.length === 0 ? "nothing is sent" : `sent: ${list.join("; ")}`;
}

function listAnswers({ world }: Replay): string {
  return `clients: ${world.history.map(describeOperation).join("; ")}`;
}

function listTimers({ world }: Replay): string {
  const list = [...world.hosts.keys()].map((name) =>
    `${name} ${[...world.timers(name).keys()].sort().join(", ") || "none"}`
  );
  return `timers: ${list.join("; ")}`;
}

/** Formats a counterexample report as lines of text. */
export function tellStory(plot: Plot, style: Style = PLAIN_STYLE): string[] {
  const { title, command, shrunk: { schedule, violation }, subject, off } = plot;
  const count = schedule.events.length;
  const noEvents = schedule.judge === "liveness"
    ? "The liveness check fails without any preceding events."
    : "The rule is broken as soon as the nodes start.";
  const lines = [
    style.escape(title),
    `To see it again: ${style.escape(command)}`,
    "",
    `${describeLength(plot)}. ${legend(schedule)}`,
    "",
    ...(count === 0 ? [noEvents] : drawDiagram(schedule, subject, style)),
  ];
  if (schedule.judge === "liveness") {
    const { lost = [], stuck = [] } = off === null ? describeStall(schedule, subject) : {};
    const phase = "The liveness phase follows, with no new faults. Links may stay cut if one node reaches a majority.";
    lines.push("", ...[...lost, phase, ...stuck].map((line) => style.escape(line)));
  }
  lines.push("", style.red(style.escape(`${violation.kind}: ${violation.message}`)));
  const broken = violation.rule ?? RULES[violation.kind];
  if (broken !== off?.rule) lines.push(`The rule that is broken: ${broken}.`);
  if (off !== null) {
    lines.push(`The rule that is off: ${style.escape(off.rule)}.`);
    lines.push(...describeControl(schedule, subject, off.control, style));
  }
  return lines;
}

/**
 * Says what was lost, and where each node is when the liveness phase gives up. That shows what a strategy left undone.
 */
function describeStall(schedule: Schedule, subject: Subject): { lost: string[]; stuck: string[] } {
  const replay = new Replay(schedule, subject);
  for (const event of schedule.events) replay.step(event);
  const lost = describeLosses(replay.undelivered);
  replay.finish();
  const lines = [...replay.world.hosts.values()].map((host) => {
    const { proposalId = null, leading } = host.node?.paxos.proposer ?? {};
    const phase = leading ? "accept" : "promise";
    const wait = `; proposed ${formatProposalId(proposalId)}, and still waits for a quorum to ${phase}`;
    return `  ${host.name}: ${describeHost(host)}${proposalId === null ? "" : wait}`;
  });
  return { lost, stuck: ["The nodes are stuck like this:", ...lines] };
}

/**
 * Lists the last lost messages. Heartbeats and the like are sent again anyway, so they appear only if nothing else was
 * lost.
 */
function describeLosses(letters: readonly Letter[]): string[] {
  const ofRounds = letters.filter(({ type }) => ROUND_TYPES.includes(type));
  const listed = ofRounds.length > 0 ? ofRounds : letters;
  const broadcasts = Map.groupBy(listed, ({ from, sentBy, text }) => `${from} ${sentBy} ${text}`);
  const lines = [...broadcasts.values()].map((copies) => {
    const { from, sentBy, text } = copies[0]!;
    const recipients = [...new Set(copies.map(({ to }) => to))].join(", ");
    return `  ${from} to ${recipients}: ${describeDatagram(text)} (sent at ${sentBy === 0 ? "the start" : sentBy})`;
  });
  if (lines.length === 0) return [];
  const count = lines.length > MAX_LOSSES ? `, the last ${MAX_LOSSES} of ${lines.length}` : "";
  return [`Lost messages${count}:`, ...lines.slice(-MAX_LOSSES)];
}

function describeLength({ shrunk: { schedule, cutShort }, isShortest }: Plot): string {
  const events = counted(schedule.events.length, "event");
  if (isShortest) return `There is no shorter way: ${events}`;
  return `Shrunk to ${events}${cutShort ? " before the shrinker reached its limit" : ""}`;
}

function describeControl(schedule: Schedule, subject: Subject, control: Subject, style: Style): string[] {
  const { violation, divergence } = compareWithControl(schedule, subject, control);
  const verdict = violation === null
    ? "With the rule in place the same events break nothing."
    : `With the rule in place the same events still break something: ${violation.message}`;
  if (divergence === null) {
    const where = schedule.judge === "liveness"
      ? "The missing rule matters only during the liveness phase."
      : "States, datagrams, responses and timers are the same; only what a node reports as learned differs.";
    return [`${where} ${style.escape(verdict)}`];
  }
  const where = divergence.event === 0 ? "From the start" : `At event ${divergence.event}`;
  return [
    `${where} the rule makes the difference:`,
    style.escape(`  without it  ${divergence.first}`),
    style.escape(`  with it     ${divergence.second}`),
    style.escape(verdict),
  ];
}

const SHORTCUT_LABELS: Readonly<Record<Shortcut, string>> = {
  saves: "saves",
  joins: "join messages",
  clients: "client requests and responses",
};

function legend({ shortcuts, founded, creation, hosts }: Schedule): string {
  const silent = Object.entries(SHORTCUT_LABELS).filter(([name]) => shortcuts.includes(name as Shortcut));
  return [
    "@1 is instance 1; what is not delivered is lost",
    ...(founded ? ["instance 0 bootstrapped the cluster"] : []),
    ...(creation === "request" ? ["waitForAll is off"] : []),
    ...(creation === "siblings" && !founded ? ["the state files were created together"] : []),
    ...hosts.flatMap(({ name, file }) =>
      file ? [`the file of ${name} names ${file.join(", ")} as initial members`] : []
    ),
    ...(silent.length > 0 ? [`not shown: ${silent.map(([, what]) => what).join(", ")}`] : []),
  ].join("; ") + ".";
}
