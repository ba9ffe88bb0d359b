// What flow control needs to know about the messages of a node: how to replace their large parts with references to
// updates that the receiver has, how to fill those in again, and which messages repeat each other.
import type { Operation, Update } from "../../store/operations.ts";
import { MAX_DATAGRAM_BYTES } from "../../store/limits.ts";
import { updateBytes } from "../../store/sizes.ts";
import { type LargeUpdates, updateIn } from "./large_updates.ts";
import type { StreamKind } from "../../protocol/chunks.ts";
import type { HelloMessage, PeerMessage, Slice } from "../../protocol/messages.ts";

/** A shorter value is not replaced, because its reference would be almost as long. */
const MIN_VALUE_UNITS = 100;

/** Names a value by the ID of an update and the index of its step. */
type ValueReference = readonly [id: string, step: number];

/**
 * Returns the message with an ID in place of each large update; the message itself if there is none.
 *
 * A peer may get an update and miss its decision. So in a slice, references replace the values of the updates that the
 * peer `has`.
 */
export function abridge(message: PeerMessage, large: LargeUpdates, has: readonly string[]): unknown {
  const path = pathIn(message);
  if (path.at(-1) === "changes") return has.length === 0 ? message : abridgeChanges(message, large, has);
  return mapList<Operation | Update>(message, path, (items) => {
    const only = items.length === 1 && message.type !== "forward" ? updateIn(items[0]!) : undefined;
    // An update that was accepted before a restart has no ID yet.
    if (only !== undefined && large.of(only) === undefined) {
      const bytes = updateBytes(only);
      if (bytes > MAX_DATAGRAM_BYTES) large.intern(only, bytes);
    }
    const idOf = (item: Operation | Update): string | undefined => {
      const update = updateIn(item);
      return update && large.idOf(update);
    };
    if (!items.some(idOf)) return items;
    return items.map((item) => {
      const id = idOf(item);
      return id === undefined ? item : item.kind === "commit" ? { ...item, call: id } : id;
    });
  });
}

function abridgeChanges(message: PeerMessage, large: LargeUpdates, has: readonly string[]): unknown {
  const references = new Map<unknown, ValueReference>();
  for (const id of has) {
    const update = large.withId(id)?.update;
    for (let step = 0; step < (update?.kind === "transaction" ? update.steps.length : 1); step++) {
      const value = valueOf(update, step);
      if (typeof value === "string" && value.length >= MIN_VALUE_UNITS) references.set(value, [id, step]);
    }
  }
  return references.size === 0 ? message : mapValues(message, (value) => references.get(value) ?? value);
}

/**
 * Reverses `abridge` for unvalidated content. The result lacks the updates that are `missing`, and has `null` for their
 * values.
 */
export function expand(content: unknown, large: LargeUpdates): { message: unknown; missing: string[] } {
  const missing: string[] = [];
  const find = (id: string): Update | undefined => {
    const found = large.withId(id);
    if (found === undefined) missing.push(id);
    else found.phase = "ready";
    return found?.update;
  };
  const path = pathIn(content);
  const isReference = (value: unknown): value is ValueReference =>
    Array.isArray(value) && typeof value[0] === "string" && typeof value[1] === "number";
  const idIn = (item: unknown): unknown => typeof item === "string" ? item : Object(item).call;
  const expandItem = (item: unknown): unknown[] => {
    const id = idIn(item);
    if (typeof id !== "string") return [item];
    const update = find(id);
    return update === undefined ? [] : [id === item ? update : { ...Object(item), call: update }];
  };
  // An entry without IDs stays the same object, and so keeps its text.
  const expandUpdates = (items: unknown[]): unknown[] =>
    items.some((item) => typeof idIn(item) === "string") ? items.flatMap(expandItem) : items;
  const message = path.at(-1) === "changes"
    ? mapValues(content, (value) => isReference(value) ? valueOf(find(value[0]), value[1]) ?? null : value)
    : mapList(content, path, expandUpdates);
  return { message, missing };
}

function valueOf(update: Update | undefined, step: number): unknown {
  return Object(update?.kind === "transaction" ? update.steps[step] : update).value;
}

/** Returns where a message, which may be unvalidated, can have updates or changes. */
function pathIn(message: unknown): readonly string[] {
  const { type } = Object(message) as { type?: unknown };
  if (type === "accept") return ["value", "operations"];
  if (type === "promise") return ["acceptedValue", "operations"];
  return type === "snapshot" || type === "slice" ? ["slice", "changes"] : ["updates"];
}

/** Replaces the list at a path, if there is one, and copies only what changes. */
function mapList<T>(json: unknown, path: readonly string[], map: (list: T[]) => unknown, depth = 0): unknown {
  if (typeof json !== "object" || json === null) return json;
  const key = path[depth];
  if (key === undefined) return Array.isArray(json) ? map(json) : json;
  const before = (json as Record<string, unknown>)[key];
  const after = mapList(before, path, map, depth + 1);
  return after === before ? json : { ...json, [key]: after };
}

/** An instance's changes are the second element of its record, and a row's value is the second element of the row. */
function mapValues(message: unknown, map: (value: unknown) => unknown): unknown {
  const mapSeconds = (list: unknown, map: (second: unknown) => unknown): unknown =>
    Array.isArray(list)
      ? list.map((one) => Array.isArray(one) && one.length > 1 ? one.with(1, map(one[1])) : one)
      : list;
  return mapList(message, pathIn(message), (records) => mapSeconds(records, (changes) => mapSeconds(changes, map)));
}

/** Returns a message's kind of stream, and a key that it shares with the messages that repeat it. */
export function classify(message: PeerMessage): readonly [kind: StreamKind, key: string] {
  if (message.type === "accept" || message.type === "promise") {
    const { type, instanceNumber, proposalId } = message;
    const ticket = message.type === "accept" ? message.ticket : undefined;
    return ["proposal", `${type} ${instanceNumber} ${proposalId.number} ${ticket}`];
  }
  if (message.type === "snapshot") {
    const { slice, answers } = message;
    return slice === undefined ? ["message", `snapshot ${answers}`] : ["slice", keyOfSlice(slice, answers)];
  }
  if (message.type === "slice") return ["slice", keyOfSlice(message.slice, null)];
  if (message.type === "slow_run") return ["message", `run ${message.run.instanceNumber}`];
  if (message.type === "forward") {
    return ["message", `forward ${message.updates[0]?.session} ${message.updates.length}`];
  }
  return ["message", message.type];
}

function keyOfSlice({ page, since }: Slice, answers: string | null): string {
  // The first page comes with the donor's current instance, so `since` differs when it is repeated.
  return JSON.stringify([page?.cursor ?? since, answers]);
}

/**
 * Returns whether a heartbeat says if its sender takes chunks. It does once the echo shows that the peers know each
 * other. A joining node has no initial members, and gets no echo until it is admitted.
 */
export function reportsFlowControl({ hello }: HelloMessage): boolean {
  return hello.echoMs !== undefined || hello.founders === undefined;
}
