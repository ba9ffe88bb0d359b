import type { Message, NodeEvent, NodeLog } from "../server/log.ts";
import { Counts } from "./counts.ts";
import { eventFields, logLine } from "./event_json.ts";

/** How many clients can read the events at the same time. */
const MAX_READERS = 16;
/** How many events wait for a slow reader. Further ones are skipped. */
const MAX_WAITING = 2048;
/** How long to wait before a comment is sent instead of an event, in milliseconds. It shows readers that the node is still there. */
const PING_MS = 10_000;

/** A client that reads the events. */
interface Reader {
  readonly stream: ReadableStreamDefaultController<string>;
  missed: number;
}

/** Returns the fields of `state` that are not on the disk: the members and the lease. */
export type Surroundings = () => Readonly<Record<string, unknown>>;

/**
 * Sends the events of a node as server-sent events. Each is a JSON object as in `serve --log json`. After each save it sends `state`. A
 * reader that is too slow misses events, and is told how many.
 */
export class EventFeed implements NodeLog {
  readonly #readers = new Set<Reader>();
  #pings: ReturnType<typeof setTimeout> | undefined;

  /** `name` is the name of the node. */
  constructor(readonly name: string) {}

  readonly counts: Counts = new Counts();
  /** Additional fields of each state. */
  surroundings: Surroundings = () => ({});

  /** Messages are only needed while somebody reads. */
  get showsMessages(): boolean {
    return this.#readers.size > 0;
  }

  /** A message has left. */
  sent(to: string, message: Message): void {
    this.#tell("sent", { to, message });
  }

  /** A message has come. */
  received(from: string, message: Message): void {
    this.#tell("received", { from, message });
  }

  /** Something has happened. */
  event(event: NodeEvent): void {
    this.counts.add(event);
    if (this.#readers.size === 0) return;
    if (event.kind === "saved") this.#tell("state", { ...this.surroundings(), ...eventFields(event) });
    else this.#tell(event.kind, eventFields(event));
  }

  /** Returns a stream for another reader, which begins with the state; `null` if there are too many readers. */
  open(state: Readonly<Record<string, unknown>>): ReadableStream<string> | null {
    if (this.#readers.size >= MAX_READERS) return null;
    let reader: Reader;
    return new ReadableStream({
      start: (stream) => {
        reader = { stream, missed: 0 };
        this.#readers.add(reader);
        stream.enqueue(toMessage(logLine(this.name, "state", { ...this.surroundings(), ...state, save_ms: null })));
        this.#schedulePing();
      },
      cancel: () => this.#forget(reader),
    }, new CountQueuingStrategy({ highWaterMark: MAX_WAITING }));
  }

  /** Ends all streams. */
  close(): void {
    for (const reader of this.#readers) reader.stream.close();
    this.#readers.clear();
    clearTimeout(this.#pings);
  }

  #tell(event: string, fields: Readonly<Record<string, unknown>>): void {
    if (this.#readers.size === 0) return;
    this.#send(toMessage(logLine(this.name, event, fields)));
    this.#schedulePing();
  }

  #send(text: string): void {
    for (const reader of this.#readers) {
      const { stream, missed } = reader;
      const room = stream.desiredSize ?? 0;
      if (room < (missed > 0 ? 2 : 1)) {
        reader.missed++;
        continue;
      }
      if (missed > 0) stream.enqueue(toMessage(logLine(this.name, "missed", { count: missed })));
      reader.missed = 0;
      stream.enqueue(text);
    }
  }

  #schedulePing(): void {
    clearTimeout(this.#pings);
    this.#pings = setTimeout(() => {
      this.#send(": ping\n\n");
      this.#schedulePing();
    }, PING_MS);
  }

  #forget(reader: Reader): void {
    this.#readers.delete(reader);
    if (this.#readers.size === 0) clearTimeout(this.#pings);
  }
}

/** Formats a line of JSON as a server-sent event. */
function toMessage(line: string): string {
  return `data: ${line}\n\n`;
}
