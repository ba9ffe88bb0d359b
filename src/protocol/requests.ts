// The requests of clients, as plain data. The responses are re-exported, so that one import covers the client protocol.
import type { BatchCommand, EarlierUpdate, RangeChange, SessionTag } from "../store/operations.ts";
import type { Command } from "../store/state_machine.ts";
import type { Step } from "../store/steps.ts";
import type { QueryPosition, StatusResult } from "./responses.ts";
import type { PeerReport } from "./status_reports.ts";

export type * from "./responses.ts";
export type * from "./status_reports.ts";

/** A client whose request IDs begin like this never uses one for two requests. */
export const OPEN_ID = "+";

/**
 * A status request whose ID begins like this gets a brief answer, which fits in one packet.
 */
export const BRIEF_ID = `${OPEN_ID}brief:`;

/** Marks a client's question for `BRIEF_ID`. */
export const BRIEF: unique symbol = Symbol("brief");

/**
 * Asks what the cluster supports. A small call must not need more, because some tunnels drop large packets. It also
 * serves as options of `client.status`.
 */
export const BRIEF_STATUS = { operation: "status", reach: false, [BRIEF]: true } as const;

/** The built-in query that checks the items of a backup. They are its argument, so it may exceed `MAX_QUERY_UNITS`. */
export const CHECK_QUERY = ".check";

/**
 * A read whose ID begins like this is answered although a restore has closed its keys. It is no field, because nodes
 * refuse fields that they do not know, and elections must go on during an upgrade.
 */
const UNCHECKED_ID = `${OPEN_ID}unchecked:`;

/** Marks a client's question for `UNCHECKED_ID`. It is registered, because the npm package has two bundles. */
export const UNCHECKED: unique symbol = Symbol.for("paxos.unchecked");

/** The options of a read by a restore, an archive's follower or an election, or of one that only probes a node. */
export const EVEN_IF_CLOSED: object = { [UNCHECKED]: true };

/** A question that the HTTP service relays has the ID of its client's request. */
export function idPrefixOf(question: object): string {
  const { requestId = "" } = question as Partial<Request<string>>;
  if (UNCHECKED in question || isUnchecked({ requestId })) return UNCHECKED_ID;
  return BRIEF in question || requestId.startsWith(BRIEF_ID) ? BRIEF_ID : OPEN_ID;
}

export function isUnchecked({ requestId }: { readonly requestId: string }): boolean {
  return requestId.startsWith(UNCHECKED_ID);
}

/**
 * Appended to the ID of a read sent over TCP. A node answers duplicates of a pending request only once, possibly by a
 * datagram that cannot get through, so the TCP copy needs its own ID.
 */
export const TCP_ID_SUFFIX = "~";

/** A request that a node answers at once, in one small packet, without a quorum. No chain is this long. */
export const PING = { operation: "explain", instanceNumber: 2 ** 40 } as const;

/** Checks the node of the live queries: a linearizable read that any token may make, and that has a small answer. */
export const LIVE_CHECK = { operation: "leases", lease: "live-check", timeoutMs: 5000 } as const;

export function isLiveCheck(request: { readonly operation: string; readonly lease?: unknown }): boolean {
  return request.operation === LIVE_CHECK.operation && request.lease === LIVE_CHECK.lease;
}

/** A distant peer misses the deadline of a status request, so it also counts if it was heard this recently. */
const HEARD_MS = 3000;

export function isHeard({ answers, heardMs }: PeerReport): boolean {
  return answers || (heardMs ?? Infinity) < HEARD_MS;
}

export function hasQuorum({ members, peers, votes, reachesQuorum }: StatusResult): boolean {
  const heard = peers.filter(isHeard);
  return reachesQuorum ?? (votes && 2 * (heard.length + 1) > members.length);
}

/** What every request contains. */
export interface Request<Operation extends string> {
  /** The operation. */
  readonly operation: Operation;
  /** A random ID that identifies the request. */
  readonly requestId: string;
  /**
   * The cluster that the request is for. A node of another cluster refuses it with the cause `other_cluster`, unless it
   * asks for the status.
   */
  readonly clusterId?: string;
}

/** Opens a session. Updates in a session can safely be resent, to any node. */
export interface OpenRequest extends Request<"open"> {
  /** Asks for a session even under overload, to renew or revoke key leases. */
  readonly renews?: boolean;
}

/** An update as a client sends it. The node that receives it converts it into an `Update`. */
export interface ClientUpdate extends Command {
  /** The session of the update. */
  readonly session: SessionTag;
  /** Makes the update a transaction on the store. `value` is then `null`, and the other command fields are absent. */
  readonly steps?: readonly Step[];
  /** With no steps: the store's quota from the next instance on, in bytes. */
  readonly quota?: number;
  /**
   * Lets the steps write the keys of a machine.
   *
   * @internal
   */
  readonly restores?: boolean;
  /**
   * Closes, keeps or opens the range of a restore in batches.
   *
   * @internal
   */
  readonly range?: RangeChange;
  /**
   * A later command with the same key and HTTP token gets this one's answer.
   *
   * @internal
   */
  readonly idempotencyKey?: string;
  /**
   * Commands that a client has sent together. `value` is from `batchCommand`, and the result is a list of
   * `BatchResult`.
   *
   * @internal
   */
  readonly batch?: readonly BatchCommand[];
}

/** Proposes an update. */
export interface ProposeRequest extends Request<"propose"> {
  /** The update. */
  readonly update: ClientUpdate;
  /** An earlier update that this one must not overtake. The code `out_of_order` says that it would have. */
  readonly after?: EarlierUpdate;
  /**
   * The name of the HTTP token to which a call's time is charged.
   *
   * @internal
   */
  readonly token?: string;
  /** How long the node may try, in milliseconds. */
  readonly timeoutMs: number;
}

/**
 * The last answer of a live query that a client has.
 *
 * @internal
 */
export interface SeenAnswer {
  readonly ranAt: QueryPosition;
  readonly hash: number;
}

/** Reads a value. */
export interface GetRequest extends Request<"get"> {
  /** The key to read. Absent for the default key. */
  readonly key?: string;
  /**
   * The name of the HTTP token to which a call's time is charged.
   *
   * @internal
   */
  readonly token?: string;
  /**
   * Makes a local read of a query wait for a later answer that differs. The node stays silent if there is none. Send it
   * only after a response with `ranAt`.
   *
   * @internal
   */
  readonly after?: SeenAnswer;
  /**
   * Queries to run instead of `key`, behind one read barrier.
   *
   * @internal
   */
  readonly batch?: readonly string[];
  /**
   * Lets a node that has applied this instance answer without asking its peers.
   *
   * @internal
   */
  readonly atLeast?: number;
  /** Whether the node may answer at once with its own value, which may be out of date. */
  readonly local: boolean;
  /** How long the node may try, in milliseconds. */
  readonly timeoutMs: number;
}

/** Reads a key or a prefix of the store, with metadata. */
export interface ListRequest extends Request<"list"> {
  /** The key or prefix. */
  readonly key: string;
  /** Whether to read all keys that begin with `key`. The empty prefix includes the default key. */
  readonly prefix: boolean;
  /** Whether to send empty values. */
  readonly keysOnly?: boolean;
  /**
   * Asks for a page of at most this many keys. It also ends at about 500 kB, but has at least one key. Without it, a
   * list above 2 MB is refused as `too_large`.
   */
  readonly limit?: number;
  /** Lists only the keys after this one. */
  readonly after?: string;
  /**
   * Groups keys into folders, and lists only the first key of each. A key's folder is its text up to the first
   * separator after the prefix: with the prefix `a/` and the separator `/`, `a/b/1` and `a/b/2` are both in `a/b/`. If
   * `after` is in a folder, the rest of that folder is skipped, so that the next page does not list it again.
   */
  readonly separator?: string;
  /**
   * Lists only these parts of the prefix, at most 128, and ignores `separator`. It reads scattered keys at one point in
   * time.
   */
  readonly within?: readonly (readonly [key: string, prefix: boolean])[];
  /** Whether the node may answer at once with its own state, which may be out of date. */
  readonly local: boolean;
  /** How long the node may try, in milliseconds. */
  readonly timeoutMs: number;
}

/** Reads the leases of the store, linearizably. */
export interface LeasesRequest extends Request<"leases"> {
  /** The ID of the only lease of interest. */
  readonly lease?: string;
  /** Asks for a page of at most this many leases, ordered by ID. Sizes are as for `list`. */
  readonly limit?: number;
  /** Lists only the leases after this ID. */
  readonly after?: string;
  /**
   * Asks for the details of each lease, with at most this many of its keys, in any order.
   */
  readonly maxKeys?: number;
  /** How long the node may try, in milliseconds. */
  readonly timeoutMs: number;
}

/** Waits for updates from an instance on. */
export interface WatchRequest extends Request<"watch"> {
  /** The key to watch. Absent for the default key. */
  readonly key?: string;
  /** Watches all keys that begin with `key`. Each instance that changes any of them is reported once, with `null`. */
  readonly prefix?: boolean;
  /** The first instance of interest. `null` asks where the next updates will be. */
  readonly from: number | null;
  /**
   * How long the node waits for an update, in milliseconds. With 0, a node that is past `from` answers even without
   * updates.
   */
  readonly timeoutMs: number;
}

/**
 * Asks for the changes of a key or prefix in the store, from the node's own history.
 */
export interface ChangesRequest extends Request<"changes"> {
  /** The key or prefix. */
  readonly key: string;
  /** Whether to report all keys that begin with `key`. */
  readonly prefix: boolean;
  /** Only changes with a higher revision are of interest. */
  readonly after: number;
  /**
   * How long the node waits for a change, in milliseconds. It does not answer if there is none. With 0 it answers at
   * once, or refuses as `busy` if it has not reached `after`.
   */
  readonly timeoutMs: number;
}

/** Asks for the status of a node. */
export interface StatusRequest extends Request<"status"> {
  /** Whether the node should first ask its peers. This takes longer if one of them is down. */
  readonly reach: boolean;
  /** Asks for a test of TCP to the peers instead. Repeat the request for its results. */
  readonly tcp?: boolean;
}

/** Asks how an instance was decided. */
export interface ExplainRequest extends Request<"explain"> {
  /** The instance. */
  readonly instanceNumber: number;
}

/** Removes a member. The answer comes when it has left the list. */
export interface RemoveRequest extends Request<"remove"> {
  /** The member's name. */
  readonly member: string;
  /**
   * The storage ID to remove, so that a delayed request cannot remove a replacement; `null` for an initial member that
   * never ran.
   */
  readonly memory: string | null;
  /** Whether to propose the removal even if the remaining members would have no live quorum. */
  readonly force?: boolean;
  /** How long the node may try, in milliseconds. */
  readonly timeoutMs: number;
}

/** Creates the cluster, if all its initial members run and are empty. It is answered at once, and may be repeated. */
export interface CreateRequest extends Request<"create"> {
  /** The storage ID of the node that is asked. */
  readonly memory: string;
}

/** Moves the instance number forward. The answer comes when the node has reached it. */
export interface AdvanceRequest extends Request<"advance"> {
  /** The instance to reach. */
  readonly instanceNumber: number;
  /** How long the node may try, in milliseconds. */
  readonly timeoutMs: number;
}

/** Any request. */
export type ClientRequest =
  | OpenRequest
  | ProposeRequest
  | GetRequest
  | ListRequest
  | LeasesRequest
  | WatchRequest
  | ChangesRequest
  | StatusRequest
  | ExplainRequest
  | CreateRequest
  | AdvanceRequest
  | RemoveRequest;

/**
 * Marks a request whose response is never encoded, because its client is in the node's process.
 *
 * @internal
 */
export const IN_PROCESS: unique symbol = Symbol("in process");
