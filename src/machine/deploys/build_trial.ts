// Keeps a new build out of service until it is known to fit the stored data as well as the recorded one (C19 in
// safety.md). A former build is exempt, so that the items of a newer release can neither make it unready nor block a
// rollback to it.
import { MAX_MISFITS, OTHER_KINDS } from "../indexes/misfit_counts.ts";
import { type Misfits, misfitsIn, misfitsOfTask, type Objection } from "../indexes/misfits.ts";
import type { BuildRecord, KnownMisfit, Verdict } from "../program.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { formerBuilds, isFormer, isNewMisfit, isRecorded, listMisfits } from "./build_record.ts";
import { dueWork } from "./data_version.ts";
import { hasEmptyCollection, lostCollections } from "./lost_collections.ts";
import { objectionTo, objectionToLoss } from "./objections.ts";

/** @internal */
export class BuildTrial {
  /** Whether the node has once checked all items, including those that it has missed while it was down. */
  #hasCaughtUp = false;
  /** The misfits that this node has last seen in the record, or has asked to put there. */
  #reported: string | undefined;

  constructor(private readonly node: MachineNode) {}

  get #record(): BuildRecord | undefined {
    return this.node.state.dataVersion.layout.deploy?.build;
  }

  get #mustFit(): boolean {
    return this.node.state.dataVersion.layout.deploy?.mustFit === true;
  }

  /** Whether the build could take over, and has not. Data that it cannot use, as in a restore, proves nothing. */
  get isPending(): boolean {
    return dueWork(this.node.state.dataVersion) === "switch";
  }

  /** Whether the node must not even claim to be ready for calls. Data without a record is served meanwhile. */
  get holdsCalls(): boolean {
    return (this.#record !== undefined || this.#mustFit || this.objection !== null) && this.isUndecided;
  }

  /** Whether the build is pending, and not known to fit the data. */
  get isUndecided(): boolean {
    return this.isPending && (!this.#hasCaughtUp || this.isChecking || this.objection !== null);
  }

  /** Whether some stored items have not been checked once. */
  get isChecking(): boolean {
    return this.node.state.indexes.tasks.some(({ findsMisfits, isPopulating }) => findsMisfits && isPopulating);
  }

  /** Whether some items have not been checked since they were written. */
  get hasBacklog(): boolean {
    return this.node.state.indexes.tasks.some(({ findsMisfits, backlog }) => findsMisfits && backlog > 0);
  }

  get misfits(): Misfits[] {
    return misfitsIn(this.node.state.indexes.tasks);
  }

  /**
   * With no record, the first build makes its misfits the old ones, except those that its own conversion leaves, and
   * those of a backup.
   */
  get objection(): Objection | null {
    const { options, state } = this.node;
    const record = this.#record;
    if (!this.isPending || isFormer(record, state.build)) return null;
    if (record !== undefined) return objectionTo(state, record);
    // While peers with an earlier protocol serve, a seeming rename can still stop the upgrade at no cost.
    const isSuspect = options.hasHeardOtherProtocol?.() && !this.#reachesQuorum && hasEmptyCollection(state);
    const [lost] = isSuspect ? lostCollections(state) : [];
    if (lost !== undefined) return objectionToLoss(lost);
    const isNewer = state.dataVersion.blocker?.kind === "newer";
    const isNew = ({ isConverted, isUnknownField }: Misfits): boolean =>
      (isNewer && isConverted) || (this.#mustFit && !isUnknownField);
    return this.misfits.find(isNew) ?? null;
  }

  get #reachesQuorum(): boolean {
    const { name: self, state: { members }, membership: { heartbeats } } = this.node;
    return members.hasQuorum((name) => name === self || heartbeats.of(name) !== null);
  }

  /**
   * Judges a collection that a migration has closed. That saves checking it page by page while calls wait. Once the
   * version has taken effect, a problem is left to those pages, which name the first item to repair.
   */
  readonly verdictOn = (prefix: string): Verdict => {
    const record = this.#record;
    const tasks = this.node.state.indexes.tasks.filter((task) =>
      task.findsMisfits && task.definition.prefix === prefix
    );
    if (record === undefined || tasks.length === 0 || !tasks.every(({ hasVisitedAll }) => hasVisitedAll)) {
      return "unknown";
    }
    const found = tasks.flatMap(misfitsOfTask).find((misfits) => isNewMisfit(record, misfits));
    if (found !== undefined) return this.isPending ? { problem: `${found.summary} (${found.example})` } : "unknown";
    return tasks.every(({ backlog }) => backlog === 0) ? "fits" : "unknown";
  };

  /** Call this whenever the state or a heartbeat has changed. */
  review(): void {
    const { hasVote, instanceNumber, peers, membership: { heartbeats } } = this.node;
    this.#hasCaughtUp ||= hasVote && !this.isChecking && !this.hasBacklog &&
      this.#reachesQuorum &&
      peers.every((peer) => (heartbeats.of(peer)?.progress?.instanceNumber ?? 0) <= instanceNumber);
  }

  /** Returns the record with which these builds take over. */
  recordFor(ids: readonly number[]): BuildRecord {
    const record = this.#record;
    const { build, build: { outline, source }, program: { collections } } = this.node.state;
    const misfits = [...listMisfits(record, this.misfits, isFormer(record, build)), ...this.#unchecked];
    return { ids, outline, source, former: formerBuilds(record, build), collections, misfits };
  }

  /**
   * What the record says of the collections that a migration has closed. Without a record, their old misfits cannot be
   * told from new ones, but duplicates can if the index works on the stored shape.
   */
  get #unchecked(): KnownMisfit[] {
    const closed = this.node.state.indexes.tasks.filter((task) => task.findsMisfits && task.awaitsMigration);
    return closed.flatMap(({ definition: { name: check }, duplicates, failedItems, halt }) => {
      if (this.#record !== undefined) return this.#record.misfits.filter((misfit) => misfit.check === check);
      const isKnown = duplicates !== undefined && failedItems === 0 && halt === null;
      const count = isKnown ? Math.min(duplicates.size, MAX_MISFITS) : MAX_MISFITS;
      return count === 0 ? [] : [{ check, kind: OTHER_KINDS, count }];
    });
  }

  /**
   * Returns the misfits of the recorded build if they differ from those in the record, as after a repair: a stale count
   * would hide new misfits. A node returns each of its findings only once, so nodes that disagree do not take turns.
   */
  takeCorrection(): readonly KnownMisfit[] | null {
    const record = this.#record;
    const { build, dataVersion: { isRestoring } } = this.node.state;
    // Nothing is checked during a restore, which does not mean that the misfits have gone.
    if (!isRecorded(record, build.id) || isRestoring || this.isChecking) return null;
    const found = [...listMisfits(record, this.misfits, false), ...this.#unchecked];
    const texts = (list: readonly KnownMisfit[]): string[] => list.map((misfit) => JSON.stringify(misfit)).sort();
    const own = texts(found);
    if (own.join() === this.#reported) return null;
    this.#reported = own.join();
    const counted = texts(record!.misfits.filter(({ count }) => count !== undefined));
    const recorded = texts(record!.misfits);
    return own.every((text) => recorded.includes(text)) && counted.every((text) => own.includes(text)) ? null : found;
  }
}
