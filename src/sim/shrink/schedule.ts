// A run as plain data, without its random numbers. Datagrams are identified by their properties, not by number. So the
// events can be played on another cluster, for example without a bug.
import type { Cluster } from "../world/cluster.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Violation, WorldEvent } from "../world/events.ts";
import { Storm } from "../storms/storm.ts";
import type { Genes, StormResult, Subject } from "../storms/subject.ts";
import type { World } from "../world/world.ts";
import type { Shortcut } from "../world/world_options.ts";

/** Identifies a datagram by its properties. */
export interface Letter extends Pick<Datagram, "from" | "to" | "type" | "text"> {
  /** The ID of the event that sent it; 0 is the start. */
  readonly sentBy: number;
}

/** An event of a schedule. */
export type Act =
  | Exclude<WorldEvent, { readonly datagram: number }>
  /** A datagram arrives. `again` means that it will arrive once more. Datagrams that are never delivered are lost. */
  | { readonly kind: "deliver"; readonly letter: Letter; readonly again: boolean };

/** An event with its time. */
export interface ScheduledEvent {
  /** Ascending numbers from 1. They stay the same when other events are removed. */
  readonly id: number;
  /** The earliest time, in milliseconds. */
  readonly atMs: number;
  /** What happens. */
  readonly act: Act;
}

/** A run that can be replayed, as plain data. */
export interface Schedule extends Cluster {
  /** The number of clients. */
  readonly clients: number;
  /** Steps that complete immediately, without events. */
  readonly shortcuts: readonly Shortcut[];
  /** The kind of violation to look for. Liveness is checked by a liveness phase after the last event. */
  readonly judge: Violation["kind"];
  /** The earliest start of the liveness phase, in milliseconds. */
  readonly calmFromMs: number;
  /** The events. */
  readonly events: readonly ScheduledEvent[];
}

/** Records the content and origin of each datagram in a running world, by ID. */
export class LetterBook {
  #datagrams = new Map<number, Letter>();

  /** Also records the datagrams that are already in flight. */
  constructor(readonly world: World) {
    this.update(0);
  }

  /** Records the datagrams of an event. `copied` is the original if the event duplicated one. */
  update(sentBy: number, copied: number | null = null): void {
    for (const [number, datagram] of this.world.inFlight) {
      if (this.#datagrams.has(number)) continue;
      const original = copied === null ? undefined : this.#datagrams.get(copied);
      this.#datagrams.set(number, original ?? letterOf(datagram, sentBy));
    }
  }

  /** Duplicates of a datagram return the same object. */
  get(number: number): Letter {
    return this.#datagrams.get(number)!;
  }
}

/** Describes a datagram by content and origin, so that a replay can match it. */
export function letterOf({ from, to, type, text }: Omit<Letter, "sentBy">, sentBy: number): Letter {
  return { from, to, type, text, sentBy };
}

/** Runs a storm and records it. */
export function record(genes: Genes, subject: Subject): { readonly result: StormResult; readonly schedule: Schedule } {
  const events: ScheduledEvent[] = [];
  let faultPhaseLength = 0;
  const storm: Storm = new Storm(genes, subject, (event, atMs) => {
    const id = events.length + 1;
    const act = actOf(event, log);
    if (act !== null) events.push({ id, atMs, act });
    if (storm.raging) faultPhaseLength = events.length;
    log.update(act === null ? id - 1 : id, event.kind === "duplicate" ? event.datagram : null);
  });
  const log = new LetterBook(storm.world);
  const result = storm.run();
  const judge = result.violation?.kind ?? "agreement";
  return {
    result,
    schedule: {
      ...storm.cluster,
      clients: storm.world.clients.length,
      shortcuts: [],
      judge,
      calmFromMs: storm.stormMs,
      // A replay has its own liveness phase if it needs one.
      events: markRepeated(judge === "liveness" ? events.slice(0, faultPhaseLength) : events),
    },
  };
}

function actOf(event: WorldEvent, log: LetterBook): Act | null {
  switch (event.kind) {
    case "drop":
    case "duplicate":
      return null;
    case "deliver":
      return { kind: "deliver", letter: log.get(event.datagram), again: false };
    case "crash":
      return { ...event, saved: log.world.hosts.get(event.node)!.disk.torn === null };
    default:
      return event;
  }
}

function markRepeated(events: readonly ScheduledEvent[]): ScheduledEvent[] {
  const later = new Set<Letter>();
  return events.toReversed().map((event) => {
    const { act } = event;
    if (act.kind !== "deliver") return event;
    const again = later.has(act.letter);
    later.add(act.letter);
    return { ...event, act: { ...act, again } };
  }).toReversed();
}
