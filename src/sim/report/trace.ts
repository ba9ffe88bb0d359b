/**
 * A run as JSON Lines: one JSON object per line, names in snake_case, times in milliseconds of true time. The same seed
 * gives the same bytes. Proposal IDs and entries look as they do in datagrams.
 *
 * The first line says what was run (the examples are wrapped here):
 *
 * ```json
 * {"trace":1,"seed":7,"bug":null,"chance":[[0,7]],"founded":true,
 *  "nodes":[{"node":"A","joins":false,"clock_rate":1.01,"clock_offset_ms":5}]}
 * ```
 *
 * - `trace`: the version of this schema;
 * - `seed`: what `paxos sim --seed` takes;
 * - `bug`: the name of the planted bug, if any;
 * - `chance`: `[event, seed]` pairs, one for the start and one for each fork;
 * - `founded`: whether instance 0 had bootstrapped the cluster before the run began;
 * - `joins`: whether the node joins later instead of being an initial member.
 *
 * A run that `paxos check` has found names its model instead, and the steps that complete without events:
 *
 * ```json
 * {"trace":1,"check":"decision","bug":"own-value-wins","shortcuts":["saves"],"founded":true,"nodes":[...]}
 * ```
 *
 * Then comes a line for each event, in order:
 *
 * ```json
 * {"event":3,"at_ms":0.8,"kind":"deliver",
 *  "datagram":{"from":"A","to":"B","type":"prepare","text":"{...}","sent_at":2},"nodes":{}}
 * ```
 *
 * - `event`: its number, from 1;
 * - `kind`: what happened, with the keys of `WorldEvent`: `deliver`, `duplicate` and `drop` have a `datagram`, the
 *   others name a `node`, a `client`, or both ends of a connection;
 * - `datagram`: `text` is what is on the wire, `sent_at` the event that sent it, 0 for the start; `again`, beside it:
 *   the same datagram arrives once more later, and no event says that it was duplicated;
 * - `nodes`: the nodes that the event has changed, each with its durable state as it has it in memory
 *   (`instance_number`, `members`, `machine`, `promised_id`, `accepted_id`, `accepted_value`), or null if it is down.
 *
 * The last line gives the verdict:
 *
 * ```json
 * {"verdict":"ok","message":null,"events":1655,"virtual_ms":30012.5}
 * ```
 *
 * - `verdict`: `ok`, or the kind of violation, which `message` describes.
 *
 * @module
 */
import { wholeStateOf } from "../world/logging.ts";
import { type NodeState, sameState } from "../../node/node_state.ts";
import type { Cluster } from "../world/cluster.ts";
import type { Violation } from "../world/events.ts";
import { Replay } from "../shrink/replay.ts";
import { type Act, type Letter, LetterBook, type Schedule } from "../shrink/schedule.ts";
import { Storm } from "../storms/storm.ts";
import type { Genes, StormResult, Subject } from "../storms/subject.ts";
import type { World } from "../world/world.ts";

/** The version of the schema. */
export const TRACE_FORMAT = 1;

/** The description of a storm in its trace. */
export interface TraceTitle {
  /** The storm's seed. */
  readonly seed: number;
  /** The name of the planted bug, if any. */
  readonly bug: string | null;
}

/** Runs a storm and writes its trace line by line. */
export function traceStorm(
  genes: Genes,
  subject: Subject,
  { seed, bug }: TraceTitle,
  write: (line: string) => void,
): StormResult {
  let count = 0;
  const storm: Storm = new Storm(genes, subject, (event, atMs) => {
    const what = "datagram" in event ? { ...event, datagram: datagramToJson(log.get(event.datagram)) } : event;
    log.update(++count, event.kind === "duplicate" ? event.datagram : null);
    write(JSON.stringify({ event: count, at_ms: atMs, ...what, nodes: states.changed() }));
  });
  const log = new LetterBook(storm.world);
  const states = new States(storm.world);
  const chance = [[0, genes.seed], ...genes.forks.map((fork) => [fork.atEvent, fork.seed])];
  write(JSON.stringify({ trace: TRACE_FORMAT, seed, bug, chance, ...clusterToJson(storm.cluster) }));
  const result = storm.run();
  write(lastLine(result.violation, result.events, result.virtualMs));
  return result;
}

/** Plays a schedule and writes its trace line by line. `header` is the first line. */
export function traceSchedule(
  schedule: Schedule,
  subject: Subject,
  header: Readonly<Record<string, unknown>>,
  violation: Violation | null,
  write: (line: string) => void,
): void {
  const run = new Replay(schedule, subject);
  const states = new States(run.world);
  write(JSON.stringify({ trace: TRACE_FORMAT, ...header, ...clusterToJson(schedule) }));
  let count = 0;
  for (const event of schedule.events) {
    const { act, atMs } = run.step(event) ?? event;
    write(JSON.stringify({ event: ++count, at_ms: atMs, ...actToJson(act), nodes: states.changed() }));
  }
  write(lastLine(violation, count, run.world.nowMs));
}

function clusterToJson({ founded, hosts }: Cluster): Readonly<Record<string, unknown>> {
  const nodes = hosts.map(({ name, joins, clock }) => (
    { node: name, joins, clock_rate: clock.rate, clock_offset_ms: clock.offsetMs }
  ));
  return { founded, nodes };
}

function lastLine(violation: Violation | null, events: number, virtualMs: number): string {
  const verdict = { verdict: violation?.kind ?? "ok", message: violation?.message ?? null };
  return JSON.stringify({ ...verdict, events, virtual_ms: virtualMs });
}

function actToJson(act: Act): Readonly<Record<string, unknown>> {
  if (act.kind !== "deliver") return act;
  return { kind: act.kind, datagram: datagramToJson(act.letter), ...(act.again && { again: true }) };
}

function datagramToJson({ from, to, type, text, sentBy }: Letter): Readonly<Record<string, unknown>> {
  return { from, to, type, text, sent_at: sentBy };
}

/** The last known state of each node. */
class States {
  #last = new Map<string, NodeState | null>();

  constructor(readonly world: World) {
    this.changed();
  }

  /** Returns the nodes that have changed since the last call. */
  changed(): Readonly<Record<string, unknown>> {
    const changed: Record<string, unknown> = {};
    for (const { name, node } of this.world.hosts.values()) {
      const before = this.#last.get(name) ?? null;
      const now = node && wholeStateOf(node);
      if (before === now || (before !== null && now !== null && sameState(before, now))) continue;
      this.#last.set(name, now);
      changed[name] = now && stateToJson(now);
    }
    return changed;
  }
}

function stateToJson({ instanceNumber, snapshot, acceptor }: NodeState): Readonly<Record<string, unknown>> {
  return {
    instance_number: instanceNumber,
    members: snapshot.members.members.map(({ name }) => name),
    machine: snapshot.machine,
    promised_id: acceptor.promisedId,
    accepted_id: acceptor.acceptedId,
    accepted_value: acceptor.acceptedValue,
  };
}
