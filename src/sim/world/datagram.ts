import {
  type Decoded,
  decodeDatagram,
  encodePeerMessage,
  encodeRequests,
  encodeResponses,
} from "../../wire/datagram.ts";

/** What a datagram says. */
export type Content = Exclude<Decoded, { readonly kind: "bad" }>;

/**
 * Writing and reading a datagram takes longer than all that a node does with it. One in 64 is enough to test the format, and to catch a
 * node that modifies its messages.
 */
const WRITTEN_ONE_IN = 64;

/** A datagram on its way. */
export class Datagram {
  #sent: string | null = null;

  /**
   * `id` is its number in this world. `from` and `to` are names of nodes or addresses of clients. `type` is the type of a message, or
   * `requests` or `responses`.
   */
  constructor(
    readonly id: number,
    readonly from: string,
    readonly to: string,
    readonly type: string,
    readonly content: Content,
  ) {
    if (id % WRITTEN_ONE_IN === 0) this.#sent = this.text;
  }

  /** Its text on the real network. */
  get text(): string {
    return write(this.content);
  }

  /** Returns what the receiver reads. Usually that is the same object. */
  read(): Decoded {
    if (this.#sent === null) return this.content;
    if (this.#sent !== this.text) throw new Error(`a node has modified a message that was sent: ${this.#sent}`);
    return decodeDatagram(this.#sent);
  }
}

function write(content: Content): string {
  switch (content.kind) {
    case "peer":
      return encodePeerMessage(content.message, content);
    case "requests":
      return encodeRequests(content.requests, content.cluster)[0]!;
    case "responses":
      return encodeResponses(content.responses, content.cluster)[0]!;
  }
}
