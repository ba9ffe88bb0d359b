import type { MemberChange } from "./members.ts";
import type { Command } from "./state_machine.ts";
import type { Step } from "./steps.ts";

/** Identifies an update, so that it is applied only once. The sequence number grows within a session. */
export type SessionTag = readonly [openedAt: number, id: string, sequence: number];

/** A client's command on its way into the chain. */
export interface Update extends Command {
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
   * Marks a command without a client: the key of its timer, or the reserved one of a `MaintenanceUpdate`. The session
   * is then a placeholder.
   *
   * @internal
   */
  readonly timer?: string;
  /**
   * The name of the HTTP token to which a call's time is charged.
   *
   * @internal
   */
  readonly token?: string;
  /**
   * A later command with the same key and `token` gets this one's answer.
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

/** @internal */
export type BatchCommand = readonly [call: string, idempotencyKey?: string];

/**
 * The result of a command in a batch, or its refusal. The commands after the last result have had no effect.
 *
 * @internal
 */
export type BatchResult = string | null | readonly [code: string, reason: string, data?: string];

/**
 * A new value, or a deletion.
 *
 * @internal
 */
export type Write = readonly [key: string, value: string | null];

/**
 * What a command did when the proposer ran it.
 *
 * @internal
 */
export interface Output {
  /** The changes to the machine's items. */
  readonly writes?: readonly Write[];
  readonly result?: string;
  /** Why it has failed. Any `writes` then only keep this answer for an idempotency key. */
  readonly refusal?: string;
  /** The `RefusalCode` of that. */
  readonly code?: string;
  /** The data of a `Refusal`, as JSON. */
  readonly data?: string;
  /** Set if the refusal is for lack of room, so that a timer stays. */
  readonly lacksRoom?: boolean;
  /** Set if the entry has only the start of the command: to make room, or for `cutsLongArguments`. */
  readonly isCut?: boolean;
  /**
   * The commands of the timers that the update has added, and whose writes are included. Each has used a position, and
   * the update takes the last of them.
   */
  readonly folded?: readonly string[];
}

/** A lease holder. It includes the storage ID, because a replacement under the same name knows nothing of the lease. */
export interface Holder {
  /** The node's name. */
  readonly node: string;
  /** The node's storage ID. */
  readonly memory: string;
  /** The duration of the lease in milliseconds. */
  readonly windowMs?: number;
}

/** What an instance chooses. All parts are optional, and are applied in this order. */
export interface Entry {
  /**
   * The protocol version from this entry on. Only the first entry after an upgrade states it, so a vote that the
   * previous release has saved keeps its effect.
   *
   * @internal
   */
  readonly version?: number;
  /** Changes of the members. They take effect in the next instance. */
  readonly members?: readonly MemberChange[];
  /** The new holder of the lease. */
  readonly lease?: Holder;
  /** Sessions that were not used after this instance may be dropped. */
  readonly idleUpTo?: number;
  /**
   * Says that no quorum has room. A machine's command then fails with `result` if it adds keys, or grows them
   * beyond `maxBytes`. Its long result must fit in `maxLeaseBytes`, or in what it frees.
   *
   * @internal
   */
  readonly shortage?: { readonly result: string; readonly maxBytes: number; readonly maxLeaseBytes: number };
  /** The updates of clients. */
  readonly updates?: readonly Update[];
  /**
   * By position, the outputs of the updates that are new commands. A command without one stays pending.
   *
   * @internal
   */
  readonly outputs?: readonly (Output | null)[];
  /**
   * The node that will run the next command, for which the others wait. It changes no state.
   *
   * @internal
   */
  readonly reservedBy?: string;
  /**
   * Key leases whose time is up. Each ends only if it still has this revision, so a renewal that was chosen first wins.
   */
  readonly expired?: readonly (readonly [lease: string, revision: number])[];
  /** The new reading of the clock that measures the age of key leases, in milliseconds. */
  readonly leaseClockMs?: number;
  /** The cluster timestamp in Unix milliseconds, if there is a state machine. */
  readonly now?: number;
  /** A random ID for the cluster. The first one that is chosen stays forever. */
  readonly clusterId?: string;
  /** The next instance, if it is not the one that follows. */
  readonly skipTo?: number;
}

/**
 * Describes the entry in words, without the conditions of its updates. The wording is stable, so programs may rely on
 * it.
 */
export function describeEntry(
  { members = [], lease, updates = [], expired = [], leaseClockMs, skipTo }: Entry,
): string {
  const parts: string[] = [];
  for (const { kind, name } of members) parts.push(`${kind} ${name}`);
  if (lease) parts.push(`lease for ${lease.node}`);
  for (const { key, value, steps, quota } of updates) {
    if (quota !== undefined) parts.push(`quota of ${quota} bytes`);
    else parts.push(steps ? describeSteps(steps) : `${key ? `${key} = ` : ""}${value ?? "(deleted)"}`);
  }
  for (const [id] of expired) parts.push(`expiry of lease ${id}`);
  if (skipTo) parts.push(`skip to instance ${skipTo}`);
  if (leaseClockMs && parts.length === 0) parts.push(`lease clock ${leaseClockMs} ms`);
  return parts.length === 1 ? parts[0]! : parts.join(", ");
}

function describeSteps(steps: readonly Step[]): string {
  const shown = steps.slice(0, 4).map((step) => `${step.op} ${"key" in step ? step.key : step.lease}`);
  return `transaction (${shown.join("; ")}${steps.length > shown.length ? "; ..." : ""})`;
}
