// The output for a failing seed: how to repeat it, the important events, and the broken rule.
import { describeDatagram, describeHost } from "./describe.ts";
import { describeOperation } from "../checkers/history.ts";
import { drawDiagram, PLAIN_STYLE, type Style } from "./diagram.ts";
import type { Violation } from "../world/events.ts";
import { Replay } from "../shrink/replay.ts";
import type { Schedule } from "../shrink/schedule.ts";
import type { Shrunk } from "../shrink/shrink.ts";
import type { Subject } from "../subject.ts";
import type { Shortcut } from "../world/world_options.ts";

/** The content of a story. */
export interface Plot {
  /** The seed and the parameters. */
  readonly title: string;
  /** The command that repeats the run. */
  readonly command: string;
  /** The shortened run. */
  readonly shrunk: Pick<Shrunk, "schedule" | "violation" | "cutShort">;
  /** Whether the run is known to be the shortest, because all were tried. */
  readonly isShortest?: boolean;
  /** The cluster that it happened to. */
  readonly subject: Subject;
  /** The rule that is switched off, and the same cluster without the bug; `null` for the real node. */
  readonly off: { readonly rule: string; readonly control: Subject } | null;
}

/** The rule of each checker. */
export const RULES: Readonly<Record<Violation["kind"], string>> = {
  agreement: "no instance ever decides two values",
  validity: "only a value that somebody has proposed is ever chosen",
  promises: "an acceptor keeps its promises, over crashes and over instances",
  proposals: "a proposal has one value: never two under one ID for one instance",
  chain: "every node's state is what the chosen entries amount to, and no node goes back",
  "exactly-once": "no write is applied twice",
  mastership: "at no moment are two nodes master",
  linearizability: "clients cannot tell the nodes from one register that answers one request after the other",
  explanation: "what a node says about a decision is what it has seen",
  liveness: "when the faults are over a new value is chosen soon, and all nodes agree",
  error: "a node takes every input without an error, and its peers can read what it sends",
};

/** The first difference between two clusters with the same schedule. */
export interface Parting {
  /** The ID of the event; 0 is the start. */
  readonly event: number;
  /** The effect on the first cluster. */
  readonly first: string;
  /** The effect on the second cluster. */
  readonly second: string;
}

/** The same schedule with the rule in place. */
export interface ControlVerdict {
  /** The violation, if there is one. */
  readonly violation: Violation | null;
  /** The first difference; `null` if there is none. */
  readonly parting: Parting | null;
}

/** Plays the schedule with and without the bug. */
export function compareWithControl(schedule: Schedule, subject: Subject, control: Subject): ControlVerdict {
  const [without, with_] = [new Replay(schedule, subject), new Replay(schedule, control)];
  let parting = findParting(0, without, with_);
  for (const event of schedule.events) {
    without.step(event);
    with_.step(event);
    parting ??= findParting(event.id, without, with_);
  }
  return { violation: with_.finish(), parting };
}

function findParting(event: number, a: Replay, b: Replay): Parting | null {
  for (const [name, host] of a.world.hosts) {
    const [first, second] = [host, b.world.hosts.get(name)!].map(describeHost);
    if (first !== second) return { event, first: `${name}: ${first}`, second: `${name}: ${second}` };
  }
  const [first, second] = [listSent(a), listSent(b)];
  if (first !== second) return { event, first, second };
  const [told, wanted] = [listAnswers(a), listAnswers(b)];
  if (told !== wanted) return { event, first: told, second: wanted };
  const [set, kept] = [listTimers(a), listTimers(b)];
  return set === kept ? null : { event, first: set, second: kept };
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

/** The story, line by line. */
export function tellStory(plot: Plot, style: Style = PLAIN_STYLE): string[] {
  const { title, command, shrunk: { schedule, violation }, subject, off } = plot;
  const count = schedule.events.length;
  const lines = [
    style.escape(title),
    `To see it again: ${style.escape(command)}`,
    "",
    `${lengthOf(plot)}. ${legend(schedule)}`,
    "",
    ...(count === 0 ? ["Nothing has to happen before the calm."] : drawDiagram(schedule, subject, style)),
  ];
  if (schedule.judge === "liveness") {
    lines.push("", "Then comes the calm: nothing else fails. A cut may last, as long as one node reaches a majority.");
  }
  lines.push("", style.red(style.escape(`${violation.kind}: ${violation.message}`)));
  lines.push(`The rule that is broken: ${violation.rule ?? RULES[violation.kind]}.`);
  if (off !== null) {
    lines.push(
      `The rule that is off: ${style.escape(off.rule)}.`,
      ...tellControl(schedule, subject, off.control, style),
    );
  }
  return lines;
}

function lengthOf({ shrunk: { schedule, cutShort }, isShortest }: Plot): string {
  const count = schedule.events.length;
  const events = `${count} event${count === 1 ? "" : "s"}`;
  if (isShortest) return `There is no shorter way: ${events}`;
  return `Shrunk to ${events}${cutShort ? ", where the time for shrinking was over" : ""}`;
}

function tellControl(schedule: Schedule, subject: Subject, control: Subject, style: Style): string[] {
  const { violation, parting } = compareWithControl(schedule, subject, control);
  const verdict = violation === null
    ? "With the rule in place the same events break nothing."
    : `With the rule in place the same events still break something: ${violation.message}`;
  if (parting === null) {
    const where = schedule.judge === "liveness"
      ? "The missing rule matters only during the calm."
      : "It makes no difference to states, datagrams, answers and timers, but to what a node says that it has learned.";
    return [`${where} ${style.escape(verdict)}`];
  }
  const where = parting.event === 0 ? "From the start" : `At event ${parting.event}`;
  return [
    `${where} the rule makes the difference:`,
    style.escape(`  without it  ${parting.first}`),
    style.escape(`  with it     ${parting.second}`),
    style.escape(verdict),
  ];
}

const TAKE_NO_EVENT: Readonly<Record<Shortcut, string>> = {
  saves: "saves",
  joins: "join messages",
  clients: "what clients and nodes say to each other",
};

function legend({ shortcuts, founded, hosts }: Schedule): string {
  const silent = Object.entries(TAKE_NO_EVENT).filter(([name]) => shortcuts.includes(name as Shortcut));
  const old = hosts.filter(({ program }) => program === "first").map(({ name }) => name);
  return [
    "@1 is instance 1; what is not delivered is lost",
    ...(founded ? ["instance 0 has founded the cluster"] : []),
    ...hosts.flatMap(({ name, file }) => file ? [`the file of ${name} names ${file.join(", ")} as founders`] : []),
    ...(old.length > 0 ? [`at first the program of the first release runs on ${old.join(", ")}`] : []),
    ...(silent.length > 0 ? [`not shown: ${silent.map(([, what]) => what).join(", ")}`] : []),
  ].join("; ") + ".";
}
