import { SchemaChecks } from "../indexes/schema_checks.ts";
import { type DataVersion, dueWork } from "./data_version.ts";
import { BuildsOfVersion, handOverCall, MemberBuilds, SET_BUILD_ID } from "./member_builds.ts";
import type { Hello } from "../../protocol/messages.ts";
import type { Invocation, MaintenanceCall } from "../../store/operations.ts";
import { isMigration, migrationCall } from "../run/maintenance_updates.ts";
import type { Blocker } from "./layout.ts";
import type { DataModel } from "../program.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { isSameBuild } from "./build_id.ts";
import { callOf } from "../run/call.ts";
import { builtInOf } from "../run/built_ins.ts";
import { IndexHealth, indexRank, type IndexState } from "../indexes/index_health.ts";
import { BuildTrial } from "./build_trial.ts";
import { collectionFields } from "./lost_collections.ts";
import { MigrationFailures } from "./migration_failures.ts";

const MIGRATING: Blocker = {
  kind: "closed",
  text: "a migration is running, and may convert the item at any time",
  next: "wait until that has finished or failed, and see paxos status",
};

/** It counts as a mistake, so that peers route calls around the node, and do not count it as ready. */
export const ON_TRIAL: Blocker = {
  kind: "mistake",
  text: "the node's new file is not known to fit the data",
  next: "try again, and see paxos status",
};

const NO_BUILD_ID: Blocker = {
  kind: "mistake",
  text: "its version converts items or calls, and an embedded node has no buildId by default",
  next: SET_BUILD_ID,
};

/** The part of a heartbeat's `build` that changes while the node runs. Peers route calls and the lease by it. */
type BuildStatus = Readonly<{ hasMistake: boolean; wantsLease: boolean; indexState: IndexState }>;

/**
 * Decides when a machine switches its version and runs its pages, and which calls this node can run.
 *
 * @internal
 */
export class Rollout {
  readonly indexes: IndexHealth;
  readonly builds: MemberBuilds;
  readonly failures: MigrationFailures;
  readonly trial: BuildTrial;
  readonly #checks: SchemaChecks;
  /** The data for which the last review has found nothing to do. */
  #settledData: DataVersion | null = null;
  #announced: BuildStatus = { hasMistake: false, wantsLease: false, indexState: "ready" };

  constructor(protected readonly node: MachineNode) {
    this.indexes = new IndexHealth(node);
    this.builds = new MemberBuilds(node);
    this.failures = new MigrationFailures(node);
    this.trial = new BuildTrial(node, this.builds);
    this.#checks = new SchemaChecks(node);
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
    if (this.isSettled) return null;
    const { state } = this.node;
    if (this.builds.lacksBuildId) {
      const { blocker, isRestoring } = state.dataVersion;
      if (!isRestoring && blocker?.kind !== "older" && blocker?.kind !== "mistake") return NO_BUILD_ID;
    }
    return this.trial.holdsCalls ? ON_TRIAL : null;
  }

  /** Whether timers and a switch must wait for this node's indexes, or be left to a peer. */
  get awaitsIndexes(): boolean {
    const { indexState } = this.indexes;
    return indexState === "building" ||
      (indexState === "failed" && (this.builds.hasServingPeer || this.builds.isUninformed));
  }

  heartbeatFields(known: Hello | null = null): Pick<Hello, "build"> {
    const { buildId: id } = this.node.state.program;
    return {
      build: {
        version: this.#model.version,
        ...(id && { id }),
        lastConversion: this.builds.lastConversion,
        ...collectionFields(this.node, known),
        ...(this.#checks.hash !== undefined && { schemas: this.#checks.hash }),
        ...this.trial.heartbeatFields(),
        ...this.#status,
      },
    };
  }

  get #status(): BuildStatus {
    const { blocker, indexes: { indexState } } = this;
    const wantsLease = this.work === "switch" && this.node.env.now() >= (this.failures.current?.leaseAtMs ?? -Infinity);
    return { hasMistake: blocker?.kind === "mistake", indexState, wantsLease };
  }

  /** Call this after each heartbeat. Returns whether it may be the last one that a step of a deploy was waiting for. */
  heartbeatReceived(): boolean {
    this.#checks.review(this.isSettled);
    return !this.isSettled && (this.work === "switch" || this.trial.isPending || handOverCall(this.node) !== null);
  }

  /** Sends heartbeats at once if the peers must route differently. Returns whether `hasMistake` has changed. */
  review(): boolean {
    const { hasVote, state: { dataVersion: data } } = this.node;
    this.builds.review();
    this.indexes.review();
    this.trial.review();
    const serves = hasVote && !this.trial.isPending && data.blocker === null && this.indexes.indexState === "ready";
    this.#settledData = serves && !data.isRestoring && dueWork(data) === null ? data : null;
    this.#checks.review(this.isSettled);
    const known = this.#announced;
    const { hasMistake, wantsLease, indexState } = this.#announced = this.#status;
    const isNews = hasMistake !== known.hasMistake || wantsLease !== known.wantsLease ||
      indexState !== known.indexState;
    if (isNews) this.node.membership.heartbeats.renew();
    return hasMistake !== known.hasMistake;
  }

  /** The peers that are not known to be ready for this node's version. */
  get unreadyPeers(): readonly string[] {
    const { name: self, state: { members } } = this.node;
    return members.names.filter((name) => {
      if (name === self) return false;
      const theirs = this.node.membership.heartbeats.of(name)?.build;
      if (
        theirs?.version !== this.#model.version || theirs.hasMistake ||
        this.isOtherBuild(theirs.id, theirs.lastConversion)
      ) {
        return true;
      }
      // A peer's unreadable index delays the switch only while some peer can still run calls. Once no member serves the
      // old version, waiting for that index would make all calls unavailable.
      return indexRank(theirs) < 0 && this.builds.hasServingPeer;
    });
  }

  /** Returns whether a peer with this node's version might convert the data differently. */
  protected isOtherBuild(id: string | undefined, lastConversion = 0): boolean {
    const { node, node: { state: { program } } } = this;
    const { version, isEmpty } = node.state.dataVersion;
    const migrates = this.builds.hasStepsAhead || (!isEmpty && lastConversion > version);
    return !isSameBuild(id, program.buildId) && migrates &&
      !new BuildsOfVersion(node, this.#model.version).arePerHost;
  }

  /**
   * The migration work that is due on this node. A switch waits until a majority is ready for the new version, so that
   * every quorum has a node that can run calls.
   */
  get work(): "switch" | "page" | null {
    const { state, state: { clusterId, members } } = this.node;
    if (this.isSettled || clusterId === undefined) return null;
    const work = dueWork(state.dataVersion);
    if (work === null || this.safeguard !== null) return null;
    if (work === "page") return work;
    if (this.awaitsIndexes) return null;
    const { unreadyPeers } = this;
    return members.hasQuorum((name) => !unreadyPeers.includes(name)) ? work : null;
  }

  /** Returns the update that does `work`; `null` if there is none, or during the pause after a failure. */
  next(): MaintenanceCall | null {
    if (this.work === null || this.node.env.now() < (this.failures.current?.retryAtMs ?? -Infinity)) return null;
    return migrationCall(this.#model.version);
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
    if (this.failures.current !== null) return null;
    const isConverting = this.node.state.dataVersion.layout.steps.length > 0;
    return blocker ?? (isConverting ? MIGRATING : null);
  }
}
