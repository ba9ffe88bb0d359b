// The client protocol over HTTP: `POST /rpc?node=NAME`, with one request as its body.
import type { ClientResponse } from "../requests.ts";
import { clientResponse } from "./client_shapes.ts";
import { name } from "./entry_shapes.ts";
import { listOf, openRecord, orNull, type Shape, text } from "./shapes.ts";

/** How long a node holds a long poll. A client that hears nothing for longer knows that the connection is dead. */
export const HOLD_MS = 10_000;

export interface RelayReply {
  /** The node that has received the HTTP request. */
  readonly via: string;
  readonly members: readonly string[];
  /** `null` if the named node has not answered yet. The client then repeats the request. */
  readonly response: ClientResponse | null;
  /** The first prefix that the token may read; empty if it may read every key. */
  readonly readable?: string | undefined;
  /** A checksum of the token's rights, which the client sends back as `?rights`. */
  readonly rights?: string;
  /** Asking it first saves a redirect. */
  readonly master?: string | null;
}

export const relayReply: Shape<RelayReply> = openRecord(
  { via: name, members: listOf(name), response: orNull(clientResponse) },
  { readable: text(), rights: text(), master: orNull(name) },
);
