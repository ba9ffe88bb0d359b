// A datagram is one JSON object. It contains the name of the cluster, so that messages from other clusters are ignored.
import { tryParse } from "../../common/json.ts";
import type { PeerMessage } from "../messages.ts";
import type { ClientRequest, ClientResponse } from "../requests.ts";
import { clientRequest, clientResponse } from "./client_shapes.ts";
import { peerMessage } from "./peer_shapes.ts";
import { PROTOCOL_VERSION } from "../../store/protocol_version.ts";
import { anything, listOf, openRecord, record, type Shape, text, whole } from "./shapes.ts";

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

/** Approximate length of the response to an update. */
const TYPICAL_RESPONSE_UNITS = 125;
/** Minimum responses per datagram at which chunking by count, without measuring, wastes little space. */
const MIN_CHUNK_COUNT = 100;

/**
 * A node that knows nothing of `protocol` would ignore that field, and vote. It drops these datagrams because they lack
 * a field named `leaseWindowMs`, so that name must not return.
 */
export function encodePeerMessage(message: PeerMessage, { cluster, from, leaseWindowMs }: Sender): string {
  return JSON.stringify({ cluster, from, protocol: PROTOCOL_VERSION, leaseMs: leaseWindowMs, message });
}

/** Packs requests to one node into as few datagrams as possible, in their order. */
export function encodeRequests(
  requests: readonly ClientRequest[],
  cluster: string,
  maxUnits = MAX_PACKED_UNITS,
): string[] {
  return pack("requests", requests, cluster, maxUnits);
}

/** Packs responses to one client into as few datagrams as possible, in their order. */
export function encodeResponses(
  responses: readonly ClientResponse[],
  cluster: string,
  maxUnits = MAX_PACKED_UNITS,
): string[] {
  return pack("responses", responses, cluster, maxUnits);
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
  const json = parse(text);
  if (json === undefined) return { kind: "bad", reason: "it is not JSON" };
  const { cluster, requests, protocol } = json as { cluster?: unknown; requests?: unknown; protocol?: number };
  if ("message" in json && protocol !== PROTOCOL_VERSION && peerHeader(json) === null) {
    const { cluster, from } = json as object as Sender;
    return { kind: "other_protocol", cluster, from, protocol: protocol ?? null };
  }
  const [kind, shape]: readonly [Exclude<Decoded["kind"], "bad">, Shape] = "message" in json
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

function pack(
  name: "requests" | "responses",
  contents: readonly unknown[],
  cluster: string,
  maxUnits: number,
): string[] {
  // Fast path: responses to updates are short, and one JSON.stringify call is faster than one per response.
  const count = Math.floor(maxUnits / TYPICAL_RESPONSE_UNITS);
  if (Object(contents[0]).result === "proposed" && count >= MIN_CHUNK_COUNT && contents.length > count) {
    const parts = Array.from({ length: Math.ceil(contents.length / count) }, (_, at) => at * count);
    return parts.flatMap((from) => pack(name, contents.slice(from, from + count), cluster, maxUnits));
  }
  if (Object(contents[0]).result === "proposed" && contents.length <= count) {
    const all = JSON.stringify(contents);
    if (all.length <= maxUnits || contents.length === 1) {
      return [`{"cluster":${JSON.stringify(cluster)},"${name}":${all}}`];
    }
  }
  const datagrams: string[] = [];
  let texts: string[] = [];
  let units = 0;
  const flush = () => {
    if (texts.length > 0) datagrams.push(`{"cluster":${JSON.stringify(cluster)},"${name}":[${texts.join(",")}]}`);
    texts = [];
    units = 0;
  };
  for (const content of contents) {
    const text = JSON.stringify(content);
    // A unit takes at most three bytes, so this is far below the limit of a datagram.
    if (units + text.length > maxUnits) flush();
    texts.push(text);
    units += text.length;
  }
  flush();
  return datagrams;
}

function parse(text: string): object | undefined {
  const json = tryParse(text);
  return typeof json === "object" && json !== null ? json : undefined;
}
