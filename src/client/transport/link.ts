// What an `Exchange` shares with the link that carries its requests: sockets, or HTTPS.
import type { AddressBook } from "../../system/net/address_book.ts";
import type { Connection } from "../../system/net/connection.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { AuthFailure } from "../../system/security/auth_failures.ts";
import type { LocalNode } from "../api/local_node.ts";

export interface ExchangeOptions {
  readonly book: AddressBook;
  /** Distinguishes the cluster that the client follows from others with the same name. */
  readonly tracker: { readonly id: string | undefined; accepts(response: ClientResponse): boolean; doubt(): void };
  readonly local?: LocalNode | undefined;
}

/** Carries requests to the nodes, and finishes each with a response that the exchange `accepts`. */
export interface Link {
  /** Called for each transmission that is due. It may be skipped while an earlier one is on its way. */
  send(pending: Pending): void;
  /** Returns whether a long poll needs no retransmissions until the link calls its `resume`. */
  parks?(pending: Pending): boolean;
  /** Called when nobody waits for the response any longer. */
  ended?(pending: Pending): void;
  /** Returns why this node has recently not answered, if that is known. */
  authFailureOf(node: string): AuthFailure | null;
  /** Returns whether the node has recently answered a datagram, while its connection stayed silent. */
  hasSilentConnection?(node: string): boolean;
  /** A key that the client may read, if it may not read all. */
  readonly readableKey?: string | undefined;
  close(): void;
}

/** A request that waits for its response. */
export interface Pending {
  readonly node: string;
  readonly request: ClientRequest;
  /** The requests of the same call to all nodes, including this one. */
  readonly copies: readonly Pending[];
  /** See `queryNameOf`. */
  readonly query: string | undefined;
  readonly beganMs: number;
  readonly deadlineMs: number;
  readonly finish: (response: ClientResponse | null) => void;
  readonly fail: (error: unknown) => void;
  /** Set while a watch waits on its connection without retransmissions. Resumes them. */
  resume?: (() => void) | undefined;
  /** Whether it is sent for another client, which tracks the cluster's ID by itself. */
  readonly isRelayed: boolean;
  /** Whether an open HTTP request carries it. */
  isPosted?: boolean;
  /** Whether the answer of this query, together with the other awaited ones, may overflow the UDP socket's buffer. */
  mayOverflow?: boolean;
  /** Number of transmissions so far. */
  sent: number;
  /** Whether it waits for a connection that is being opened. Unset until it first needs one. */
  isConnecting?: boolean;
  /** Whether the other copies of this large write have stopped waiting for it. */
  isStalled?: boolean;
  /** When it was handed to its connection. */
  queuedAtMs?: number;
  /**
   * Whether it was resent by datagram because its connection was stuck. Its latency then includes the retry delay, and
   * must not raise that delay.
   */
  hasBypassed?: boolean;
  /**
   * Set once the node has said that the response does not fit into a datagram. Called if no connection can be
   * established.
   */
  onNoTcp?: () => void;
  /** The last connection that carried it. */
  connection: Connection | null;
}

/** Returns the request with the tracked cluster's ID, so that a node of another cluster refuses it. */
export function withClusterId({ request, isRelayed }: Pending, { tracker: { id } }: ExchangeOptions): ClientRequest {
  return id === undefined || isRelayed || request.operation === "status" ? request : { ...request, clusterId: id };
}

/** Returns whether the token was refused. The link reports that only if no copy of an update can still be applied. */
export function isDenial(response: ClientResponse): boolean {
  return response.result === "refused" && response.cause === "denied";
}
