// The operations of an entry, the updates from which a proposer makes them, and their results.
import type { Refusal } from "./refusals.ts";
import type { Step } from "./steps.ts";

/** Identifies an update, so that it is applied only once. The sequence number grows within a session. */
export type SessionTag = readonly [openedAt: number, id: string, sequence: number];

/** An earlier update of the same client, which must be complete before an update may take effect. */
export interface EarlierUpdate {
  /** Its session. */
  readonly session: SessionTag;
  /** The number of its commands, if it is a batch. */
  readonly commands?: number;
}

/** A new value, or a deletion. */
export type Write = readonly [key: string, value: string | null];

/** How the store's rules apply to one operation. Its proposer decides that, so replicas need not know the reasons. */
export interface Policy {
  /** How far it may grow the store beyond the quota, in bytes. A negative number keeps that much free. */
  readonly reserveBytes?: number;
  /** The same for the limit on the number of keys. */
  readonly reserveKeys?: number;
  /** Whether it may replace the holder of an election with data, or revoke the lease that states its TTL. */
  readonly overwritesElections?: boolean;
}

/** Sets or deletes one key. */
export interface Put {
  /** The kind of operation. */
  readonly kind: "put";
  /** The session of the update. */
  readonly session: SessionTag;
  /** The update that it must not overtake. */
  readonly after?: EarlierUpdate;
  /** The key. */
  readonly key: string;
  /** The new value; `null` deletes it. */
  readonly value: string | null;
  /** The value that the key must have. `null` means that it must have none. */
  readonly expect?: string | null;
  /** The instance that must have set the current value. */
  readonly expectInstance?: number;
  /** Exceptions from the store's rules. */
  readonly policy?: Policy;
}

/**
 * The keys with a prefix, which an unfinished restore has closed, and the ID of that restore.
 *
 * @internal
 */
export type ClosedRange = readonly [prefix: string, id: string];

/**
 * Replaces the closed ranges within a prefix. It fails if any other range has a key in common with the prefix.
 *
 * @internal
 */
export interface RangeChange {
  readonly prefix: string;
  /** The IDs of the ranges that it replaces. All must exist. */
  readonly from: readonly string[];
  /** The ID under which the prefix is closed afterwards. Without it, the prefix is open. */
  readonly to?: string;
}

/** Runs steps on keys and leases, which take effect together or not at all. */
export interface Transaction {
  /** The kind of operation. */
  readonly kind: "transaction";
  /** The session of the update. */
  readonly session: SessionTag;
  /** The update that it must not overtake. */
  readonly after?: EarlierUpdate;
  /** The steps, in order. */
  readonly steps: readonly Step[];
  /** Whether it restores a backup, and so may write the keys that are otherwise reserved for commits. */
  readonly restores?: boolean;
  /**
   * Set if it belongs to a restore in batches. Its steps may write the range that it leaves closed.
   *
   * @internal
   */
  readonly range?: RangeChange;
  /** Exceptions from the store's rules. */
  readonly policy?: Policy;
}

/** Sets the store's quota, from the next instance on. */
export interface QuotaChange {
  /** The kind of operation. */
  readonly kind: "quota";
  /** The session of the update. */
  readonly session: SessionTag;
  /** The new quota. */
  readonly bytes: number;
}

/**
 * Records that the proposer has refused an update. It cannot simply tell the client, because another node may be
 * proposing the same update. The session keeps the result of whichever is chosen first.
 */
export interface Rejection {
  /** The kind of operation. */
  readonly kind: "rejection";
  /** The session of the update. */
  readonly session: SessionTag;
  /** The predecessor of the update. Unless that is complete, the client is told `out_of_order` instead. */
  readonly after?: EarlierUpdate;
  /** What the client is told. */
  readonly refusal: Refusal;
}

/** What a call did when the proposer ran it. */
export interface Output {
  /** Its writes. Those of one revision have distinct keys. */
  readonly writes: readonly Write[];
  /** What it has returned, as JSON. */
  readonly result?: string;
  /** Why it has failed. The writes then only record that failure. */
  readonly failure?: Refusal;
  /**
   * For each command of a batch that has run, the index at which its part of `writes` ends. The parts have the
   * revisions right before the commit's own, and take effect together or not at all.
   */
  readonly partEnds?: readonly number[];
}

/**
 * Commits the output of a call. The later commits of its entry were computed on top of its writes, so the entry ends
 * here if the store refuses them.
 */
export interface Commit extends Output {
  /** The kind of operation. */
  readonly kind: "commit";
  /** The session of the update. Absent if no client waits for it. */
  readonly session?: SessionTag;
  /** The HTTP token to which the store charges its growth. */
  readonly token?: string;
  /** Exceptions from the store's rules. */
  readonly policy?: Policy;
  /** What the proposer has run. It is there for logs and metrics, and has no effect on the state. */
  readonly call: Invocation;
  /** Set if `call` has only the start of a long text. */
  readonly isCut?: boolean;
}

/** What an entry does to the store. `applyOperation` gives each kind its effect. */
export type Operation = Put | Transaction | QuotaChange | Rejection | Commit;

/** A client's call of a state machine's command. */
export interface CommandCall {
  /** The kind of call. */
  readonly kind: "command";
  /** The session of the update. */
  readonly session: SessionTag;
  /** The update that it must not overtake. */
  readonly after?: EarlierUpdate;
  /** The name and argument, as in `["add",{"item":"chair"}]`. */
  readonly text: string;
  /** The HTTP token to which its time is charged. */
  readonly token?: string;
  /** A later command with the same key and token gets this one's answer. */
  readonly idempotencyKey?: string;
}

/** A command of a batch. */
export type BatchCommand = readonly [text: string, idempotencyKey?: string];

/**
 * The result of a command in a batch, or its refusal. The commands after the last result have had no effect.
 *
 * @internal
 */
export type BatchResult = string | null | readonly [code: string, reason: string, data?: string];

/** Commands that a client has sent together. The result is a list with one item for each command that has run. */
export interface BatchCall {
  /** The kind of call. */
  readonly kind: "batch";
  /** The session of the update. */
  readonly session: SessionTag;
  /** The update that it must not overtake. */
  readonly after?: EarlierUpdate;
  /** The commands, in order. */
  readonly commands: readonly BatchCommand[];
  /** The HTTP token to which their time is charged. */
  readonly token?: string;
}

/** A timer whose time has come. */
export interface DueTimer {
  /** The kind of call. */
  readonly kind: "timer";
  /** The key of the timer's row. */
  readonly key: string;
  /** The name and argument of its command. */
  readonly text: string;
}

/** Work on a state machine's rows that the nodes propose by themselves, such as a page of a migration. */
export interface MaintenanceCall {
  /** The kind of call. */
  readonly kind: "maintenance";
  /** The name and argument of a built-in command. */
  readonly text: string;
}

/** A call that runs one command. */
export type SingleCall = CommandCall | DueTimer | MaintenanceCall;

/** What a proposer runs, and turns into a `Commit`. */
export type Invocation = SingleCall | BatchCall;

/** What a client asks for. It waits in a node's queue until a proposer has made it an operation that is chosen. */
export type Update = Put | Transaction | QuotaChange | CommandCall | BatchCall;

/** Returns whether a proposer must run this to get an operation. */
export function isInvocation(item: Operation | Invocation): item is Invocation {
  const { kind } = item;
  return kind === "command" || kind === "batch" || kind === "timer" || kind === "maintenance";
}

const NO_STEPS: readonly Step[] = [];

/**
 * Describes what an update may do to keys and leases, for the checks that precede its proposal: conflicts, free space
 * and the machine's keys. Only running a call shows what it writes.
 */
export function stepsOf(item: Operation | Invocation): readonly Step[] {
  switch (item.kind) {
    case "put": {
      const { key, value } = item;
      return [value === null ? { op: "delete", key } : { op: "set", key, value }];
    }
    case "transaction":
      return item.steps;
    case "quota":
    case "rejection":
    case "commit":
    case "command":
    case "batch":
    case "timer":
    case "maintenance":
      return NO_STEPS;
  }
}

/** What has become of an operation. */
export type Outcome =
  /** It has taken effect. A retry gets either its result or its revision. */
  | { readonly kind: "applied"; readonly result?: string; readonly revision?: number }
  /** It has not taken effect, and never will. */
  | ({ readonly kind: "refused" } & Refusal)
  /** Its session has expired, so it may or may not have been applied earlier. */
  | { readonly kind: "unknown" };

/** The outcome of an update, as its session knows it. */
export type SessionResult = Outcome & {
  /** The instance that decided it. */
  readonly instanceNumber: number;
  /** False for a duplicate of an update that was already processed. */
  readonly isNew: boolean;
};

/** The result of one operation of an entry. */
export type OperationResult = SessionResult & {
  /** The operation. */
  readonly operation: Operation;
};

/**
 * The result of a call.
 *
 * @internal
 */
export type CommitResult = OperationResult & { readonly operation: Commit };
