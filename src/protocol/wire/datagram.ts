// A datagram is one JSON object. It contains the name of the cluster, so that messages from other clusters are ignored.
import { fromJson, tryParse } from "../../common/json.ts";
import type { Entry } from "../../store/entry.ts";
import type { PeerMessage } from "../messages.ts";
import type { ClientRequest, ClientResponse } from "../requests.ts";
import { clientRequest, clientResponse } from "./client_shapes.ts";
import { peerMessage } from "./peer_shapes.ts";
import { PROTOCOL_VERSION } from "../../store/protocol_version.ts";
import { anything, listOf, openRecord, record, text, type Validator, whole } from "./shapes.ts";

/** The first fields of every datagram from a node. */
export interface Sender {
  /** The cluster's name. */
  readonly cluster: string;
  /** The node's name. */
  readonly from: string;
  /** The sender's lease duration; 0 without leases. */
  readonly leaseWindowMs: number;
}

/** The content of a datagram. */
export type Decoded =
  | ({ readonly kind: "peer"; readonly message: PeerMessage } & Sender)
  /** From a node that this one cannot work with. `protocol` is `null` if the datagram names none. */
  | {
    readonly kind: "other_protocol";
    readonly cluster: string;
    readonly from: string;
    readonly protocol: number | null;
  }
  | { readonly kind: "requests"; readonly cluster: string; readonly requests: readonly ClientRequest[] }
  | { readonly kind: "responses"; readonly cluster: string; readonly responses: readonly ClientResponse[] }
  /** A malformed datagram. `requestId` is set if a refusal can be addressed to the request. */
  | { readonly kind: "bad"; readonly reason: string; readonly cluster?: string; readonly requestId?: string };

/** A reserved cluster name that lets a client address any cluster. */
export const ANY_CLUSTER = "";

/** Maximum size of a batch of requests or responses, in UTF-16 units. A longer item is sent alone. */
export const MAX_PACKED_UNITS = 16_000;
/** Maximum size of a batch sent to another host, chosen to avoid IP fragmentation. */
export const MAX_REMOTE_UNITS = 900;

/** Encloses a chunk's text, which follows the object. Inside of it, that JSON text would be escaped a second time. */
const CHUNK_MARK = "\f";

/**
 * A node that knows nothing of `protocol` would ignore that field, and vote. It drops these datagrams because they lack
 * a field named `leaseWindowMs`, so that name must not return.
 */
export function encodePeerMessage(message: PeerMessage, { cluster, from, leaseWindowMs }: Sender): string {
  const names = `"cluster":${JSON.stringify(cluster)},"from":${JSON.stringify(from)}`;
  const start = `{${names},"protocol":${PROTOCOL_VERSION},"leaseMs":${leaseWindowMs},"message":`;
  if (message.type !== "chunk") return `${start}${messageJson(message)}}`;
  return `${start}${JSON.stringify({ ...message, text: undefined })}}${CHUNK_MARK}${message.text}${CHUNK_MARK}`;
}

/** Packs requests to one node into as few datagrams as possible, in their order. */
export function encodeRequests(
  requests: readonly ClientRequest[],
  cluster: string,
  maxUnits = MAX_PACKED_UNITS,
): string[] {
  return pack("requests", requests.map((request) => JSON.stringify(request)), cluster, maxUnits);
}

/** Packs responses to one client into as few datagrams as possible, in their order. */
export function encodeResponses(
  responses: readonly ClientResponse[],
  cluster: string,
  maxUnits = MAX_PACKED_UNITS,
): string[] {
  return pack("responses", responses.map(responseJson), cluster, maxUnits);
}

/** A shorter answer of a query gains nothing from being sent parsed. */
const MIN_PARSED_UNITS = 300;

/** Returns a response as JSON. A batch's long answers are JSON already, and are inserted without being escaped. */
function responseJson(response: ClientResponse): string {
  if (response.result !== "value" || response.answers === undefined) return JSON.stringify(response);
  const { answers, ...rest } = response;
  const texts = answers.map((answer) =>
    typeof answer === "string" && answer.length >= MIN_PARSED_UNITS ? `[${answer}]` : JSON.stringify(answer)
  );
  return `${JSON.stringify(rest).slice(0, -1)},"answers":[${texts.join(",")}]}`;
}

const clusterName = text(100);
const peerHeader = openRecord({ cluster: clusterName, from: text(64, 1), message: anything }, { protocol: whole(1) });
const peerDatagram = openRecord({
  cluster: clusterName,
  from: text(64, 1),
  protocol: whole(1),
  leaseMs: whole(),
  message: peerMessage,
});
const requestsDatagram = record({ cluster: clusterName, requests: listOf(clientRequest) });
const responsesDatagram = openRecord({ cluster: clusterName, responses: listOf(clientResponse) });

/** Parses a datagram. It never throws. */
export function decodeDatagram(text: string): Decoded {
  const json = parseChunk(text) ?? parseMessage(text, true);
  if (typeof json !== "object" || json === null) return { kind: "bad", reason: "it is not JSON" };
  const { cluster, requests, protocol } = json as { cluster?: unknown; requests?: unknown; protocol?: number };
  if ("message" in json && protocol !== PROTOCOL_VERSION && peerHeader(json) === null) {
    const { cluster, from } = json as object as Sender;
    return { kind: "other_protocol", cluster, from, protocol: protocol ?? null };
  }
  const [kind, shape]: readonly [Exclude<Decoded["kind"], "bad">, Validator] = "message" in json
    ? ["peer", peerDatagram]
    : "responses" in json
    ? ["responses", responsesDatagram]
    : ["requests", requestsDatagram];
  const problem = shape(json);
  // Every field has been checked.
  if (problem === null && kind === "peer") {
    const { cluster, from, leaseMs, message } = json as Sender & { leaseMs: number; message: PeerMessage };
    return { kind, cluster, from, leaseWindowMs: leaseMs, message };
  }
  if (problem === null) {
    (json as { kind: string }).kind = kind;
    return json as Decoded;
  }
  const requestId = Array.isArray(requests) && requests.length === 1 ? Object(requests[0]).requestId : undefined;
  return {
    kind: "bad",
    reason: `the datagram${problem}`,
    ...(typeof cluster === "string" && { cluster }),
    ...(typeof requestId === "string" && { requestId }),
  };
}

/**
 * Returns the responses in a datagram from a node; none if it is anything else. It skips the check of nesting that
 * guards a node, which would take as long as parsing a long answer.
 */
export function decodeResponses(text: string): readonly ClientResponse[] {
  try {
    const json = fromJson<{ responses: ClientResponse[] }>(text);
    return responsesDatagram(json) === null ? json.responses : [];
  } catch {
    return [];
  }
}

/** Returns the datagram of a chunk, with the text in its place; `null` for any other datagram. */
function parseChunk(text: string): unknown {
  if (!text.endsWith(CHUNK_MARK)) return null;
  const end = text.indexOf(CHUNK_MARK);
  const json = Object(tryParse(text.slice(0, end)));
  if (json.message?.type !== "chunk" || end === text.length - 1) return null;
  json.message.text = text.slice(end + 1, -1);
  return json;
}

function pack(
  name: "requests" | "responses",
  contents: readonly string[],
  cluster: string,
  maxUnits: number,
): string[] {
  const start = `{"cluster":${JSON.stringify(cluster)},"${name}":[`;
  const datagrams: string[] = [];
  let items = "";
  for (const item of contents) {
    // A unit takes at most three bytes, so this is far below the limit of a datagram.
    if (items !== "" && items.length + item.length > maxUnits) {
      datagrams.push(`${start}${items}]}`);
      items = "";
    }
    items += items === "" ? item : `,${item}`;
  }
  if (items !== "") datagrams.push(`${start}${items}]}`);
  return datagrams;
}

/** Introduces the entry, the last field of an accept. JSON allows a tab there, and `JSON.stringify` never emits one. */
const ENTRY_FIELD = ',"value":\t';

/** A follower applies an entry only after it has parsed the next one, so it needs both. Entries are immutable. */
const ENTRY_TEXTS = new WeakMap<Entry, string>();

/**
 * Returns an entry as JSON on one line. Only its proposer encodes it: that text goes into the accept for every peer,
 * and into the state file of every node.
 */
export function entryJson(entry: Entry): string {
  let json = ENTRY_TEXTS.get(entry);
  if (json === undefined) ENTRY_TEXTS.set(entry, json = JSON.stringify(entry));
  return json;
}

/** Returns a message as JSON. */
export function messageJson(message: unknown): string {
  const { type, value } = Object(message) as { type?: unknown; value: Entry };
  if (type !== "accept" || !(value instanceof Object)) return JSON.stringify(message);
  const otherFields = JSON.stringify({ ...message as object, value: undefined });
  return `${otherFields.slice(0, -1)}${ENTRY_FIELD}${entryJson(value)}}`;
}

/**
 * Parses a message, or with `isWrapped` an object whose last field is a `message`. Returns `null` if the text is not
 * JSON. The entry of an accept keeps its text, so validation must not change it.
 */
export function parseMessage(text: string, isWrapped = false): unknown {
  const start = text.indexOf("\t") + 1;
  const end = isWrapped ? "}}" : "}";
  if (start === 0 || !text.endsWith(ENTRY_FIELD, start) || !text.endsWith(end)) return tryParse(text);
  try {
    // The entry is parsed by itself, so the text that is kept cannot mean anything else. Users choose none of the
    // names.
    const json = text.slice(start, -end.length);
    const entry = JSON.parse(json);
    const parsed = JSON.parse(`${text.slice(0, start)}0${end}`);
    const message = isWrapped ? parsed.message : parsed;
    if (message.type !== "accept" || message.value !== 0) return tryParse(text);
    message.value = entry;
    // A state file has one save on each line, in UTF-8.
    if (!json.includes("\n") && json.isWellFormed()) ENTRY_TEXTS.set(entry, json);
    return parsed;
  } catch {
    return tryParse(text);
  }
}
