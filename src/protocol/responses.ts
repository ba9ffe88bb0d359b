import type { RefusalCode } from "../store/refusals.ts";
import type { ProposalId } from "../paxos/instance/proposal_id.ts";
import type {
  CapacityReport,
  Decision,
  PeerReport,
  SecretsReport,
  StoreUsage,
  TransferReport,
  VersionReport,
} from "./status_reports.ts";
import type { Predecessor } from "./heartbeat.ts";
import type { Member } from "../store/members.ts";
import type { Diagnostic } from "./diagnostic.ts";
import type { KeyLease, KeyLeaseDetails, Row, StepFailure, Tombstone } from "../store/steps.ts";
import type { ClosedRange } from "../store/operations.ts";

/**
 * The `code` of a response, which tells apart refusals with the same `cause`.
 *
 * @internal
 */
export type ReplyCode =
  | RefusalCode
  /** The outcome is unknown, but the update can no longer be applied. */
  | "session_expired"
  /** The node has sent many large answers, and can send more in a moment. */
  | "over_budget"
  /** A plain read has found a binary value. */
  | "binary_value"
  /** The request names another cluster. */
  | "other_cluster_name"
  /** The request uses a secret that the node has given up. */
  | "old_secret"
  /** The request uses a secret that the node does not know. */
  | "other_secret"
  /** The node has a secret, and refuses the request's protection for any other reason. */
  | "unauthenticated";

/** What every answer contains. */
export interface Result<Name extends string> {
  /** The kind of answer. */
  readonly result: Name;
}

/** Answers `open`. */
export interface OpenedResult extends Result<"opened"> {
  /** The instance in which the session was opened, and its random ID. */
  readonly session: readonly [openedAt: number, id: string];
  /** Whether the node is out of touch with a quorum. It may be so far behind that the session has already expired. */
  readonly stale?: boolean;
  /** Set by a node that is in touch with a quorum, and accepts the field `after` of `propose`. */
  readonly takesAfter?: boolean;
}

/** Answers `propose`. "Not chosen" is final. "Unknown" means that the update may still be chosen. */
export interface ProposedResult extends Result<"proposed"> {
  /** The outcome of the update. */
  readonly outcome: "chosen" | "not_chosen" | "unknown";
  /** The instance that chose it. */
  readonly instanceNumber: number | null;
  /** The result from the state machine, or the reason for the outcome. */
  readonly text: string | null;
  /** The error code of `not_chosen`. Later releases may add codes. */
  readonly cause?: string;
  /** Refines `cause`. Later releases may add codes. */
  readonly code?: string;
  /**
   * Set with the code `unavailable` if other commands would be refused too.
   *
   * @internal
   */
  readonly stopsAll?: boolean;
  /** The data of a state machine's `Refusal`, as JSON. */
  readonly data?: string;
  /**
   * The revision of a chosen update, also after a retry. Absent for a command with a result.
   */
  readonly revision?: number;
  /** Whether a later write in the same instance replaced this one's value. Only `revision` is a safe condition then. */
  readonly replaced?: boolean;
  /**
   * How many keys a transaction with a `delete` or `revoke` step has deleted. Absent if the node's history lacks the
   * instance.
   */
  readonly deletedCount?: number;
  /** The index of the step that made a transaction fail, counted from 0. `cause` is then `condition`. */
  readonly failedStep?: number;
  /** Why that step failed. */
  readonly failure?: StepFailure;
}

/** Answers `get`. */
export interface ValueResult extends Result<"value"> {
  /** The value; `null` if there is none. */
  readonly value: string | null;
  /** The instance that decided it, if that is known. */
  readonly instanceNumber: number | null;
  /** The current instance of the node. */
  readonly nodeInstanceNumber: number;
  /** How the value was read. */
  readonly read: "linearizable" | "local";
  /**
   * Present for a query that can be watched.
   *
   * @internal
   */
  readonly ranAt?: QueryPosition;
  /**
   * One answer for each query of `GetRequest.batch`. Each has run in `nodeInstanceNumber` or later.
   *
   * @internal
   */
  readonly answers?: readonly BatchAnswer[];
}

/**
 * A query's answer as JSON text, or parsed in a list of one, or its refusal. `false` tells the client to send that
 * query alone.
 *
 * @internal
 */
export type BatchAnswer = string | null | readonly [json: object] | RefusedResult | false;

/**
 * The instance before which a query has run, and the cluster time that it was given.
 *
 * @internal
 */
export type QueryPosition = readonly [instanceNumber: number, now: number];

/**
 * Answers `list`. It reflects every revision below `revisionAt(nodeInstanceNumber)`; `changes` continues from there.
 */
export interface ListedResult extends Result<"listed"> {
  /** The matching keys, in the order of their UTF-8 bytes. */
  readonly rows: readonly Row[];
  /** Whether keys remain after this page. */
  readonly more?: boolean;
  /**
   * The closed ranges that have a key in common with the prefix, if the request has ignored any.
   *
   * @internal
   */
  readonly closed?: readonly ClosedRange[];
  /**
   * A positive number that grows whenever the answer changes, also by a deletion. It is the revision of a single key
   * that exists. Otherwise, deletions of many other keys can raise it too.
   */
  readonly revision: number;
  /** The current instance of the node. The answer reflects all earlier ones. */
  readonly nodeInstanceNumber: number;
  /** How the keys were read. */
  readonly read: "linearizable" | "local";
}

/** Answers `leases`. */
export interface LeasesResult extends Result<"leases"> {
  /** The leases: oldest first, or by ID in a page. */
  readonly leases: readonly (KeyLease & KeyLeaseDetails)[];
  /** Whether leases remain after this page. */
  readonly more?: boolean;
  /** A positive number that grows whenever a lease is granted or ends. */
  readonly revision: number;
}

/** Answers `watch`. */
export interface UpdatesResult extends Result<"updates"> {
  /** The first instance covered. It is later than requested if the node has forgotten the earlier ones. */
  readonly from: number;
  /** The `from` of the next request. */
  readonly next: number;
  /** The new values, each with its instance; `null` if the value was deleted. */
  readonly updates: readonly (readonly [instanceNumber: number, value: string | null])[];
}

/** Answers `changes`. It may have none, if the node only reports progress or is short of time. */
export interface ChangesResult extends Result<"changes"> {
  /**
   * The written and deleted keys, in the order of their revisions. The changes of one revision are never split between
   * answers.
   */
  readonly changes: readonly (Row | Tombstone)[];
  /**
   * When the instances of these changes were proposed, in Unix milliseconds. Those that 0.9 has chosen are missing.
   *
   * @internal
   */
  readonly times?: readonly (readonly [instanceNumber: number, time: number])[];
  /** The last revision covered, and the `after` of the next request. */
  readonly through: number;
  /** Set if the answer ends before the last change that the node has. */
  readonly more?: boolean;
}

/** Answers `changes` if the node's history does not reach back far enough. That of another node may. */
export interface GapResult extends Result<"gap"> {
  /** The lowest `after` beyond the gap. */
  readonly oldest: number;
}

/** Answers `status`. */
export interface StatusResult extends Result<"status"> {
  /** The current instance of the node. */
  readonly nodeInstanceNumber: number;
  /**
   * Set if a client may send several calls of the state machine as one request.
   *
   * @internal
   */
  readonly takesBatches?: boolean;
  /** The local value of the default key. Above 60,000 characters, it is cut to the first 100 and `...`. */
  readonly value: string | null;
  /** The highest ID that its acceptor has promised. */
  readonly promisedId: ProposalId | null;
  /** The proposal that its acceptor has accepted in the current instance. */
  readonly acceptedId: ProposalId | null;
  /** The master. */
  readonly master: string | null;
  /** The remaining time of the lease, in milliseconds. */
  readonly leaseRemainingMs: number | null;
  /** How much longer the node will not vote, because an unknown lease may be valid, in milliseconds. */
  readonly leaseWaitMs: number;
  /** Whether the cluster has a master. */
  readonly mode: "plain" | "master";
  /** The ID of its process. */
  readonly pid: number;
  /** The time since the process started, in milliseconds. */
  readonly uptimeMs: number;
  /** Whether it has a vote. */
  readonly votes: boolean;
  /** Set if the node's state differs from that of a majority, so that it neither votes nor serves clients. */
  readonly outvoted?: boolean;
  /** The node's storage ID. */
  readonly memory?: string;
  /** The members that decide the current instance. */
  readonly members: readonly Member[];
  /** The connections to its peers. */
  readonly peers: readonly PeerReport[];
  /**
   * The members confirmed as voting, including this node. Peers appear only with `reach`.
   */
  readonly voters?: readonly string[];
  /** The problems that this node knows of. */
  readonly troubles: readonly Diagnostic[];
  /** The node's protocol, as `version`. */
  readonly rules?: VersionReport;
  /** Its secrets, if it has any. */
  readonly secrets?: SecretsReport;
  /** The state machine's name and version. Absent without one. */
  readonly machine?: VersionReport & {
    /** Its name. */
    readonly name: string;
    /**
     * The version of the node's build, the oldest data that it can convert, its indexes and its steps.
     */
    readonly file?: {
      readonly version: number;
      readonly oldest: number;
      readonly indexes: Readonly<Record<string, number>>;
      readonly steps: readonly { readonly id: string }[];
      /** Always `true`: each node computes the indexes by itself. */
      readonly derived?: boolean;
    };
    /**
     * The hashes that identify the node's build.
     *
     * @internal
     */
    readonly build?: { readonly id: number; readonly outline: number; readonly source: number };
    /**
     * `false` if the node's build is newer than the data, or some of its calls have no conversion. Otherwise absent.
     */
    readonly serving?: boolean;
    /** The current step of an unfinished migration. */
    readonly migration?: {
      /** `each`, `walk`, `eachTimer`, `index`, or `run` for a plain function. */
      readonly step: string;
      /** Its collection or command; empty for `run`. */
      readonly target: string;
      /** How many items it has handled. */
      readonly done: number;
      /** For a collection, that number plus the items that are left. Commands can change it. */
      readonly total?: number;
      /** How many steps follow. */
      readonly later: number;
      /** Whether all calls have to wait. */
      readonly closed: boolean;
      /** The collections that the steps with `uses` have closed. */
      readonly uses?: readonly string[];
    };
  };
  /** How full the store is. */
  readonly usage?: StoreUsage;
  /**
   * Present with a state machine.
   *
   * @internal
   */
  readonly timers?: TimerReport;
  /**
   * Present while the cluster time is ahead of the members' clocks: by how much.
   *
   * @internal
   */
  readonly timeAheadMs?: number;
  /**
   * Only in a brief status: the time by the members' clocks, in Unix milliseconds.
   *
   * @internal
   */
  readonly clockMs?: number;
  /**
   * Stands in for `peers` in a brief status.
   *
   * @internal
   */
  readonly reachesQuorum?: boolean;
  /** The limits of the host that the node can find out. */
  readonly capacity?: readonly CapacityReport[];
  /** The type of the file system that holds the node's state, if that does not outlast a reboot or a container. */
  readonly volatileFileSystem?: string;
  /**
   * The clusters that recoveries have replaced with this one.
   *
   * @internal
   */
  readonly predecessors?: readonly Predecessor[];
  /** Present if the node has `--http`. */
  readonly credentials?: {
    /** A fingerprint of the named tokens and their rights, or "none"; `null` if the node asks for no token at all. */
    readonly tokens: string | null;
    /** When the certificate in use expires, in milliseconds since 1970; `null` without one. */
    readonly certificateExpiresMs: number | null;
    /** A near expiry, and files that could not be reloaded, each with what to do. They leave the node healthy. */
    readonly warnings: readonly { readonly text: string; readonly next: string }[];
  };
  /**
   * With `reach`, the program versions of this node and of the peers that have lately sent a heartbeat.
   */
  readonly programs?: readonly { readonly name: string; readonly version: string }[];
  /** Present while no quorum has space for a value of 1 MB: the members that are short, and of what. */
  readonly noRoom?: readonly { readonly name: string; readonly resource: string }[];
  /** Present if the node has refused requests within the last minute for lack of something. */
  readonly refusals?: readonly Readonly<{ code: string; token?: string; text: string; next: string }>[];
  /**
   * Findings that must fail no check.
   */
  readonly notices?: readonly Readonly<{ code: string; text: string; next: string }>[];
  /** Present while the node receives the store from a peer. */
  readonly transfer?: TransferReport;
  /**
   * With `reach`, whether the node listens for TCP. With `tcp`, also whether it connects to each peer (`null` during
   * the attempt).
   */
  readonly tcp?: {
    readonly listens?: boolean;
    readonly links: readonly Readonly<
      { name: string; address: string; connects: boolean | null; reason?: string; dropsLargePackets?: boolean }
    >[];
  };
}

/** Answers `explain`. */
export interface ExplainedResult extends Result<"explained"> {
  /** The current instance of the node. */
  readonly nodeInstanceNumber: number;
  /** How the instance was decided; `null` if the node has not seen it, or has forgotten. */
  readonly decision: Decision | null;
  /** The members that decided the instance, if the node remembers it. */
  readonly members?: readonly string[];
}

/** Says why the request was refused. It has no effect, now or later. */
export interface RefusedResult extends Result<"refused"> {
  /** The problem, and what to do. */
  readonly reason: string;
  /**
   * The error code, if the refusal has one. Later releases may add codes.
   * `unsupported` means that the operation needs a state machine.
   */
  readonly cause?: string;
  /** Refines `cause`. Later releases may add codes. */
  readonly code?: string;
  /** The data of a state machine's `Refusal`, as JSON. */
  readonly data?: string;
}

/** Names the master, which the client should ask instead. */
export interface RedirectedResult extends Result<"redirected"> {
  /** The master. */
  readonly master: string;
  /** Its address. */
  readonly address: string;
}

/** Any result. */
export type ClientResult =
  | OpenedResult
  | ProposedResult
  | ValueResult
  | ListedResult
  | LeasesResult
  | UpdatesResult
  | ChangesResult
  | GapResult
  | StatusResult
  | ExplainedResult
  | RefusedResult
  | RedirectedResult;

/** A node's answer. */
export type ClientResponse = ClientResult & {
  /** The request that it answers. */
  readonly requestId: string;
  /** The node that answers. */
  readonly node: string;
  /** The ID of the node's cluster, once it has one. */
  readonly clusterId?: string;
};

/**
 * The timers of a machine that need an operator.
 *
 * @internal
 */
export interface TimerReport {
  /** The number of failed timers that are kept, including actions. */
  readonly failed: number;
  /** How many of those are actions, and how many names those have. They come first in `names`. */
  readonly failedActions?: number;
  /** Set if one of the failed timers is the result of an action. */
  readonly hasFailedResults?: boolean;
  readonly actionNames?: number;
  /** The number of failed timers that release 0.9 or an earlier one has dropped to save space. */
  readonly dropped: number;
  /** The number of actions that a restore has held back, if there are any. */
  readonly held?: number;
  /** The actions that are being retried, if there are any: the most failed attempts of one, and some of the names. */
  readonly retrying?: { readonly count: number; readonly failedAttempts: number; readonly names: readonly string[] };
  /** The commands of the oldest failed timers. */
  readonly names: readonly string[];
  /** Some commands whose timers cannot run. Later releases may add reasons. */
  readonly waiting: readonly { readonly name: string; readonly reason: string }[];
}
