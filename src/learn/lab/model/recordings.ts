// Opens traces of `paxos sim` and `paxos check`.
import { MasterNode } from "../../../mod.ts";
import { type Act, type Letter, record, type Schedule, type ScheduledEvent } from "../../../sim/shrink/schedule.ts";
import type { Genes, Subject } from "../../../sim/storms/subject.ts";
import { TRACE_FORMAT } from "../../../sim/report/trace.ts";
import { MASTER_STORM_MS } from "../../../sim/faults/fault_profile.ts";
import { tryParse } from "../../../common/json.ts";
import { Run } from "./run.ts";
import { DEFAULT_START, scheduleOf, type Start, subjectOf } from "./start.ts";

type Seeds = readonly (readonly [atEvent: number, seed: number])[];

/** The relevant fields of the first line of a trace. */
interface Header {
  readonly trace?: unknown;
  readonly chance?: Seeds;
  readonly check?: string;
  readonly shortcuts?: Schedule["shortcuts"];
  readonly bug: string | null;
  readonly nodes: readonly unknown[];
}

/** Returns the run of a trace. Throws a `SyntaxError` with the reason if it cannot be shown. */
export function openTrace(text: string): Run {
  const lines = text.trimEnd().split("\n");
  const header = parseHeader(lines[0]!);
  const { bug: rule, nodes: { length: nodes } } = header;
  if (header.check !== undefined) {
    const start = { ...DEFAULT_START, rule, nodes, model: header.check, byHand: true };
    const machines = { ...scheduleOf(start), shortcuts: header.shortcuts ?? [], clients: 0 };
    return new Run(start, machines).replay(lines.slice(1, -1).map((line) => eventOf(JSON.parse(line))));
  }
  const [[, seed], ...forks] = header.chance as [[number, number], ...Seeds];
  const genes: Genes = { seed, forks: forks.map(([atEvent, seed]) => ({ atEvent, seed })) };
  const { events } = JSON.parse(lines.at(-1)!);
  for (const master of [false, true]) {
    for (const count of [undefined, nodes]) {
      const subject = { ...stormSubject(rule, master), ...(count !== undefined && { nodes: count }) };
      const { result, schedule } = record(genes, subject);
      if (result.events === events) return runOf(schedule, { rule, master, seed });
    }
  }
  throw new SyntaxError("another version wrote it, or it uses a custom node (--node)");
}

function stormSubject(rule: string | null, master: boolean): Subject {
  if (rule !== null) return subjectOf({ rule, master: false, nodes: 0 });
  return master ? { nodeClass: MasterNode, stormMs: MASTER_STORM_MS } : {};
}

export function runOf({ events, ...machines }: Schedule, start: Pick<Start, "rule" | "master" | "seed">): Run {
  const run = new Run({ ...DEFAULT_START, ...start, nodes: machines.hosts.length }, { ...machines, events: [] });
  return run.replay(events);
}

function parseHeader(line: string): Header {
  const header = tryParse(line) as Header | null;
  const isKnown = header !== null && Array.isArray(header.nodes) &&
    (Array.isArray(header.chance) || typeof header.check === "string");
  if (!isKnown) throw new SyntaxError("it is not a trace from paxos sim or paxos check (--trace FILE)");
  if (header.trace !== TRACE_FORMAT) {
    throw new SyntaxError(`its format is ${header.trace}, and this page reads ${TRACE_FORMAT}`);
  }
  return header;
}

/** Parses one event line of a trace. */
function eventOf(
  { event: id, at_ms: atMs, nodes: _, datagram, again = false, ...rest }: Record<string, unknown>,
): ScheduledEvent {
  const place = { id: Number(id), atMs: Number(atMs) };
  if (datagram === undefined) return { ...place, act: rest as unknown as Act };
  const { sent_at: sentBy, ...letter } = datagram as Omit<Letter, "sentBy"> & { sent_at: number };
  return { ...place, act: { kind: "deliver", letter: { ...letter, sentBy }, again: Boolean(again) } };
}
