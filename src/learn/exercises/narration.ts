// Tells a failed run as a short story.
import type { Failure } from "./goal.ts";
import type { Note, Run, RunEvent } from "./run.ts";
import type { Story, StoryEvent } from "./story.ts";
import { describeMessage, describeSending, describeTime } from "./wording.ts";

/** How many events a shortened story keeps at its beginning. It also keeps the causes of the failure. */
const FIRST_EVENTS = 30;
/** How many events a shortened story keeps at its end. */
const LAST_EVENTS = 10;
/** How many faults the verdict names. */
const MAX_FAULTS = 3;

export function storyOf(title: string, { run, problem }: Failure, hint: string): Story {
  const { fromMs = 0, untilMs = Infinity } = problem;
  const period = run.events.filter(({ atMs }) => atMs >= fromMs && atMs <= untilMs);
  const planned = period.filter((event) => event.kind === "message" && event.fault !== null);
  const faults = planned.length > 0 || problem.causes !== undefined ? planned : lastSetback(period);
  const causes = new Set(problem.causes ?? faults.map(({ index }) => index));
  const told = abridge(relevant(period, causes), causes);
  const positions = new Map(told.map(({ index }, position) => [index, position]));
  const syncing = new Set(
    told.map((event) => event.kind === "message" && event.message.type === "sync" && event.sentBy),
  );
  const events = told.map((event): StoryEvent => {
    const { atMs, node, index } = event;
    const effect = effectOf(event, syncing.has(index) || causes.has(index));
    const common = { atMs: round(atMs), node, effect, isCause: causes.has(index) };
    if (event.kind !== "message") return { kind: event.kind, label: event.label, ...common };
    const { from, sentBy, sentMs, isLost, message } = event;
    const origin = { from, sentBy: positions.get(sentBy) ?? -1, sentMs: round(sentMs) };
    return { kind: "message", ...origin, isLost, label: describeMessage(message), ...common };
  });
  // Name no faults if a node broke a rule of Paxos, because they are then not the cause.
  const named = run.wrongStep === null && causes.size > 0 ? faults.slice(0, MAX_FAULTS) : [];
  const verdict = [...setting(run), ...named.map(describeFault), problem.text, problem.hint ?? hint];
  return { title, verdict: verdict.filter((sentence) => sentence !== ""), nodes: run.plan.nodes, events };
}

/** Returns what the node did, in the order in which it happened. */
function effectOf({ sent, notes, instanceNumber = Infinity }: RunEvent, hasSyncs: boolean): string {
  const said = sent.filter(({ type }) => hasSyncs || type !== "sync");
  const [early, later] = [false, true].map((isLater) =>
    said.filter((message) => (message.instanceNumber > instanceNumber) === isLater).map(describeSending)
  );
  // List the answer to a client last. It may be sent before the decision is announced, which waits for a save.
  const isAnswer = ({ kind }: Note) => Number(kind === "answer");
  const phases = [early!, notes.toSorted((a, b) => isAnswer(a) - isAnswer(b)).map(({ text }) => text), later!];
  return phases.flatMap((phase) => [...new Set(phase)]).join(", ");
}

/** Returns the last prepare or accept that an outage swallowed, or the last nack, as a list of at most one. */
function lastSetback(events: readonly RunEvent[]): RunEvent[] {
  return events.filter((event) =>
    event.kind === "message" && (event.isLost ? ["prepare", "accept"] : ["nack"]).includes(event.message.type)
  ).slice(-1);
}

/** Leaves out the timers and syncs that led to nothing, which are most of an idle cluster's events. */
function relevant(events: readonly RunEvent[], causes: ReadonlySet<number>): RunEvent[] {
  const needed = new Set(causes);
  return events.toReversed().filter((event) => {
    const isRoutine = event.kind === "message"
      ? event.message.type === "sync" && event.fault === null
      : event.kind === "timer" || event.label === "start" || event.label === "end";
    const hasEffect = event.notes.length > 0 || event.sent.some(({ type }) => type !== "sync");
    if (isRoutine && !hasEffect && !needed.has(event.index)) return false;
    if (event.kind === "message") needed.add(event.sentBy);
    return true;
  }).reverse();
}

/**
 * Whether a story can omit this message because it had no effect. Delivered promises and faulty prepares or accepts
 * always stay.
 */
function isIdle(event: RunEvent): boolean {
  if (event.kind !== "message" || event.sent.length + event.notes.length > 0) return false;
  const { type } = event.message;
  return type === "promise" ? event.isLost : event.fault === null || (type !== "prepare" && type !== "accept");
}

function abridge(all: readonly RunEvent[], causes: ReadonlySet<number>): RunEvent[] {
  const fits = ({ length }: readonly RunEvent[]) => length <= FIRST_EVENTS + 2 * LAST_EVENTS;
  const events = fits(all) ? all : all.filter((event) => causes.has(event.index) || !isIdle(event));
  if (fits(events)) return [...events];
  const told: RunEvent[] = [];
  let skipped: RunEvent[] = [];
  for (const [position, event] of events.entries()) {
    const isKept = position < FIRST_EVENTS || position >= events.length - LAST_EVENTS || causes.has(event.index) ||
      (event.kind !== "message" && event.kind !== "timer" && event.kind !== "request");
    if (!isKept) {
      skipped.push(event);
      continue;
    }
    if (skipped.length < 3) told.push(...skipped);
    else {
      const { atMs, node } = skipped[0]!;
      told.push({ kind: "note", label: `(${skipped.length} more events)`, index: -1, atMs, node, sent: [], notes: [] });
    }
    skipped = [];
    told.push(event);
  }
  return told;
}

/** Returns what is unusual about the cluster, the network and the clocks. */
function setting({ plan: { nodes, latencyMs, clockRates = [] } }: Run): string[] {
  const clocks = clockRates.flatMap((rate, index) => {
    const percent = `${round(Math.abs(rate - 1) * 100)} %`;
    return rate === 1
      ? []
      : [`${nodes[index]}'s ${index === 0 ? "clock " : ""}runs ${percent} ${rate < 1 ? "slow" : "fast"}`];
  });
  return [
    nodes.length === 3 ? "" : `There are ${nodes.length} nodes.`,
    latencyMs === 5 ? "" : `Each message takes ${describeTime(latencyMs)}.`,
    clocks.length === 0 ? "" : `${clocks.join(", ")}.`,
  ];
}

function describeFault(event: RunEvent): string {
  if (event.kind !== "message") return "";
  const subject = `The message "${describeMessage(event.message)}" from ${event.from} to ${event.node}`;
  if (event.isLost) return `${subject} was lost.`;
  if (event.fault === "late") return `${subject} arrived ${describeTime(event.atMs - event.sentMs)} after it was sent.`;
  if (event.fault === "duplicate") return `${subject} arrived twice.`;
  return `${subject} was the last refusal.`;
}

function round(ms: number): number {
  return Math.round(ms * 10) / 10;
}
