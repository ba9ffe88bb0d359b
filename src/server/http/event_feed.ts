import type { Message, NodeEvent, NodeLog } from "../host/log.ts";
import { Counts } from "./counts.ts";
import { eventFields, loggedMessage, logLine } from "./event_json.ts";

/** Events buffered per reader. Further ones are dropped. */
const MAX_BUFFERED = 2048;
/** A longer event counts as several. */
const EVENT_UNITS = 1000;
/** Idle time after which a keepalive comment is sent. */
const PING_MS = 10_000;
const QUORUM_LOST = { change: "quorum_lost", text: "quorum lost: this stream may miss decisions" };
const QUORUM_REGAINED = { change: "quorum_regained", text: "quorum regained" };

interface Audience {
  /** Whether the reader may read every key. */
  readonly hasValues: boolean;
  /** Calls `end` when the reader loses its rights or its place. Returns what to call when it has left. */
  readonly register?: (end: () => void) => () => void;
}

interface Reader {
  readonly hasValues: boolean;
  readonly release: (() => void) | undefined;
  readonly stream: ReadableStreamDefaultController<string>;
  missed: number;
  /** Whether it has received its first state. It gets no other event before that. */
  hasState: boolean;
}

/**
 * Streams a node's events as server-sent events, in the JSON format of `serve --log json`, with a `state` event after
 * each save. A slow reader loses events and receives a `missed` event with their count.
 */
export class EventFeed implements NodeLog {
  readonly #readers = new Set<Reader>();
  #pingTimer: ReturnType<typeof setTimeout> | undefined;
  #hasQuorum = true;

  constructor(readonly name: string) {}

  readonly counts: Counts = new Counts();
  /** Returns the fields added to each `state` event: the members and the lease. */
  extraFields: () => Readonly<Record<string, unknown>> = () => ({});

  /** Whether a restore is unfinished. Events would show its batches, so no reader gets values meanwhile. */
  isRestoring: () => boolean = () => false;

  get showsMessages(): boolean {
    return this.#readers.size > 0;
  }

  sent(to: string, message: Message): void {
    this.#publish("sent", { to, message: loggedMessage(message) });
  }

  received(from: string, message: Message): void {
    this.#publish("received", { from, message: loggedMessage(message) });
  }

  event(event: NodeEvent): void {
    this.counts.add(event);
    if (this.#readers.size === 0) return;
    if (event.kind !== "saved") return this.#publish(event.kind, eventFields(event));
    const state = { ...this.extraFields(), ...eventFields(event) };
    this.#publish("state", state);
    for (const reader of this.#readers) if (!reader.hasState) this.#begin(reader, state);
  }

  /**
   * Tells the readers when the quorum is lost or regained. Streams stay open without a quorum, because they help to
   * diagnose the node.
   */
  reportQuorum(hasQuorum: boolean): void {
    if (hasQuorum !== this.#hasQuorum) this.#publish("cluster", hasQuorum ? QUORUM_REGAINED : QUORUM_LOST);
    this.#hasQuorum = hasQuorum;
  }

  /** Opens a stream that begins with the given state. With `null`, it begins with that of the pending save. */
  open(
    state: Readonly<Record<string, unknown>> | null,
    { hasValues, register }: Audience = { hasValues: true },
  ): ReadableStream<string> {
    let reader: Reader;
    return new ReadableStream({
      start: (stream) => {
        reader = { stream, missed: 0, hasState: false, hasValues, release: register?.(() => this.#end(reader)) };
        this.#readers.add(reader);
        if (state !== null) this.#begin(reader, { ...this.extraFields(), ...state, save_ms: null });
        this.#schedulePing();
      },
      cancel: () => this.#unsubscribe(reader),
    }, { highWaterMark: MAX_BUFFERED, size: (text) => Math.ceil(text.length / EVENT_UNITS) });
  }

  close(): void {
    for (const reader of this.#readers) this.#end(reader);
  }

  #begin(reader: Reader, state: Fields): void {
    reader.hasState = true;
    reader.stream.enqueue(this.#format("state", state, reader.hasValues));
    if (!this.#hasQuorum) reader.stream.enqueue(toServerSentEvent(logLine(this.name, "cluster", QUORUM_LOST)));
  }

  #end(reader: Reader): void {
    reader.stream.close();
    this.#unsubscribe(reader);
  }

  #format(event: string, fields: Readonly<Record<string, unknown>>, hasValues: boolean): string {
    const shown = hasValues && !this.isRestoring() ? fields : withoutValues(event, fields);
    return toServerSentEvent(logLine(this.name, event, shown));
  }

  #publish(event: string, fields: Readonly<Record<string, unknown>>): void {
    if (this.#readers.size === 0) return;
    const texts: string[] = [];
    this.#send(({ hasValues }) => texts[Number(hasValues)] ??= this.#format(event, fields, hasValues));
    this.#schedulePing();
  }

  #send(textFor: (reader: Reader) => string): void {
    for (const reader of this.#readers) {
      const { stream, missed, hasState } = reader;
      if (!hasState) continue;
      const capacity = stream.desiredSize ?? 0;
      if (capacity < (missed > 0 ? 2 : 1)) {
        reader.missed++;
        continue;
      }
      if (missed > 0) stream.enqueue(toServerSentEvent(logLine(this.name, "missed", { count: missed })));
      reader.missed = 0;
      stream.enqueue(textFor(reader));
    }
  }

  #schedulePing(): void {
    clearTimeout(this.#pingTimer);
    this.#pingTimer = setTimeout(() => {
      this.#send(() => ": ping\n\n");
      this.#schedulePing();
    }, PING_MS);
  }

  #unsubscribe(reader: Reader): void {
    reader.release?.();
    this.#readers.delete(reader);
    if (this.#readers.size === 0) clearTimeout(this.#pingTimer);
  }
}

function toServerSentEvent(line: string): string {
  return `data: ${line}\n\n`;
}

/** Returns a log that feeds two others. */
export function tee(first: NodeLog, second: NodeLog): NodeLog {
  return {
    get showsMessages() {
      return first.showsMessages || second.showsMessages;
    },
    sent(to, message) {
      if (first.showsMessages) first.sent(to, message);
      if (second.showsMessages) second.sent(to, message);
    },
    received(from, message) {
      if (first.showsMessages) first.received(from, message);
      if (second.showsMessages) second.received(from, message);
    },
    event: (event) => [first, second].forEach((log) => log.event(event)),
  };
}

type Fields = Readonly<Record<string, unknown>>;

const SHOWN: ReadonlySet<string> = new Set([
  ...["nodes", "master", "master_uid", "lease_remaining_ms", "for_ms", "change", "address", "state_path", "counts"],
  ...["instance_number", "node_instance_number", "promised_id", "accepted_id", "save_ms", "from", "to"],
  ...["keys", "bytes", "total_keys", "total_bytes", "instances_behind"],
]);
const SHOWN_OF_MESSAGE: readonly string[] = [
  ...["type", "operation", "result", "outcome", "node"],
  ...["instanceNumber", "proposalId", "promisedId", "acceptedId"],
];
/**
 * Events that are shown in full. `trouble` and `notice` are not, because they can quote a key, or name the calls and
 * collections of a state machine.
 */
const WITHOUT_DATA: readonly string[] = ["cluster", "retired"];
const HIDDEN = "(hidden: needs a token that reads every key)";
/**
 * Hidden fields become `null`, except these: readers have never seen `null` there, so they get a placeholder of the
 * usual type.
 */
const PLACEHOLDERS: Fields = { text: HIDDEN, description: HIDDEN, entry: {}, no_effect: [] };

/**
 * Returns an event for a reader who may not read every key. Fields are listed one by one, so that a new one stays
 * hidden.
 */
export function withoutValues(event: string, fields: Fields): Fields {
  if (WITHOUT_DATA.includes(event)) return fields;
  const shown = Object.entries(fields).map(([name, field]) => {
    if (name === "message") return [name, outlineOf(field as Fields)];
    return [name, SHOWN.has(name) ? field : PLACEHOLDERS[name] ?? null];
  });
  return { ...Object.fromEntries(shown), redacted: true };
}

function outlineOf(message: Fields): Fields {
  const outline = Object.fromEntries(SHOWN_OF_MESSAGE.map((name) => [name, message[name]]));
  return message.type === "accept" ? { ...outline, value: {} } : outline;
}
