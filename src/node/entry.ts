// The content of an instance.
import type { MemberChange } from "./membership/members.ts";
import type { Command } from "./state/state_machine.ts";

/** Identifies an update, so that it is applied only once. The sequence number grows within a session. */
export type SessionTag = readonly [openedAt: number, id: string, sequence: number];

/** A client's command on its way into the chain. */
export interface Update extends Command {
  /** The session of the update. */
  readonly session: SessionTag;
}

/** A lease holder. It includes the storage ID, because a replacement under the same name knows nothing of the lease. */
export interface Holder {
  /** The node's name. */
  readonly node: string;
  /** The node's storage ID. */
  readonly memory: string;
}

/** What an instance chooses. All parts are optional, and are applied in this order. */
export interface Entry {
  /** Changes of the members. They take effect in the next instance. */
  readonly members?: readonly MemberChange[];
  /** The new holder of the lease. */
  readonly lease?: Holder;
  /** Sessions that were not used after this instance may be dropped. */
  readonly idleUpTo?: number;
  /** The updates of clients. */
  readonly updates?: readonly Update[];
  /** The protocol version from the next instance on. */
  readonly version?: number;
  /** The version of the state machine that runs the next commands. */
  readonly machineVersion?: number;
  /** The cluster timestamp in Unix milliseconds, if the state machine uses time. */
  readonly now?: number;
  /** A random ID for the cluster. The first one that is chosen stays forever. */
  readonly clusterId?: string;
}

/** Describes the entry in words. */
export function describeEntry({ members = [], lease, updates = [], version, machineVersion }: Entry): string {
  const parts: string[] = [];
  for (const { kind, name } of members) parts.push(`${kind} ${name}`);
  if (lease) parts.push(`lease for ${lease.node}`);
  for (const { key, value } of updates) parts.push(`${key ? `${key} = ` : ""}${value ?? "(deleted)"}`);
  if (version) parts.push(`version ${version}`);
  if (machineVersion) parts.push(`version ${machineVersion} of the state machine`);
  return parts.length === 1 ? parts[0]! : parts.join(", ");
}
