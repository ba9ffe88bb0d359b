// A space-time diagram for the terminal. Each node and client has a column, and each event a line.
import { wholeStateOf } from "../world/logging.ts";
import { describeAct, describeChange, describeHost } from "./describe.ts";
import { describeValue } from "../../protocol/describe_messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { History } from "../checkers/history.ts";
import { Replay } from "../shrink/replay.ts";
import type { Act, Schedule, ScheduledEvent } from "../shrink/schedule.ts";
import type { Subject } from "../storms/subject.ts";
import type { World } from "../world/world.ts";

/** The colours of a text, and how to escape it. */
export interface Style {
  /** Escapes a text of unknown origin. */
  escape(text: string): string;
  /** For errors. */
  red(text: string): string;
  /** For less important text. */
  dim(text: string): string;
}

/** No colours and no escaping. */
export const PLAIN_STYLE: Style = { escape: (text) => text, red: (text) => text, dim: (text) => text };

/** The width of a column, in characters. */
const WIDE = 10;
/** The width of a column in a diagram with many columns. */
const NARROW = 8;

const MARKS: Readonly<Partial<Record<Act["kind"], string>>> = {
  crash: "X",
  restart: "O",
  join: "O",
  wipe: "X",
  timer: "T",
  saved: "S",
};

export interface DrawnEvent extends ScheduledEvent {
  /** What happened, followed by the changes that it caused, separated by semicolons. */
  readonly text: string;
  readonly isViolation: boolean;
  /** The nodes that are down after the event. */
  readonly down: ReadonlySet<string>;
}

/** Returns the columns: first the nodes, then the clients. */
export function lanesOf({ hosts, clients }: Schedule): string[] {
  return [...hosts.map(({ name }) => name), ...Array.from({ length: clients }, (_, number) => `client${number}`)];
}

/** Plays the schedule and returns its events. */
export function* describeEvents(schedule: Schedule, subject: Subject): Generator<DrawnEvent> {
  const run = new Replay(schedule, subject);
  const touched = new Map<string, number>();
  for (const event of schedule.events) {
    const before = snapshot(run.world);
    const happened = run.step(event) ?? event;
    const { act, atMs } = happened;
    const text = [describeAct(act) + sentAtSuffix(happened, touched), ...describeChanges(before, run.world, act)].join(
      "; ",
    );
    const down = new Set([...run.world.hosts.values()].filter(({ up }) => !up).map(({ name }) => name));
    yield { id: event.id, atMs, act, text, isViolation: run.world.violation !== null, down };
    for (const name of namesOf(act)) touched.set(name, event.id);
  }
}

/** Plays the schedule and draws it. The event that breaks a rule is red. */
export function drawDiagram(schedule: Schedule, subject: Subject, style: Style = PLAIN_STYLE): string[] {
  const lanes = lanesOf(schedule);
  const width = lanes.length > 5 ? NARROW : WIDE;
  const header = lanes.map((name) => center(name, width)).join("");
  const lines = [`${" ".repeat(14)}${style.escape(header).trimEnd()}`];
  for (const { id, atMs, act, text, isViolation, down } of describeEvents(schedule, subject)) {
    const front = `${String(id).padStart(4)} ${`${Math.round(atMs)} ms`.padStart(8)} `;
    const line = style.escape(`${drawLanes(lanes, width, act, down)}  ${text}`);
    lines.push(style.dim(front) + (isViolation ? style.red(line) : line));
  }
  return lines;
}

interface Snapshot {
  readonly states: ReadonlyMap<string, NodeState>;
  /** The number of answers of each client. */
  readonly answers: readonly number[];
}

function snapshot({ hosts, clients }: World): Snapshot {
  const states = new Map<string, NodeState>();
  for (const { name, node } of hosts.values()) if (node !== null) states.set(name, wholeStateOf(node));
  return { states, answers: clients.map(({ history }) => answeredOperations(history).length) };
}

function describeChanges(before: Snapshot, world: World, act: Act): string[] {
  const lines: string[] = [];
  for (const host of world.hosts.values()) {
    const then = before.states.get(host.name);
    const now = host.node ? wholeStateOf(host.node) : undefined;
    if ((act.kind === "restart" || act.kind === "join") && act.node === host.name) lines.push(describeHost(host));
    else if (then !== undefined && now !== undefined) lines.push(...describeChange(host.name, then, now));
  }
  for (const { number, history } of world.clients) {
    const { outcome } = answeredOperations(history)[before.answers[number]!] ?? {};
    if (outcome === undefined) continue;
    const response = outcome.type === "ok"
      ? `the value ${describeValue(outcome.value)}`
      : outcome.type.replace("_", " ");
    lines.push(`client ${number} is told: ${response}`);
  }
  return lines;
}

function answeredOperations(history: History): History {
  return history.filter(({ outcome }) => outcome.type !== "unknown");
}

/** If the sender has done something else since it sent the datagram, name the event in which it was sent. */
function sentAtSuffix({ act }: ScheduledEvent, touched: ReadonlyMap<string, number>): string {
  if (act.kind !== "deliver") return "";
  const { from, sentBy } = act.letter;
  if ((touched.get(from) ?? 0) === sentBy) return "";
  return sentBy === 0 ? " (sent at the start)" : ` (sent at ${sentBy})`;
}

function namesOf(act: Act): string[] {
  if (act.kind === "deliver") return [act.letter.to];
  return "node" in act ? [act.node] : [];
}

function drawLanes(lanes: readonly string[], width: number, act: Act, down: ReadonlySet<string>): string {
  const cells = Array.from({ length: lanes.length * width }, () => " ");
  const at = (name: string): number => lanes.indexOf(name) * width + width / 2;
  for (const name of lanes) cells[at(name)] = down.has(name) ? ":" : "│";
  const arrow = arrowOf(act);
  if (arrow !== null) drawArrow(cells, at(arrow.from), at(arrow.to), act.kind === "cut" ? "x" : "─");
  else if ("node" in act) cells[at(act.node)] = MARKS[act.kind] ?? "*";
  else if ("client" in act) cells[at(`client${act.client}`)] = "*";
  return cells.join("");
}

/** Returns the columns that the event connects; `null` if it has only one. */
export function arrowOf(act: Act): { readonly from: string; readonly to: string } | null {
  if (act.kind === "deliver") return act.letter;
  if (act.kind === "cut" || act.kind === "mend") return act;
  return act.kind === "call" ? { from: `client${act.client}`, to: act.node } : null;
}

function drawArrow(cells: string[], from: number, to: number, line: string): void {
  const step = Math.sign(to - from);
  for (let index = from + step; index !== to; index += step) cells[index] = cells[index] === " " ? line : "┼";
  cells[from] = "●";
  cells[to - step] = step > 0 ? ">" : "<";
}

function center(text: string, width: number): string {
  const left = Math.max(Math.floor((width - text.length) / 2) + 1, 0);
  return `${" ".repeat(left)}${text}`.padEnd(width);
}
