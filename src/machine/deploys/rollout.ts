import { type DataVersion, dueWork } from "./data_version.ts";
import { MemberBuilds } from "./member_builds.ts";
import type { Hello } from "../../protocol/messages.ts";
import type { CommitResult, Invocation, MaintenanceCall } from "../../store/operations.ts";
import { isMigration, maintenanceCall, migrationCall } from "../run/maintenance_updates.ts";
import type { Blocker } from "./layout.ts";
import type { DataModel } from "../program.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { callOf } from "../run/call.ts";
import { builtInOf } from "../run/built_ins.ts";
import { IndexHealth, indexRank, type IndexState } from "../indexes/index_health.ts";
import { isRecorded } from "./build_record.ts";
import { BuildTrial } from "./build_trial.ts";
import { MigrationFailures } from "./migration_failures.ts";

const MIGRATING: Blocker = {
  kind: "closed",
  text: "a migration is running, and may convert the item at any time",
  next: "wait until that has finished or failed, and see paxos status",
};

/** It counts as a mistake, so that peers route calls around the node, and do not count it as ready. */
const ON_TRIAL: Blocker = {
  kind: "mistake",
  text: "the node's new build is not known to fit the data",
  next: "try again, and see paxos status",
};

/** The part of a heartbeat's `build` that changes while the node runs. Peers route calls and the lease by it. */
type BuildStatus = Readonly<{ hasMistake: boolean; isOnTrial?: true; wantsLease: boolean; indexState: IndexState }>;

/**
 * Decides when this node's build takes over and runs its pages, and which calls this node can run.
 *
 * @internal
 */
export class Rollout {
  readonly indexes: IndexHealth;
  readonly builds: MemberBuilds;
  readonly failures: MigrationFailures;
  readonly trial: BuildTrial;
  /** The data for which the last review has found nothing to do. */
  #settledData: DataVersion | null = null;
  /** The call that brings the recorded misfits up to date, until some node has done so. */
  #correction: MaintenanceCall | null = null;
  #announced: BuildStatus = { hasMistake: false, wantsLease: false, indexState: "ready" };
  #reviewedBlocker: Blocker["kind"] | undefined;

  constructor(protected readonly node: MachineNode) {
    this.indexes = new IndexHealth(node);
    this.builds = new MemberBuilds(node);
    this.failures = new MigrationFailures(node);
    this.trial = new BuildTrial(node);
  }

  /**
   * Whether this node runs all calls, and has no part in any deploy. An entry can end that only by changing the data's
   * version or layout, so other entries need no review.
   */
  get isSettled(): boolean {
    return this.#settledData === this.node.state.dataVersion;
  }

  get #model(): DataModel {
    return this.node.state.program.model;
  }

  /** Why this node's build cannot run the machine's calls now; `null` if it can. */
  get blocker(): Blocker | null {
    if (this.isSettled) return null;
    return this.safeguard ?? this.node.state.dataVersion.blocker;
  }

  /** Why this node holds back a build that could use the data, now or after a switch; `null` if it does not. */
  get safeguard(): Blocker | null {
    if (this.isSettled || !this.trial.holdsCalls) return null;
    const { objection } = this.trial;
    if (objection === null) return ON_TRIAL;
    const text = `the node's build does not fit the data, because ${objection.summary}`;
    return { kind: "mistake", text, next: "see paxos status, and correct the build or the items, or restore others" };
  }

  /** Whether timers and a switch must wait for this node's indexes, or be left to a peer. */
  get awaitsIndexes(): boolean {
    const { indexState } = this.indexes;
    return indexState === "building" ||
      (indexState === "failed" && (this.builds.hasServingPeer || this.builds.isUninformed));
  }

  heartbeatFields(): Pick<Hello, "build"> {
    const { id, outline, isDeclared } = this.node.state.build;
    return { build: { id, outline, isDeclared, version: this.#model.version, ...this.#status } };
  }

  get #status(): BuildStatus {
    const { blocker, indexes: { indexState } } = this;
    const wantsLease = this.work === "switch" && this.node.env.now() >= (this.failures.current?.leaseAtMs ?? -Infinity);
    return {
      hasMistake: blocker?.kind === "mistake",
      ...(blocker === ON_TRIAL && { isOnTrial: true }),
      indexState,
      wantsLease,
    };
  }

  /** Call this after each heartbeat. Returns whether it may be the last one that a step of a deploy was waiting for. */
  heartbeatReceived(): boolean {
    return !this.isSettled && this.trial.isPending;
  }

  /** Sends heartbeats at once if the peers must route differently. Returns whether the blocker has changed. */
  review(): boolean {
    const { hasVote, state: { dataVersion: data } } = this.node;
    this.builds.review();
    this.indexes.review();
    this.trial.review();
    const serves = hasVote && data.blocker === null && this.indexes.indexState === "ready";
    this.#settledData = serves && !data.isRestoring && dueWork(data) === null ? data : null;
    const known = this.#announced;
    const { hasMistake, isOnTrial, wantsLease, indexState } = this.#announced = this.#status;
    const isNews = hasMistake !== known.hasMistake || isOnTrial !== known.isOnTrial ||
      wantsLease !== known.wantsLease ||
      indexState !== known.indexState;
    if (isNews) this.node.membership.heartbeats.renew();
    const blockedBy = this.#reviewedBlocker;
    this.#reviewedBlocker = this.blocker?.kind;
    return this.#reviewedBlocker !== blockedBy;
  }

  /** Call this after each entry. */
  applied(commits: readonly CommitResult[]): void {
    if (!this.isSettled) this.failures.applied(commits);
    if (this.#correction === null) return;
    const isDone = commits.some(({ operation: { call } }) =>
      call.kind === "maintenance" && callOf(call).name === ".misfits"
    );
    if (isDone || this.trial.isPending) this.#correction = null;
  }

  /** Call this periodically. */
  correctRecord(): void {
    const found = this.trial.takeCorrection();
    if (found !== null) this.#correction = maintenanceCall(".misfits", found);
  }

  /** The peers that are not known to be ready for this node's build, or for one that may take over together with it. */
  get unreadyPeers(): readonly string[] {
    const { peers, state: { build }, membership: { heartbeats } } = this.node;
    const ids = this.successors ?? [build.id];
    return peers.filter((peer) => !this.#isReady(peer) || !ids.includes(heartbeats.of(peer)!.build!.id));
  }

  readonly #isReady = (name: string): boolean => {
    if (name === this.node.name) return true;
    const theirs = this.node.membership.heartbeats.of(name)?.build;
    if (theirs?.version !== this.#model.version || theirs.hasMistake) return false;
    // A peer's unreadable index delays the switch only while some peer can still run calls. Once no member serves the
    // old build, waiting for that index would make all calls unavailable.
    return indexRank(theirs) === 0 || !this.builds.hasServingPeer;
  };

  /**
   * Whether no peer runs calls, and this node's build takes over if the peers pass their trials, as after a restore.
   * They may have passed already: their heartbeats can be outdated.
   */
  get awaitsTrials(): boolean {
    const { heartbeats } = this.node.membership;
    const mayBeReady = (name: string): boolean => this.#isReady(name) || heartbeats.of(name)?.build?.isOnTrial === true;
    return !this.builds.hasServingPeer && this.builds.successors(mayBeReady) !== null;
  }

  protected get successors(): readonly number[] | null {
    return this.builds.successors(this.#isReady);
  }

  /** The work that is due on this node: the switch to its build, or a page of a migration. */
  get work(): "switch" | "page" | null {
    const { clusterId, dataVersion } = this.node.state;
    if (this.isSettled || clusterId === undefined) return null;
    const work = dueWork(dataVersion);
    // The check of a step's result reads the unique indexes.
    if (work === "page" && dataVersion.layout.steps[0]!.check && this.indexes.indexState === "building") return null;
    if (work !== "switch") return work;
    return this.trial.isUndecided || this.awaitsIndexes || this.successors === null ? null : work;
  }

  /** The call that leaves the record to one of its builds, once that has a majority. The leader may have another. */
  get #claim(): MaintenanceCall | null {
    const { isUnrecorded, isOwn, layout: { deploy } } = this.node.state.dataVersion;
    const id = isUnrecorded || isOwn ? undefined : this.builds.majorityBuild(this.#isReady);
    return isRecorded(deploy?.build, id) ? maintenanceCall(".soleBuild", id!) : null;
  }

  /** Returns the call that does `work`, or corrects the record; `null` if there is none, or after a failure. */
  next(): MaintenanceCall | null {
    const { work } = this;
    const mustWait = this.node.env.now() < (this.failures.current?.retryAtMs ?? -Infinity);
    if (work === null || mustWait) return this.#correction ?? this.#claim;
    const { version } = this.#model;
    if (work === "page") return migrationCall(version);
    return maintenanceCall(".takeOver", { version, build: this.trial.recordFor(this.successors!) });
  }

  /** Returns why this node must not run a command or timer now. */
  blockerFor(call: Invocation): Blocker | null {
    const { blocker } = this;
    if (call.kind === "maintenance") {
      // Other maintenance is never blocked, because a migration may need the space that deleting expired answers frees.
      return !isMigration(call) || this.next()?.text === call.text ? null : blocker ?? MIGRATING;
    }
    const { inMigration } = builtInOf(callOf(call)) ?? {};
    if (inMigration !== "if halted") return inMigration === "runs" ? null : blocker;
    // If no member has the recorded build, as after a restore, only a repair can make the items fit.
    if (this.failures.current !== null || (this.trial.objection !== null && !this.builds.hasServingPeer)) return null;
    const isConverting = this.node.state.dataVersion.layout.steps.length > 0;
    return blocker ?? (isConverting ? MIGRATING : null);
  }
}
