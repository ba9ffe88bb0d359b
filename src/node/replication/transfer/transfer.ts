// A snapshot message has only a summary, with a digest in place of the keys and leases. The receiver fetches those
// in slices from a peer, the donor, and collects them in a `Stage`. Each request states how far the stage has come, so
// any member can answer it. The last slice arrives with a new summary.
//
// This part sees such a summary before any other part, and holds it back until it can be installed. Membership assumes
// that a snapshot takes effect at once.
//
// States:
// - Idle (`#receiving` is null): to receiving when a summary arrives that the node would install, but for which it
//   lacks data.
// - Receiving (`timeouts` is 0): each useful slice triggers the next request.
// - Retrying: a request has timed out. It is repeated once, and then goes to the members in turn. Another cluster's
//   summary may now displace the transfer. A useful slice leads back to receiving.
// - Stalled (`STALLED_TIMEOUTS`): as before, but it is reported, and a summary that is older than the stage starts it
//   anew.
// The transfer ends when the stage completes a summary, or is no longer needed. A wrong digest restarts it with an
// empty stage.
//
// Invariants (S12 in safety.md):
// - The stage takes effect at once, and only if it has reached exactly the summary's instance and digest.
// - There is at most one transfer, and all its slices are from one cluster.
import { invariant } from "../../../paxos/chain/invariant.ts";
import type { Digest } from "../../../store/rows/changes.ts";
import type { MemberList } from "../../../store/members.ts";
import { MISSING, type Summary } from "../../../store/snapshot.ts";
import type { Context } from "../../context.ts";
import { type Diagnostic, diagnostic, DIAGNOSTIC_INTERVALS } from "../../../protocol/diagnostic.ts";
import type { Identity } from "../../membership/identity.ts";
import type { PeerMessage, SliceMessage, SnapshotMessage } from "../../../protocol/messages.ts";
import type { TransferReport } from "../../../protocol/status_reports.ts";
import type { MachineCheck } from "../../../machine/deploys/machine_check.ts";
import { Stage } from "./stage.ts";

/** The shortest wait for a slice, in units of `resendMs`. */
const FIRST_WAIT_RESENDS = 4;
/**
 * The limit of the backoff for a slice. The cluster may need this node's vote, so the wait must not last much longer
 * than an outage. Flow control extends it while a slice is arriving.
 */
const MAX_WAIT_MS = 2000;
/** The wait for a slice, as a multiple of the time that the previous one took. */
const WAIT_MARGIN = 3;

/**
 * The slowest expected transfer rate on a host without flow control, which cannot tell a slow slice from a lost one. A
 * slice that takes longer was delayed by losses, which must not prolong the next wait.
 */
const SLOWEST_WEIGHT_PER_MS = 50;

/** After this many unanswered requests, no peer seems able to continue. */
const STALLED_TIMEOUTS = 3;

/** After this many slices without reducing its lag behind the donor, the node is reported as too slow. */
const MAX_TRAILING_SLICES = 20;
const NOT_TRAILING = { least: Infinity, slices: 0 };

/** A transfer that is under way. */
interface Receiving {
  stage: Stage;
  /** The members in the latest summary that the node would have installed, and when that arrived. */
  members: MemberList;
  wantedAtMs: number;
  donor: string;
  /** The donor's instance and size in its latest message. */
  target: { readonly instanceNumber: number; readonly size: Digest };
  /**
   * The `answers` for the final snapshot. The first summary may have replied to a request for a seat, or to a probe.
   */
  answers: string | null;
  progressedAtMs: number;
  waitMs: number;
  /** How many requests in a row were not answered. */
  timeouts: number;
  /**
   * The smallest lag behind the donor, in instances, since it was last 0, and how many slices have arrived without
   * reducing it.
   */
  trailing: { readonly least: number; readonly slices: number };
}

/**
 * Fetches the keys and leases that a snapshot leaves out.
 *
 * @internal
 */
export class Transfer {
  #receiving: Receiving | null = null;

  constructor(
    readonly node: Context,
    private readonly machines: MachineCheck,
    private readonly identity: Identity,
  ) {}

  /** What has arrived so far; `null` without a transfer. */
  get stage(): Stage | null {
    return this.#receiving?.stage ?? null;
  }

  /** Returns a member's address according to the summary. A node that joins may know only one member otherwise. */
  addressOf(name: string): string | undefined {
    return this.#receiving?.members.members.find((member) => member.name === name)?.address;
  }

  /**
   * Returns whether the message may be sent. While slices arrive, a request for a snapshot would only fetch another
   * summary.
   */
  allows(message: PeerMessage): boolean {
    return this.#receiving?.timeouts !== 0 || message.type !== "sync" || !!message.decidedId;
  }

  /** Returns the snapshot to pass on, with all that is needed to install it; `null` if something is missing. */
  complete(from: string, message: SnapshotMessage): SnapshotMessage | null {
    const { instanceNumber, slice, snapshot, snapshot: { digest, clusterId } } = message;
    if (digest === undefined) return message;
    // Other parts check the message's cluster ID, not the snapshot's, and would install the summary without its keys.
    if ((message as PeerMessage).clusterId !== clusterId) return null;
    if (!this.#wouldInstall(from, message)) {
      // A node that is looking for its cluster installs only an answer to its own probe. Its transfer still needs the
      // slice.
      if (slice !== undefined && clusterId === this.stage?.clusterId) this.stage!.add(slice, null);
      return message;
    }
    const { node, node: { state: { contents: own } } } = this;
    this.endIfObsolete();
    const current = this.#receiving;
    // The donor may have been the only node that knew the last decision, and the others may need this node to find it
    // again.
    const isStranded = (current?.timeouts ?? 0) >= STALLED_TIMEOUTS && instanceNumber < (current!.stage.upTo ?? 0);
    const isSame = current?.stage.clusterId === clusterId && !isStranded;
    const stage = isSame ? current!.stage : this.#newStage(clusterId!);
    const hasGrown = slice !== undefined && stage.add(slice, own);
    const isComplete = stage.upTo === instanceNumber && stage.cursor === null;
    const missing = isComplete ? stage.missingFor(digest, node.instanceNumber, own) : null;
    if (missing !== null) {
      this.#end();
      return { ...message, snapshot: { ...snapshot, [MISSING]: missing } as Summary };
    }
    // Two clusters must not displace each other's transfers.
    if (!isSame && current?.timeouts === 0) return null;
    const nowMs = node.env.now();
    const known = { members: snapshot.members, wantedAtMs: nowMs, target: { instanceNumber, size: digest } };
    const start = { donor: from, answers: null, progressedAtMs: nowMs, waitMs: 0, timeouts: 0, trailing: NOT_TRAILING };
    const receiving = this.#receiving = isSame ? Object.assign(current!, known) : { stage, ...known, ...start };
    receiving.answers = message.answers ?? receiving.answers;
    if (isComplete) this.#startOver(receiving, from);
    const isNewDonor = receiving.timeouts > 0 && from !== receiving.donor && instanceNumber >= (stage.upTo ?? 0);
    if (!isSame || hasGrown || isComplete) this.#progressed(receiving, from);
    else if (isNewDonor) this.#fetch(receiving, from);
    return null;
  }

  /** Handles a slice that is not the last. */
  receiveSlice(from: string, { instanceNumber, clusterId, slice, size }: SliceMessage & PeerMessage): void {
    const receiving = this.#receiving;
    if (receiving === null || clusterId !== receiving.stage.clusterId) return;
    const { stage } = receiving;
    if (!stage.expects(slice) || !stage.add(slice, this.node.state.contents)) return;
    const backlog = instanceNumber - slice.upTo;
    const { least, slices } = receiving.trailing;
    if (backlog === 0) receiving.trailing = NOT_TRAILING;
    else receiving.trailing = backlog < least ? { least: backlog, slices: 0 } : { least, slices: slices + 1 };
    receiving.target = { instanceNumber, size };
    this.#progressed(receiving, from);
  }

  /** Asks the next peer. Called by the `fetch` timer. */
  askAgain(): void {
    this.endIfObsolete();
    const receiving = this.#receiving;
    if (receiving === null) return;
    const { name } = this.node;
    const donors = receiving.members.members.map(({ name }) => name).filter((other) => other !== name);
    // A slow link may need longer than the limit, as the last slice has shown.
    const maxMs = Math.max(receiving.waitMs, MAX_WAIT_MS);
    receiving.waitMs = Math.min(2 * receiving.waitMs, maxMs);
    const next = donors[(donors.indexOf(receiving.donor) + 1) % donors.length] ?? receiving.donor;
    this.#fetch(receiving, receiving.timeouts++ === 0 ? receiving.donor : next);
  }

  /** Ends a transfer that the node no longer needs. */
  endIfObsolete(): void {
    if (this.#receiving === null) return;
    const { stage, target, wantedAtMs } = this.#receiving;
    const { env, instanceNumber, settings, state: { clusterId } } = this.node;
    if (stage.clusterId === clusterId) {
      if (instanceNumber >= target.instanceNumber) return this.#end();
      if (stage.contents === null && stage.upTo !== null) stage.upTo = Math.max(stage.upTo, instanceNumber);
    } else if (stage.contents === null && stage.upTo !== null) this.#end();
    else if (clusterId !== undefined && env.now() - wantedAtMs > DIAGNOSTIC_INTERVALS * settings.syncIntervalMs) {
      if (this.#receiving.timeouts > 0) this.#end();
    }
  }

  /**
   * Predicts whether the other parts would let the snapshot through to `catchUp`, and whether that would install it.
   */
  #wouldInstall(from: string, message: SnapshotMessage): boolean {
    const { instanceNumber, state: { clusterId } } = this.node;
    const isAhead = message.instanceNumber > instanceNumber;
    const isOther = clusterId !== undefined && clusterId !== message.snapshot.clusterId;
    const isWanted = isOther ? this.identity.prefers(message) : isAhead;
    return isWanted && this.machines.understands(from, message);
  }

  #newStage(clusterId: string): Stage {
    return this.createStage(clusterId, this.isOwnCluster(clusterId) ? this.node.instanceNumber : null);
  }

  /**
   * A stage can build on the node's store only if both belong to the same cluster.
   *
   * @internal
   */
  protected isOwnCluster(clusterId: string): boolean {
    return clusterId === this.node.state.clusterId;
  }

  protected createStage(clusterId: string, upTo: number | null): Stage {
    return new Stage(clusterId, upTo);
  }

  #startOver(receiving: Receiving, from: string): void {
    const text = `node ${this.node.name} has, after the same changes, other keys than node ${from}, ` +
      "and fetches all of them again";
    this.node.out.put({
      kind: "trouble",
      code: "other_keys",
      text,
      ...(receiving.stage.contents === null && { isContradicted: true }),
    });
    receiving.stage = this.createStage(receiving.stage.clusterId, null);
  }

  #progressed(receiving: Receiving, from: string): void {
    const { env, links, resendMs, sizes } = this.node;
    const maxMs = Math.max(MAX_WAIT_MS, links ? 0 : sizes.slice / SLOWEST_WEIGHT_PER_MS);
    const tookMs = env.now() - receiving.progressedAtMs;
    // A long wait may have been an outage, so it raises the next one only step by step.
    receiving.waitMs = Math.max(
      FIRST_WAIT_RESENDS * resendMs,
      Math.min(WAIT_MARGIN * tookMs, 2 * receiving.waitMs, maxMs),
    );
    receiving.progressedAtMs = env.now();
    receiving.timeouts = 0;
    this.#fetch(receiving, from);
  }

  #fetch(receiving: Receiving, donor: string): void {
    invariant(receiving === this.#receiving, "only the current transfer asks for slices");
    const { instanceNumber, out } = this.node;
    const { stage: { clusterId: of, upTo: since, cursor }, answers, waitMs } = receiving;
    receiving.donor = donor;
    out.send(donor, { type: "fetch", instanceNumber, of, since, cursor, answers });
    out.setTimer("fetch", waitMs);
  }

  #end(): void {
    if (this.#receiving !== null) this.node.out.cancelTimer("fetch");
    this.#receiving = null;
  }

  /** The progress, for `status` and the log; `null` without a transfer. */
  get report(): TransferReport | null {
    if (this.#receiving === null) return null;
    const { stage: { contents, cursor, upTo }, donor: from, target: { instanceNumber, size } } = this.#receiving;
    const instancesBehind = Math.max(instanceNumber - (upTo ?? instanceNumber), 0);
    const { keys, bytes } = contents?.digest ?? (cursor === null ? size : { keys: 0, bytes: 0 });
    return { from, keys, bytes, totalKeys: size.keys, totalBytes: size.bytes, instancesBehind };
  }

  get troubles(): Diagnostic[] {
    const { node: { name } } = this;
    if (this.#receiving === null) return [];
    const { timeouts, trailing, stage: { restarts } } = this.#receiving;
    if (timeouts >= STALLED_TIMEOUTS) {
      const text = `node ${name} is receiving the store, but no member sends the rest`;
      return [
        diagnostic(
          "waiting",
          name,
          text,
          "start the members, and open their TCP ports; if their cluster is gone, restart this node",
        ),
      ];
    }
    if (restarts === 0 && trailing.slices < MAX_TRAILING_SLICES) return [];
    const text = `node ${name} receives the store more slowly than it changes`;
    return [diagnostic("waiting", name, text, "reduce the writes, or give the node a faster link")];
  }
}
