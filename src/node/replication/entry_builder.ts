import type { Runtime } from "../../machine/run/runtime.ts";
import type { Entry } from "../../store/entry.ts";
import { PROTOCOL_VERSION } from "../../store/protocol_version.ts";
import type { Context } from "../context.ts";
import type { MemberChanges } from "../membership/member_changes.ts";
import type { ClusterTime } from "./cluster_time.ts";
import type { EntrySize } from "./entry_size.ts";
import type { IdleSessions } from "./idle_sessions.ts";
import type { InstanceSkip } from "./instance_skip.ts";
import type { Room } from "./room.ts";

/** What contributes to an entry. */
export interface Sources extends Context {
  readonly membership: Context["membership"] & { readonly memberChanges: MemberChanges };
  readonly replication: Context["replication"] & {
    readonly entrySize: EntrySize;
    readonly room: Room;
    readonly instanceSkip: InstanceSkip;
    readonly idleSessions: IdleSessions;
    readonly time: ClusterTime;
  };
  readonly execution: { readonly runtime: Runtime; readonly leaseExpiry: { addTo(entry: Entry | null): Entry | null } };
}

/** Builds the entries that this node proposes. */
export class EntryBuilder {
  constructor(private readonly node: Sources) {}

  /** Returns the next entry to propose; `null` if nothing is pending. */
  next(): Entry | null {
    const { node } = this;
    let entry = node.replication.proposals.nextEntry(node.state.members, node.replication.entrySize.maxBytes);
    entry = node.membership.memberChanges.addTo(entry);
    entry = node.execution.runtime.addTo(entry);
    // After the runtime: a shortage limits its commands too, and is stated only in an entry with `updates`.
    entry = node.replication.room.screen(entry);
    // A skip displaces all of the above. What follows may travel with it.
    entry = node.replication.instanceSkip.replace(entry);
    entry = node.replication.idleSessions.addTo(entry);
    if (entry !== null && node.state.usesOldRules) entry = { ...entry, version: PROTOCOL_VERSION };
    return node.execution.leaseExpiry.addTo(node.replication.time.addTo(entry));
  }

  /** Checks this node's own entry, and runs its commands. */
  complete(entry: Entry): Entry {
    const { replication: { proposals, entrySize }, execution: { runtime } } = this.node;
    return runtime.complete(proposals.recheck(entry), entrySize.maxBytes);
  }
}
