// Events of a node as JSON, for `serve --log json` and `/events`.
import type { Slice } from "../../protocol/messages.ts";
import { describeApplied, describeEntry, whyNoEffect } from "../../store/entry_text.ts";
import type { Entry } from "../../store/entry.ts";
import type { NodeState } from "./node_view.ts";
import type { Message, NodeEvent } from "../host/log.ts";
import { excerptOf, MAX_LOGGED_LENGTH } from "../../store/limits.ts";
import { proposalIdToJson, transferToJson } from "./field_json.ts";

/** The length at which a description cuts values, in characters. */
export const MAX_EXCERPT_LENGTH = 200;

/** Formats an event as one line. `time` is the wall clock in UTC. */
export function logLine(name: string, event: string, fields: Readonly<Record<string, unknown>>): string {
  return JSON.stringify({ time: new Date().toISOString(), node: name, event, ...fields });
}

/** Returns the fields of an event without its kind. */
export function eventFields(event: NodeEvent): Record<string, unknown> {
  switch (event.kind) {
    case "listening":
      return { address: event.address, state_path: event.statePath, instance_number: event.instanceNumber };
    case "chosen":
      return {
        instance_number: event.instanceNumber,
        text: stableText(event.entry),
        entry: event.entry,
        description: describeApplied(event.entry, event.results, MAX_EXCERPT_LENGTH),
        no_effect: event.entry.operations?.map((_, position) => whyNoEffect(event.results, position)) ?? [],
      };
    case "caught_up":
      return { instance_number: event.instanceNumber, from: event.from };
    case "receiving":
      return transferToJson(event);
    case "lease":
      return { change: event.change, master_uid: event.holder, for_ms: roundToMicroseconds(event.forMs) };
    case "notice":
    case "trouble":
    case "retired":
      return { text: event.text };
    case "dropped":
      return { counts: Object.fromEntries(event.counts) };
    case "saved":
      return { ...stateFields(event.state), save_ms: roundToMicroseconds(event.saveMs) };
    case "stopped":
      return {};
  }
}

/**
 * Describes an entry in wording that programs rely on. It cuts only values that are too long for a store without a
 * quota.
 */
function stableText(entry: Entry): string {
  const text = describeEntry(entry);
  return text.length > MAX_LOGGED_LENGTH ? describeEntry(shortened(entry)) : text;
}

/** Returns a message for a log, without what only a large store sends: the content of a slice, and very long values. */
export function loggedMessage(message: Message): Record<string, unknown> {
  const slice = "slice" in message ? message.slice : undefined;
  return shortened({ ...message, ...(slice && { slice: summaryOf(slice) }) });
}

function summaryOf({ since, upTo, changes, page }: Slice): Record<string, number> {
  const count = changes.reduce((sum, [, { length }]) => sum + length, 0);
  return { since, upTo, changes: count, keys: page?.rows.length ?? 0, leases: page?.leases.length ?? 0 };
}

/** Cuts the texts that are too long for a log. Programs may rely on shorter ones being whole. */
function shortened<T>(json: T): T {
  if (typeof json === "string") return json.length > MAX_LOGGED_LENGTH ? excerptOf(json) as T : json;
  if (typeof json !== "object" || json === null) return json;
  if (Array.isArray(json)) return json.map(shortened) as T;
  return Object.fromEntries(Object.entries(json).map(([key, value]) => [key, shortened(value)])) as T;
}

/**
 * Returns a durable state, with the same names as in a trace of the simulator. Of a large store it has only the size.
 */
export function stateFields({ instanceNumber, snapshot, acceptor }: NodeState): Record<string, unknown> {
  const { promisedId, acceptedId, acceptedValue } = acceptor;
  const { machine, digest } = snapshot;
  return {
    node_instance_number: instanceNumber,
    ...(digest === undefined ? { state: machine } : { state: null, keys: digest.keys, bytes: digest.bytes }),
    promised_id: proposalIdToJson(promisedId),
    accepted_id: proposalIdToJson(acceptedId),
    accepted: acceptedValue,
  };
}

function roundToMicroseconds(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}
