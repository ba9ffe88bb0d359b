import type { PeerMessage } from "../../protocol/messages.ts";
import { jsonBytes, utf8Bytes } from "../../store/limits.ts";
import {
  type Decoded,
  decodeDatagram,
  encodePeerMessage,
  encodeRequests,
  encodeResponses,
} from "../../protocol/wire/datagram.ts";

/** A decoded payload. */
export type Content = Extract<Decoded, { readonly kind: "peer" | "requests" | "responses" }>;

/**
 * Encoding and decoding cost more than handling a datagram. A sample is enough to exercise the codec and to catch a
 * node that mutates a message after sending it.
 */
const ENCODE_EVERY = 64;

/** A datagram in flight. */
export class Datagram {
  /** The codec remembers the text of an entry, so a change shows only in its plain JSON. */
  #sent: string | null = null;

  /**
   * `id` is its number in this world. `from` and `to` are names of nodes or addresses of clients. `type` is the type of
   * a message, or `requests` or `responses`.
   */
  constructor(
    readonly id: number,
    readonly from: string,
    readonly to: string,
    readonly type: string,
    readonly content: Content,
  ) {
    if (id % ENCODE_EVERY === 0) this.#sent = JSON.stringify(content);
  }

  /** The wire encoding. */
  get text(): string {
    return encode(this.content);
  }

  /** Returns the payload. Sampled datagrams make a round trip through the codec. */
  read(): Decoded {
    if (this.#sent === null) return this.content;
    const isIntact = this.#sent === JSON.stringify(this.content);
    if (!isIntact) throw new Error(`a node has modified a message that was sent: ${this.#sent}`);
    return decodeDatagram(this.text);
  }
}

function encode(content: Content): string {
  switch (content.kind) {
    case "peer":
      return encodePeerMessage(content.message, content);
    case "requests":
      return encodeRequests(content.requests, content.cluster)[0]!;
    case "responses":
      return encodeResponses(content.responses, content.cluster)[0]!;
  }
}

const ENVELOPE_BYTES = 60;
let lastMeasured: { readonly message: PeerMessage; readonly bytes: number } | null = null;

/** Returns the size of a message on the wire. Flow control and the network both ask for it. */
export function sizeOf(message: PeerMessage): number {
  if (message.type === "chunk") return jsonBytes({ ...message, text: "" }) + utf8Bytes(message.text) + ENVELOPE_BYTES;
  if (lastMeasured?.message !== message) lastMeasured = { message, bytes: jsonBytes(message) + ENVELOPE_BYTES };
  return lastMeasured.bytes;
}

/** The address from which workloads and drills send their requests. */
export const APPLICATION = "application";
