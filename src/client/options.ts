// The options of the client and its calls.
import type { NodeAddress } from "../net/addresses.ts";

export const DEFAULT_TIMEOUT_MS = 5000;

/** The options of a client. */
export interface ClientOptions {
  /** The name of the cluster, as in `paxos.json`. */
  readonly cluster: string;
  /** The addresses of the nodes, as in `paxos.json`. Members that joined later are found automatically. */
  readonly nodes: Readonly<Record<string, NodeAddress>>;
  /** The file with the shared secret, if there is one. The client follows its changes. A relative path starts at the current directory. */
  readonly secretFile?: string | undefined;
}

/** The options of every call. */
export interface CallOptions {
  /** Ask only this node, or the master that it names. By default any node may answer. */
  readonly node?: string;
  /** How long to wait for the outcome, in milliseconds, up to 86,400,000 (a day). The default is 5000. */
  readonly timeoutMs?: number;
}

/**
 * Options for setting a value. `expect: null` makes it a lock: the first client to set its name holds the lock until it deletes the name.
 * The instance number grows from holder to holder, so it can serve as a fencing token.
 */
export interface ProposeOptions extends CallOptions {
  /** The name of the value to set. Without it, the value without a name. */
  readonly key?: string;
  /** Set it only if this is the current value. `null` means that there must be no value. */
  readonly expect?: string | null;
  /** Set it only if this instance set the current value. */
  readonly expectInstance?: number;
  /** Whether `not_chosen` should also say what the value is now. This takes one more read. */
  readonly current?: boolean;
}

/** Options for changing a value. `timeoutMs` is the time for all attempts together. */
export interface UpdateOptions extends CallOptions {
  /** The name of the value to change. Without it, the value without a name. */
  readonly key?: string;
}

/** Options for reading a value. */
export interface GetOptions extends CallOptions {
  /** The name of the value to read. Without it, the value without a name. */
  readonly key?: string;
  /**
   * Whether the node may answer at once with its own value, which may be out of date. By default the value was current at some time during
   * the call.
   */
  readonly local?: boolean;
}

/** Options for asking a node about its status. */
export interface StatusOptions {
  /** How long to wait, in milliseconds. The default is 5000. */
  readonly timeoutMs?: number;
  /** Whether the node should first check which peers answer. This takes up to 0.4 s longer if one of them is down. */
  readonly reach?: boolean;
}

/** Options for watching a value. */
export interface WatchOptions {
  /** Watch on this node only. By default any node may answer. */
  readonly node?: string;
  /** The name of the value to watch. Without it, the value without a name. */
  readonly key?: string;
  /** The first instance of interest. By default this is the current instance of the first node that answers. */
  readonly from?: number;
  /** Ends the watching. */
  readonly signal?: AbortSignal;
}
