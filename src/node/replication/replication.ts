import type { Hello, PeerMessage } from "../../protocol/messages.ts";
import type { Entry } from "../../store/entry.ts";
import type { OperationResult } from "../../store/operations.ts";
import { instanceAfter } from "../../protocol/instance_numbers.ts";
import type { Context, Timers } from "../context.ts";
import type { Membership } from "../membership/membership.ts";
import { ClusterTime } from "./cluster_time.ts";
import { Decisions } from "./decisions.ts";
import { EntryBuilder, type Sources } from "./entry_builder.ts";
import { EntrySize } from "./entry_size.ts";
import { Forecast } from "./conflicts.ts";
import { IdleSessions } from "./idle_sessions.ts";
import { InstanceSkip } from "./instance_skip.ts";
import { LINKS_CHANGED } from "./links.ts";
import { PendingUpdates } from "./pending_updates.ts";
import { SPACE_CHANGED, SpaceGuard } from "./space_guard.ts";
import { StateChecksums } from "./state_checksums.ts";
import { SyncSchedule } from "./sync_schedule.ts";
import { Donor } from "./transfer/donor.ts";
import { Transfer } from "./transfer/transfer.ts";

/**
 * The part of a node that gets updates into entries and entries into the state, and that keeps the replicas equal.
 *
 * @internal
 */
export class Replication {
  readonly proposals: PendingUpdates;
  readonly entries: EntryBuilder;
  readonly entrySize: EntrySize;
  readonly idleSessions: IdleSessions;
  readonly instanceSkip: InstanceSkip;
  readonly time: ClusterTime;
  readonly spaceGuard: SpaceGuard;
  readonly decisions: Decisions;
  readonly stateChecksums: StateChecksums;
  readonly syncSchedule: SyncSchedule;
  readonly donor: Donor;
  readonly transfer: Transfer;
  /** The results of the latest entry. Clients get them only once the next instance has begun. */
  results: readonly OperationResult[] = [];

  readonly timers: Timers = {
    sync: () => {
      this.spaceGuard.measure();
      this.stateChecksums.timePasses();
    },
    fetch: () => this.transfer.askAgain(),
    [SPACE_CHANGED]: () => this.spaceGuard.measure(),
    [LINKS_CHANGED]: () => {
      // An update that is held back causes no prepare, which would show that the majority is gone.
      this.node.expectReplies(this.node.links?.silentPeers ?? []);
      this.node.offerSoon();
    },
  };

  constructor(private readonly node: Context & Sources, { heartbeats, machines, identity }: Membership) {
    this.proposals = node.createPiece(PendingUpdates);
    this.entries = node.createPiece(EntryBuilder, node);
    this.entrySize = node.createPiece(EntrySize, node, heartbeats);
    this.idleSessions = node.createPiece(IdleSessions, node);
    this.instanceSkip = node.createPiece(InstanceSkip, node);
    this.time = node.createPiece(ClusterTime, node, heartbeats);
    this.spaceGuard = node.createPiece(SpaceGuard, node, heartbeats);
    this.decisions = node.createPiece(Decisions, node);
    this.stateChecksums = node.createPiece(StateChecksums, node, heartbeats);
    this.syncSchedule = node.createPiece(SyncSchedule, node, heartbeats);
    this.donor = node.createPiece(Donor, node);
    this.transfer = node.createPiece(Transfer, node, machines, identity);
  }

  start(): void {
    this.proposals.forecast = () => new Forecast(this.node.state.store);
    this.proposals.awaits = (predecessor, untilMs) =>
      this.node.env.now() < untilMs &&
      this.node.state.sessions.resultOf(predecessor, this.node.instanceNumber) === null;
    this.idleSessions.review();
    this.spaceGuard.measure();
    this.syncSchedule.start();
    this.node.offerSoon();
  }

  /** Returns whether a message may leave the node now. */
  maySend(message: PeerMessage): boolean {
    return this.stateChecksums.allows(message) && this.transfer.allows(message);
  }

  /**
   * Sees each message from the network first, and handles those of a transfer. Returns the message for the other parts;
   * `null` if it was dropped or fully handled.
   */
  screen(from: string, message: PeerMessage): PeerMessage | null {
    if (!this.stateChecksums.allows(message)) return null;
    if (message.type === "fetch") {
      this.donor.receiveFetch(from, message);
      return null;
    }
    if (message.type === "slice") {
      this.transfer.receiveSlice(from, message);
      return null;
    }
    this.donor.heard(from, message);
    return message.type === "snapshot" ? this.transfer.complete(from, message) : message;
  }

  /** Handles a peer's position or snapshot, and ignores other messages. */
  receive(from: string, message: PeerMessage): void {
    switch (message.type) {
      case "sync":
      case "forward": // `StableLeader` takes it earlier. Without that strategy, it only shows a position.
        return this.node.comparePositions(from, message.instanceNumber);
      case "hello":
        return this.entrySize.heard(from, message.instanceNumber);
      case "snapshot":
        return this.node.catchUp(from, message);
    }
  }

  /** Applies the entry that the current instance has chosen. `next` is the next instance, since an entry may skip. */
  apply(entry: Entry): { results: readonly OperationResult[]; next: number } {
    const { instanceNumber, sizes, state } = this.node;
    this.proposals.chosen(entry, sizes.entry);
    const results = this.results = state.apply(entry, instanceNumber);
    const { history } = state.store;
    if (history.latest === instanceNumber) history.assertInOrder(instanceNumber);
    this.decisions.applied(entry, results);
    const next = instanceAfter(entry, instanceNumber);
    // A record without changes marks the skip in the history (see `isSkip`). A new cluster has missed nothing.
    if (next > instanceNumber + 1 && instanceNumber > 0) state.contents.record([next - 1, []]);
    history.trim(sizes.history);
    this.stateChecksums.applied(instanceNumber);
    this.node.execution.runtime?.applied(entry, results);
    return { results, next };
  }

  /** Call this when the node has moved to a later instance, by an entry or by a snapshot. */
  advanced(): void {
    this.spaceGuard.review();
    this.transfer.endIfObsolete();
    this.idleSessions.review();
    this.node.offerSoon();
  }

  /** Call this when a snapshot has replaced the state. */
  caughtUp(): void {
    this.stateChecksums.clear();
    this.advanced();
  }

  heartbeatFields(): Partial<Hello> {
    return { ...this.stateChecksums.heartbeatFields(), ...this.spaceGuard.heartbeatFields() };
  }
}
