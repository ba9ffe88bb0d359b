// Encodes runs as URL fragments, which browsers never send to a server.
import type { Schedule } from "../../sim/shrink/schedule.ts";
import type { Story, StoryEvent } from "../exercises/story.ts";
import type { RunAct, RunEvent } from "./model/moment.ts";
import { Run } from "./model/run.ts";
import type { Start } from "./model/start.ts";
import { runOf } from "./puzzles/board.ts";

/** Everything that determines a run. It lists the actions, and the number of automatic events between them. */
export interface Script {
  readonly start: Start;
  /** The cluster configuration of a recorded run. */
  readonly machines?: Omit<Schedule, "events">;
  /** Actions, and numbers of automatic events. */
  readonly steps: readonly (number | RunEvent)[];
}

export function scriptOf(run: Run, index: number = run.last.index): Script {
  const steps: (number | RunEvent)[] = [];
  for (const event of run.events.slice(0, index)) {
    const last = steps.at(-1);
    if (!event.isAutomatic) steps.push({ ...event, act: short(event.act) });
    else if (typeof last === "number") steps[steps.length - 1] = last + 1;
    else steps.push(1);
  }
  const { events: _, ...machines } = run.schedule;
  return { start: run.start, ...(run.isRecorded && { machines }), steps };
}

/** Plays a script. Throws if it belongs to another version of the lab. */
export function playScript({ start, machines, steps }: Script): Run {
  const run = machines === undefined ? new Run(start) : new Run(start, { ...machines, events: [] });
  for (const step of steps) {
    if (typeof step !== "number") run.act(step.act, step.atMs, step.id);
    else for (let count = 0; count < step && run.next() !== null; count++);
  }
  return run;
}

/** Drops the message text, which replay does not need, to keep links short. */
function short(act: RunAct): RunAct {
  return "letter" in act ? { ...act, letter: { ...act.letter, text: "" } } : act;
}

/** More nodes cannot be drawn legibly. */
const MAX_NODES = 9;
/** More events make the page slow. */
const MAX_EVENTS = 2000;

const MARKS: readonly unknown[] = ["request", "timer", "crash", "restart", "note"];

/** Encodes the run up to moment `index` as URL-safe text. */
export function encodeRun(run: Run, index: number): Promise<string> {
  return pack(scriptOf(run, index));
}

/** Replays an encoded run. Rejects if the text is damaged or comes from another version of the lab. */
export async function decodeRun(text: string): Promise<Run> {
  return playScript(await unpack(text) as Script);
}

/** Encodes the story of a failed exercise as URL-safe text, for `paxos lab --run`. */
export function encodeStory(story: Story): Promise<string> {
  return pack({ story });
}

/** Reverses `encodeRun` or `encodeStory`, whichever wrote the text. Rejects if it is damaged. */
export async function decodeRunOrStory(text: string): Promise<Run | Story> {
  const data = await unpack(text) as Script | { readonly story: unknown };
  return "story" in data ? readStory(data.story) : playScript(data);
}

async function pack(data: object): Promise<string> {
  const packed = await transform(new TextEncoder().encode(JSON.stringify(data)), new CompressionStream("deflate-raw"));
  const binary = Array.from(packed, (byte) => String.fromCharCode(byte)).join("");
  return btoa(binary).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

async function unpack(text: string): Promise<unknown> {
  const binary = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
  const packed = Uint8Array.from(binary, (character) => character.charCodeAt(0));
  return JSON.parse(new TextDecoder().decode(await transform(packed, new DecompressionStream("deflate-raw"))));
}

/** URL-safe replacements for the symbols in move codes. */
const SIGNS = [["!", "n"], ["+", "p"], ["×", "r"], ["∅", "d"]] as const;

/** Encodes a planted bug and puzzle moves as URL-safe text, such as "forget-disk.C1C2Br". */
export function encodeMoves(bug: string, moves: readonly string[]): string {
  return `${bug}.${SIGNS.reduce((text, [sign, letter]) => text.replaceAll(sign, letter), moves.join(""))}`;
}

/** Reverses `encodeMoves`. Throws a `RangeError` if the text is damaged or has more than 99 moves. */
export function decodeMoves(text: string): { readonly bug: string; readonly moves: readonly string[] } {
  const [, bug, codes] = /^([a-z-]+)\.((?:[ABC][1-5nprd]){0,99})$/.exec(text) ?? [];
  if (bug === undefined || codes === undefined) throw new RangeError("invalid move list");
  const moves = codes.match(/../g) ?? [];
  return { bug, moves: moves.map((code) => SIGNS.reduce((one, [sign, letter]) => one.replace(letter, sign), code)) };
}

export function playMoves(text: string): Run {
  const { bug, moves } = decodeMoves(text);
  return runOf(moves, bug);
}

/** The longest run that a link may contain, in bytes. A damaged or hostile link must not fill the memory. */
const MAX_BYTES = 4_000_000;

async function transform(bytes: Uint8Array<ArrayBuffer>, stream: CompressionStream | DecompressionStream) {
  const parts: BlobPart[] = [];
  let size = 0;
  const reader = new Blob([bytes]).stream().pipeThrough(stream).getReader();
  for (let { done, value } = await reader.read(); !done; { done, value } = await reader.read()) {
    size += value!.length;
    if (size > MAX_BYTES) throw new RangeError("the run is too long for a link");
    parts.push(value!);
  }
  return new Uint8Array(await new Blob(parts).arrayBuffer());
}

/** Validates the data of a link, which anybody can write. Throws a `RangeError` if it is not a story. */
function readStory(data: unknown): Story {
  const { title, verdict, nodes, events } = Object(data);
  const isValid = isText(title) && isTexts(verdict) &&
    isTexts(nodes) && nodes.length > 0 && nodes.length <= MAX_NODES && new Set(nodes).size === nodes.length &&
    Array.isArray(events) && events.length <= MAX_EVENTS &&
    events.every((event, index) => isEvent(event, index, nodes));
  if (!isValid) throw new RangeError("the link contains no valid story");
  return { title, verdict, nodes, events };
}

function isEvent(data: unknown, index: number, nodes: readonly string[]): data is StoryEvent {
  const { kind, atMs, node, label, effect, isCause, from, sentBy, sentMs, isLost } = Object(data);
  if (!Number.isFinite(atMs) || !nodes.includes(node)) return false;
  if (!isText(label) || !isText(effect) || typeof isCause !== "boolean") return false;
  if (kind !== "message") return MARKS.includes(kind);
  return nodes.includes(from) && Number.isInteger(sentBy) && sentBy >= -1 && sentBy < index &&
    Number.isFinite(sentMs) && typeof isLost === "boolean";
}

function isText(data: unknown): data is string {
  return typeof data === "string";
}

function isTexts(data: unknown): data is string[] {
  return Array.isArray(data) && data.every(isText);
}
