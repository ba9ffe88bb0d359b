// The results of the client. "Not chosen" is final: such a value will not be chosen later either.
import type { RefusalCode } from "../../store/refusals.ts";
import type { StepFailure } from "../../store/steps.ts";
import { ReportedError } from "../../system/platform/errors.ts";

/**
 * Why a value was not chosen. `condition`: its condition did not hold. `too_large`: the value is too long. `no_room`:
 * all values together would be too long. `refused`: the state machine has refused it. `busy`: it was not tried, so try
 * again later.
 */
export type RefusalCause = "condition" | "too_large" | "no_room" | "refused" | "busy";

/**
 * Why a command or query has failed. `refusal`: the machine has refused it on purpose. `argument`: its name or argument
 * is wrong. `bug`: the machine's code or the client's set-up is faulty. `unavailable`: it may succeed later.
 */
export type FailureKind = "refusal" | "argument" | "bug" | "unavailable";

/** The outcome of a proposal. */
export type ProposeOutcome =
  /** The value was chosen. */
  | {
    readonly outcome: "chosen";
    /** The instance that chose it. */
    readonly instanceNumber: number;
    /** Identifies a write of the store, as a condition for `kv` calls. */
    readonly revision?: number;
    /** Whether a later write in the same instance replaced the value. Only `revision` is a safe condition then. */
    readonly replaced?: boolean;
    /**
     * How many keys a transaction with a `delete` or `revoke` step has deleted. Absent if the node has no history of
     * the write.
     */
    readonly deletedCount?: number;
    /** The state machine's result; `null` if there is none, as with the built-in key-value store. */
    readonly result: string | null;
    /** The node that answered. */
    readonly node: string;
  }
  /** The value was not chosen, and will not be chosen later because of this proposal. */
  | {
    readonly outcome: "not_chosen";
    readonly reason: string;
    /** The machine-readable counterpart of `reason`. */
    readonly cause?: RefusalCause;
    /** The instance in which the update was rejected, if it reached the chain. */
    readonly instanceNumber?: number;
    /** Set if the cluster does not support the operation. `cause` is then `refused`. */
    readonly unsupported?: true;
    /** Set if the client's token is not valid, or lacks the right. `cause` is then `refused`. */
    readonly denied?: true;
    /** The data of the `Refusal` that the state machine has thrown, if it has thrown one. */
    readonly data?: unknown;
    /** @internal */
    readonly code?: OutcomeCode;
    /**
     * Set with the code `unavailable` if other commands would be refused too.
     *
     * @internal
     */
    readonly stopsAll?: true;
    /** The index of the step that made a transaction fail. */
    readonly failedStep?: number;
    /** Why that step failed. */
    readonly failure?: StepFailure;
    /**
     * With the option `current`: the value and its instance, read after the refusal. It is missing if that read fails.
     */
    readonly current?: { readonly value: string | null; readonly instanceNumber: number | null };
    /** The node that answered; `null` if no node was asked. */
    readonly node: string | null;
  }
  /** The outcome is unknown: the value may have been chosen, or may be chosen later. */
  | {
    readonly outcome: "unknown";
    /** Why it is not known. */
    readonly reason: string;
    /** The node that answered; `null` if none did. */
    readonly node: string | null;
  };

/**
 * The codes of refusals on which the client, the command line and the HTTP routes act.
 *
 * @internal
 */
export type OutcomeCode = RefusalCode | "binary_value" | "other_cluster_name" | "tcp_blocked";

/** The outcome of `update`: that of its last proposal, with the new value if it was chosen. */
export type UpdateOutcome =
  | Extract<ProposeOutcome, { outcome: "chosen" }> & { readonly value: string | null }
  | Exclude<ProposeOutcome, { outcome: "chosen" }>;

/** The outcome of `create`. */
export type CreateOutcome =
  /** The cluster has a quorum. With `exists`, this call has changed nothing. */
  | { readonly outcome: "created" | "exists"; readonly clusterId: string }
  /** `refused`: the nodes belong to several clusters. `unknown`: the time has run out, and the call may be repeated. */
  | { readonly outcome: "refused" | "unknown"; readonly reason: string };

/** The result of a read. */
export type GetOutcome =
  /** The value was read. */
  | {
    readonly outcome: "value";
    /** The value; `null` if there is none. */
    readonly value: string | null;
    /** The instance that decided it, if that is known. */
    readonly instanceNumber: number | null;
    /** The current instance of the node. */
    readonly nodeInstanceNumber: number;
    /** The node that answered. */
    readonly node: string;
    /** How the value was read. */
    readonly read: "linearizable" | "local";
  }
  /** Every node has refused. */
  | {
    readonly outcome: "refused";
    readonly reason: string;
    /** The machine-readable counterpart of `reason`, if there is one. */
    readonly cause?: RefusalCause;
    /** Set if the cluster does not support the operation. `cause` is then `refused`. */
    readonly unsupported?: true;
    /** Set if the client's token is not valid, or lacks the right. `cause` is then `refused`. */
    readonly denied?: true;
    /** The data of the `Refusal` that the state machine has thrown, if it has thrown one. */
    readonly data?: unknown;
    /** @internal */
    readonly code?: OutcomeCode;
  }
  /** No node has answered in time. */
  | {
    readonly outcome: "unknown";
    /** Why there is no result, such as which nodes have not answered. */
    readonly reason: string;
  };

/** A read that was refused or not answered. */
export type ReadFailure = Exclude<GetOutcome, { outcome: "value" }>;

/** The result of `quota`. */
export type QuotaOutcome =
  /** The limit was read. */
  | {
    readonly outcome: "value";
    /** The quota in bytes. */
    readonly quota: number;
    /** The size of all keys and values. */
    readonly bytes: number;
    /** The size beyond which writes that add data are refused, which is the quota. */
    readonly maxBytes: number;
    /** The number of keys. */
    readonly keys: number;
    /** The node that answered. */
    readonly node: string;
  }
  | Exclude<GetOutcome, { outcome: "value" }>;

/** An event for a watcher. */
export type WatchEvent =
  /** An update was applied. */
  | {
    readonly kind: "update";
    /** The instance that applied it. */
    readonly instanceNumber: number;
    /** The new value; `null` if it was deleted. */
    readonly value: string | null;
  }
  /** Updates may be missing, because these instances are not in the node's history. */
  | {
    readonly kind: "gap";
    /** The first missing instance. */
    readonly from: number;
    /** The last missing instance. */
    readonly to: number;
  };

/** The key under which the error of a live query has the read that failed. It is not part of the API. */
export const FAILED_READ: unique symbol = Symbol("failed read");

/** Thrown when every node refuses a watch. */
export class WatchRefusedError extends ReportedError {
  /** Why the query of a live query has failed. */
  declare readonly kind?: FailureKind;
  /** The data of the `Refusal` that the query has thrown. */
  declare readonly data?: unknown;
}

/** Thrown when a watch cannot deliver every change above its revision. Start again with `from: 0`. */
export class WatchGapError extends WatchRefusedError {}
