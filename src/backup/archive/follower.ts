// Keeps an archive up to date. It is an ordinary client, which lists the store once and then reads its changes.
import { headerOf } from "../../machine/program.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { type KeyChange, OVERHEAD_BYTES } from "../../store/rows/changes.ts";
import { attributesOf, keyValueOf, pickContent } from "../../store/rows/row.ts";
import { instanceOf, revisionAt, revisionOf } from "../../store/steps.ts";
import { sleep } from "../../system/platform/steady_timers.ts";
import type { PaxosClient } from "../../client/client.ts";
import { ChangeCursor } from "../../client/kv/change_cursor.ts";
import { REPLACED } from "../../client/kv/changes.ts";
import { namesHolder, outlivesLease } from "../holders.ts";
import type { OnProgress } from "../item.ts";
import { type Failure, ReadError } from "../store_contents.ts";
import { copyStore, InconsistentCopy } from "../store_copy.ts";
import { type ClusterPosition, ClusterProbe } from "./cluster_probe.ts";
import type { Version } from "./format.ts";
import { describePoint, endOf } from "./points.ts";
import { retentionAt } from "./pruning.ts";
import type { ArchiveWriter, Stamp } from "./writer.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";
import { RESTORES_KEY } from "../../store/limits.ts";

/** The minimum time between two commits, and so between two points. */
const COMMIT_MS = 500;
/** The pause between two requests for changes, so that a node does not send one answer for each write. */
const GATHER_MS = 50;
/** How often the archive records that an idle cluster is still unchanged. */
const IDLE_MS = 2000;
const RETRY_MS = 1000;
/** A commit begins early once this much has arrived. */
const COMMIT_BYTES = 4_000_000;
/** The changes that may wait in memory while a listing is written. */
const WAITING_BYTES = 40_000_000;
const CONCURRENT_LEASE_READS = 64;

/** Why a period ends. */
const INTERRUPTIONS = {
  gap: "the nodes' history no longer reaches back far enough, or a restore has skipped revisions",
  replaced: REPLACED,
  forked: "the cluster has lost changes that the archive has, as after a rollback of its disks",
  machine: "the cluster runs another state machine",
} as const;
type Interruption = keyof typeof INTERRUPTIONS;

export interface FollowOptions {
  readonly cluster: string;
  readonly prefix: string;
  readonly keepMs?: number | undefined;
  /** Ends the follower once it has stored every change that was acknowledged by then. */
  readonly finish: AbortSignal;
  /** Ends it at once. */
  readonly signal: AbortSignal;
  /** This host's wall clock, which can only delay pruning. */
  readonly clock?: () => number;
  note(text: string): void;
  readonly onProgress: OnProgress;
}

/** `isLast` says that the follower has asked for this position after it was told to finish. */
type Goal = ClusterPosition & { readonly isLast: boolean };

export class Follower {
  readonly #probe: ClusterProbe;
  /** `null` until the cluster has answered, and whenever the store must be listed. */
  #cursor: ChangeCursor | null = null;
  /** The changes up to the cursor that are not in the archive yet, oldest first. */
  #waiting: (Pick<Version, "time" | "isLate"> & { readonly change: KeyChange })[] = [];
  #waitingBytes = 0;
  /** The oldest position of the cluster that the cursor has not reached. */
  #goal: Goal | null = null;
  /** The last goal that it has reached. */
  #reached: Pick<Goal, "time" | "isLast"> = { time: 0, isLast: false };
  #isFinished = false;
  /** Why the cursor cannot go on. */
  #interruption: Interruption | null = null;
  #hasMoreToPrune = false;
  #prunedAtMs = performance.now();

  constructor(
    private readonly client: PaxosClient,
    private readonly archive: ArchiveWriter,
    private readonly options: FollowOptions,
  ) {
    this.#probe = new ClusterProbe(client);
  }

  /**
   * Returns whether it has finished before `signal` aborted. Throws a `ReadError` if the cluster refuses for good, or
   * the archive's error.
   */
  async run(): Promise<boolean> {
    const { signal, note } = this.options;
    let lastReason = "";
    while (!signal.aborted && !this.#isFinished) {
      try {
        await this.#step();
        lastReason = "";
      } catch (error) {
        if (!(error instanceof ReadError || error instanceof InconsistentCopy)) throw error;
        if (signal.aborted) break;
        if (error instanceof ReadError && isFinal(error.failure)) throw error;
        // The caller reports outages, with their cause.
        const isOutage = error instanceof ReadError && error.failure.outcome === "unknown";
        if (!isOutage && error.message !== lastReason) note(`still waiting: ${lastReason = error.message}`);
        await sleep(RETRY_MS);
      }
    }
    return this.#isFinished;
  }

  async #step(): Promise<void> {
    // Without a quorum, a node may still have changes that the archive lacks, so this needs no answer to the probe.
    if (this.#cursor !== null) {
      await this.#gather(this.#cursor);
      if (this.#cursor.position > this.archive.last!.last_revision && await this.#lacksLastChange()) {
        [this.#interruption, this.#cursor, this.#waiting, this.#waitingBytes] = ["forked", null, [], 0];
      } else await this.#commit(this.#cursor);
    }
    if (this.#isFinished) return;
    const { archive: { last }, options: { note, finish: { aborted: isLast } } } = this;
    let latest = await this.#probe.ask();
    // The node that has sent the changes may have learned of the last ones just before the node that answers reads.
    if (last !== undefined && latest.revision < last.last_revision) {
      await sleep(RETRY_MS);
      latest = await this.#probe.ask();
    }
    this.archive.hasCollections = this.#probe.machine !== undefined;
    const interruption = this.#obstacle(latest) ?? this.#interruption;
    if (last === undefined || interruption !== null) {
      this.#interruption = interruption;
      this.#cursor = null;
      return await this.#list(latest);
    }
    if (this.#cursor === null) {
      note(`continuing after ${describePoint(last)}`);
      this.#cursor = this.#cursorAt(last.last_revision);
      this.#reached = { time: last.complete_at, isLast: false };
    }
    this.#goal ??= { ...latest, isLast };
  }

  /** Returns why the cluster does not continue the archive's last period, if so. */
  #obstacle(latest: ClusterPosition): Interruption | null {
    const { client, archive: { last, period } } = this;
    if (last === undefined) return null;
    if (client.clusterId !== period!.cluster_id) return "replaced";
    if (latest.revision < last.last_revision) return "forked";
    const name = MACHINE_PREFIX.startsWith(this.options.prefix) ? this.#probe.machine?.name : undefined;
    return (name ?? null) === period!.machine ? null : "machine";
  }

  /** A cluster whose disks are replaced with old copies keeps its ID, and may soon use the same revisions again. */
  async #lacksLastChange(): Promise<boolean> {
    const { key, revision, item } = this.archive.lastChange() ?? {};
    if (key === undefined || key === RESTORES_KEY || this.#interruption === "replaced") return false;
    const found = await this.client.changes({ ...EVEN_IF_CLOSED, key, prefix: false, after: revision! - 1 });
    if (found.outcome !== "value" || found.through < revision!) return false;
    const change = found.changes.findLast((change) => revisionOf(change) === revision);
    return change === undefined || (!!item && change[1] !== null && change[1] !== item.value);
  }

  /** Lists the store, and starts a period with what differs from the last point. */
  async #list(latest: ClusterPosition): Promise<void> {
    const { client, archive, options: { cluster, prefix, note, onProgress, signal } } = this;
    const before = archive.last;
    using old = archive.lastItems();
    const retrying = (reason: string): void => note(`starting again: ${reason}`);
    using copy = await copyStore(client, { prefix }, { onProgress, retrying });
    const { instance, cluster_id, backup_machine: machine = null } = copy.origin;
    const cursor = this.#cursorAt(revisionAt(instance!) - 1);
    // The listing's time must be later than all its changes, even if this host was suspended meanwhile.
    await this.#probe.ask();
    if (cluster_id === undefined || cluster_id !== client.clusterId) throw new InconsistentCopy(REPLACED);
    const reason = this.#interruption;
    [this.#interruption, this.#goal, this.#reached] = [null, null, { time: latest.time, isLast: false }];
    const stamp = this.#stampAt(cursor.position, this.#probe.now);
    let askedMs = performance.now();
    const period = { cluster, cluster_id, machine, prefix, isFork: reason === "forked" };
    for (const _ of archive.beginPeriod(period, stamp, old?.items() ?? [], copy.items())) {
      if (signal.aborted) return;
      if (performance.now() - askedMs < COMMIT_MS) continue;
      // The nodes' history may be shorter than the time that a large listing takes. An error comes again later.
      while (await this.#receive(cursor, 0).catch(() => false) && cursor.hasMore);
      askedMs = performance.now();
    }
    this.#cursor = cursor;
    if (before !== undefined && reason !== null) {
      const kept = `The archive keeps what it had, up to ${describePoint({ ...before, time: endOf(before) })}`;
      note(`warning: ${INTERRUPTIONS[reason]}. ${kept}, and lacks the changes from there to the next point`);
    }
    note(`following from ${describePoint(stamp)}`);
  }

  /** Waits for changes, and then collects them until the next commit is due. */
  async #gather(cursor: ChangeCursor): Promise<void> {
    const { finish, signal } = this.options;
    const dueMs = performance.now() + COMMIT_MS;
    while (this.#interruption === null && this.#waitingBytes < COMMIT_BYTES && !signal.aborted) {
      const isIdle = this.#waiting.length === 0 && !this.#hasMoreToPrune && !this.#isBehind(cursor);
      await this.#receive(cursor, isIdle && !finish.aborted ? IDLE_MS : 0);
      if (performance.now() >= dueMs || (finish.aborted && this.#goal === null)) return;
      if (!cursor.hasMore) await sleep(GATHER_MS);
    }
  }

  /** Asks for changes once, and returns whether the cursor has moved. */
  async #receive(cursor: ChangeCursor, waitMs: number): Promise<boolean> {
    if (this.#interruption !== null || this.#waitingBytes >= WAITING_BYTES) return false;
    const { position } = cursor;
    const signal = waitMs > 0 ? this.options.finish : this.options.signal;
    // The archive gets the batches of a restore with their marks, so that no point among them is chosen.
    let found = await cursor.next({ ...EVEN_IF_CLOSED, signal }, waitMs);
    // A node that is cut off answers that nothing has changed.
    if (found.kind === "changes" && cursor.position === position && this.#isBehind(cursor)) {
      found = await cursor.next({ ...EVEN_IF_CLOSED, node: this.#goal!.node });
      if (cursor.position === position) this.#goal = null;
    }
    if (found.kind === "refused") throw new ReadError({ outcome: "refused", cause: "refused", reason: found.reason });
    if (found.kind !== "changes") this.#interruption = found.kind;
    else {
      const times = new Map(cursor.times);
      for (const change of found.changes) {
        const time = times.get(instanceOf(revisionOf(change)));
        this.#waiting.push({ change, time: time ?? this.#probe.now, isLate: time === undefined });
        this.#waitingBytes += change[0].length + (change[1]?.length ?? 0) + OVERHEAD_BYTES;
      }
    }
    if (this.#goal !== null && !this.#isBehind(cursor)) [this.#reached, this.#goal] = [this.#goal, null];
    return cursor.position > position;
  }

  async #commit(cursor: ChangeCursor): Promise<void> {
    const versions = await this.#versions();
    const { archive, options: { keepMs, clock = Date.now } } = this;
    const retention = retentionAt(
      [clock(), this.#probe.now],
      archive.pruningClock,
      performance.now() - this.#prunedAtMs,
    );
    this.#prunedAtMs = performance.now();
    const stamp = this.#stampAt(cursor.position, versions.at(-1)?.time ?? endOf(archive.last!));
    this.#hasMoreToPrune = archive.append(versions, stamp, { ...retention, keepMs });
    [this.#waiting, this.#waitingBytes, this.#isFinished] = [[], 0, this.#reached.isLast];
  }

  /** Converts the waiting changes to what a backup would have of their keys. */
  async #versions(): Promise<Version[]> {
    const leased = this.#waiting.map(({ change }) => change).filter(isLeased);
    const lasting = new Set<KeyChange>();
    for (let start = 0; start < leased.length; start += CONCURRENT_LEASE_READS) {
      await Promise.all(
        leased.slice(start, start + CONCURRENT_LEASE_READS).map(async (row) => {
          if (await outlivesLease(this.client, keyValueOf(row))) lasting.add(row);
        }),
      );
    }
    const { machine } = this.#probe;
    const itemOf = (change: KeyChange): Version["item"] => {
      const [key, value] = change;
      // A backup names its machine even if that has stored no header.
      if (value === null) return key === MACHINE_PREFIX && machine ? { key, value: headerOf(machine) } : null;
      const item = { key, value, ...pickContent(attributesOf(change)) };
      return namesHolder(item) || (isLeased(change) && !lasting.has(change)) ? null : item;
    };
    return this.#waiting.map(({ change, ...when }) => (
      { key: change[0], revision: revisionOf(change), ...when, item: itemOf(change) }
    ));
  }

  #stampAt(revision: number, time: number): Stamp {
    return { revision, time, complete_at: this.#reached.time, quota: this.#probe.quota };
  }

  #isBehind(cursor: ChangeCursor): boolean {
    return this.#goal !== null && cursor.position < this.#goal.revision;
  }

  #cursorAt(revision: number): ChangeCursor {
    return new ChangeCursor(this.client, { key: this.options.prefix, prefix: true }, revision);
  }
}

function isLeased(change: KeyChange): change is Extract<KeyChange, readonly [string, string, ...unknown[]]> {
  return change[1] !== null && attributesOf(change).lease !== undefined;
}

function isFinal(failure: Failure): boolean {
  return failure.outcome === "refused" && failure.cause !== undefined && failure.cause !== "busy";
}
