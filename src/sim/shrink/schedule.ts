// A run as plain data, without its random numbers. Datagrams are identified by their properties, not by number. So the events can be played
// on another cluster, for example without a bug.
import type { Cluster } from "../world/cluster.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Violation, WorldEvent } from "../world/events.ts";
import { Storm } from "../storm.ts";
import type { Genes, StormResult, Subject } from "../subject.ts";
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
  /** What happens automatically. */
  readonly shortcuts: readonly Shortcut[];
  /** The kind of violation to look for. Liveness is checked by a calm after the last event. */
  readonly judge: Violation["kind"];
  /** The earliest start of the calm, in milliseconds. */
  readonly calmFromMs: number;
  /** The events. */
  readonly events: readonly ScheduledEvent[];
}

/** Identifies the datagrams of a running world. */
export class LetterBook {
  #letters = new Map<number, Letter>();

  /** The world may already be running. */
  constructor(readonly world: World) {
    this.update(0);
  }

  /** Remembers the datagrams of an event. `copied` is the original if the event duplicated one. */
  update(sentBy: number, copied: number | null = null): void {
    for (const [number, datagram] of this.world.inFlight) {
      if (this.#letters.has(number)) continue;
      const original = copied === null ? undefined : this.#letters.get(copied);
      this.#letters.set(number, original ?? letterOf(datagram, sentBy));
    }
  }

  /** Returns the letter of a datagram. Copies share the same object. */
  get(number: number): Letter {
    return this.#letters.get(number)!;
  }
}

/** The properties of a datagram. */
export function letterOf({ from, to, type, text }: Datagram, sentBy: number): Letter {
  return { from, to, type, text, sentBy };
}

/** Runs a storm and records it. */
export function record(genes: Genes, subject: Subject): { readonly result: StormResult; readonly schedule: Schedule } {
  const events: ScheduledEvent[] = [];
  let stormy = 0;
  const storm: Storm = new Storm(genes, subject, (event, atMs) => {
    const id = events.length + 1;
    const act = actOf(event, book);
    if (act !== null) events.push({ id, atMs, act });
    if (storm.raging) stormy = events.length;
    book.update(act === null ? id - 1 : id, event.kind === "duplicate" ? event.datagram : null);
  });
  const book = new LetterBook(storm.world);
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
      // A replay has its own calm if it needs one.
      events: markRepeated(judge === "liveness" ? events.slice(0, stormy) : events),
    },
  };
}

function actOf(event: WorldEvent, book: LetterBook): Act | null {
  switch (event.kind) {
    case "drop":
    case "duplicate":
      return null;
    case "deliver":
      return { kind: "deliver", letter: book.get(event.datagram), again: false };
    case "crash":
      return { ...event, saved: book.world.hosts.get(event.node)!.disk.torn === null };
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
