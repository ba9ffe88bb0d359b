import type { Operation } from "../../store/operations.ts";
import type { Draft } from "../../common/draft.ts";
import type { Entry, EntryDraft } from "../../store/entry.ts";
import { PROTOCOL_VERSION } from "../../store/protocol_version.ts";
import type { Context } from "../context.ts";
import type { MemberChanges } from "../membership/member_changes.ts";
import type { ClusterTime } from "./cluster_time.ts";
import type { EntrySize } from "./entry_size.ts";
import type { IdleSessions } from "./idle_sessions.ts";
import type { InstanceSkip } from "./instance_skip.ts";
import type { SpaceGuard } from "./space_guard.ts";

/** What contributes to an entry. */
export interface Sources extends Context {
  readonly membership: Context["membership"] & { readonly memberChanges: MemberChanges };
  readonly replication: Context["replication"] & {
    readonly entrySize: EntrySize;
    readonly spaceGuard: SpaceGuard;
    readonly instanceSkip: InstanceSkip;
    readonly idleSessions: IdleSessions;
    readonly time: ClusterTime;
  };
  readonly execution: Context["execution"] & {
    readonly leaseExpiry: { addTo(draft: EntryDraft | null): EntryDraft | null };
  };
}

/**
 * Builds the entries that this node proposes, in two stages. A draft says what is waiting. It is cheap, because
 * strategies ask for it often, and may forward its updates instead. Only a draft that goes into an accept is completed.
 */
export class EntryBuilder {
  constructor(private readonly node: Sources) {}

  /** Returns the draft of the next entry; `null` if nothing is pending. */
  next(): EntryDraft | null {
    const { instanceNumber, state, membership, replication, execution: { runtime, leaseExpiry } } = this.node;
    // A skip travels without updates, because clients see it as a gap in the history.
    const skipTo = replication.instanceSkip.target;
    if (skipTo > instanceNumber) return leaseExpiry.addTo({ skipTo });
    let draft = replication.proposals.nextEntry(state.members, replication.entrySize.maxBytes);
    if (draft?.updates === undefined && runtime?.hasDueCalls) draft = { ...draft, updates: [] };
    return leaseExpiry.addTo(membership.memberChanges.addTo(draft));
  }

  /** Turns the updates of this node's draft into operations, for the state of the current instance. */
  complete({ updates, ...rest }: EntryDraft): Entry {
    const { state, replication: { proposals, entrySize, idleSessions, spaceGuard, time }, execution: { runtime } } =
      this.node;
    const entry: Draft<Entry> = rest;
    if (state.awaitsUpgrade) entry.version = PROTOCOL_VERSION;
    // The updates have arrived and are not chosen yet, so this time lies between their start and their answer.
    const clockMs = this.node.options.datesChanges && (updates ?? rest.expired) ? time.clockMs : undefined;
    if (clockMs !== undefined) entry.time = clockMs;
    if (updates === undefined) return entry;
    const idleUpTo = idleSessions.cutoff();
    if (idleUpTo !== null) entry.idleUpTo = idleUpTo;
    const now = state.hasMachine ? time.forEntry() : state.now;
    if (now !== null && now > state.now) entry.now = now;
    // Without the time, the updates stay pending, or they would run at the time of the last write.
    const selected = now === null ? [] : proposals.recheck(updates);
    const selection = spaceGuard.select(selected, entrySize.maxCommittedBytes);
    // Without a machine, no update is a call.
    return runtime?.complete(entry, selection) ?? { ...entry, operations: selection.items as readonly Operation[] };
  }
}
