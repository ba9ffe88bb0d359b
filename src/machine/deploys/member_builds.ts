import type { Hello } from "../../protocol/messages.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { mayConvert } from "./deploy_record.ts";
import { isDeclared, isSameBuild, NO_BUILD_ID } from "./build_id.ts";
import { indexRank } from "../indexes/index_health.ts";
import type { MaintenanceCall } from "../../store/operations.ts";
import { maintenanceCall } from "../run/maintenance_updates.ts";

/** How long after its start a node expects each peer's first heartbeat, in units of `syncIntervalMs`. */
const FIRST_HEARTBEAT_INTERVALS = 3;

export const SET_BUILD_ID = "set the machine's option buildId to text that changes with the code, such as the commit";

/**
 * Compares the members' builds, as their heartbeats describe them, with the machine's data.
 *
 * @internal
 */
export class MemberBuilds {
  /** When this node began to run its build. */
  #startedAtMs: number | undefined;
  /** Whether the data has had this build's version, with no steps left, since the node has started. */
  #hasBeenDeployed = false;

  constructor(private readonly node: MachineNode) {}

  /** Call this whenever the state has changed. */
  review(): void {
    const { blocker, isRestoring } = this.node.state.dataVersion;
    this.#startedAtMs ??= this.node.env.now();
    this.#hasBeenDeployed ||= blocker === null && !isRestoring && this.node.hasVote && !this.hasStepsAhead;
  }

  /** Returns whether a member's build can run calls on the data. */
  fitsData({ build }: Pick<Hello, "build">): boolean {
    const data = this.node.state.dataVersion;
    return build?.version === data.version && !build.hasMistake && mayConvert(data.layout, build.id);
  }

  /** Whether a peer can run calls, with all its indexes. */
  get hasServingPeer(): boolean {
    return this.node.peers.some((peer) => {
      const hello = this.node.membership.heartbeats.of(peer);
      return hello !== null && this.fitsData(hello) && indexRank(hello.build) === 0;
    });
  }

  /** Whether this node has just started, and still expects the first heartbeat of a peer. */
  get isUninformed(): boolean {
    const { env, peers, settings, membership: { heartbeats } } = this.node;
    return env.now() - (this.#startedAtMs ?? -Infinity) < FIRST_HEARTBEAT_INTERVALS * settings.syncIntervalMs &&
      peers.some((peer) => heartbeats.last(peer) === null);
  }

  /** The latest version in this node's build that converts items or calls, or 0. */
  get lastConversion(): number {
    const { model, calls } = this.node.state.program;
    return Math.max(model.steps.at(-1)?.version ?? 0, calls.lastChange);
  }

  /**
   * Whether this node has conversions to deploy, and would count any peer with its version as having the same ones.
   * Those that the restore of an older backup brings back are no deploy.
   */
  get lacksBuildId(): boolean {
    const { options, peers, state, state: { program: { model, buildId } } } = this.node;
    if (!options.isEmbedded || buildId !== undefined || peers.length === 0 || this.#hasBeenDeployed) return false;
    // Once a build without an ID has begun the steps, stopping the nodes would only cause an outage.
    const { version, layout } = state.dataVersion;
    return this.hasStepsAhead && !(version === model.version && layout.deploy?.buildId === NO_BUILD_ID);
  }

  /** Whether this node's build has conversions, of items or calls, that have yet to take effect on the data. */
  get hasStepsAhead(): boolean {
    const { layout, version, isEmpty } = this.node.state.dataVersion;
    return !isEmpty &&
      (this.lastConversion > version || layout.steps.length > 0);
  }
}

// Decides which of the members' builds may migrate the data (C17 in safety.md).

/** The members that have one version, with their build IDs. */
export class BuildsOfVersion {
  readonly ids = new Map<string, string | undefined>();

  constructor(private readonly node: MachineNode, version: number) {
    const { name: self, state: { members, program }, membership: { heartbeats } } = node;
    for (const name of members.names) {
      const build = name === self ? { ...program.model, id: program.buildId } : heartbeats.of(name)?.build;
      if (build?.version === version) this.ids.set(name, build.id);
    }
  }

  hasMajority(id: string | undefined): boolean {
    return this.node.state.members.hasQuorum((name) => this.ids.has(name) && isSameBuild(this.ids.get(name), id));
  }

  /** The build IDs that a majority has. They can differ only if some member has no ID (see `isSameBuild`). */
  get majorityIds(): (string | undefined)[] {
    return [...this.ids.values()].filter((id) => this.hasMajority(id));
  }

  /**
   * Whether each host seems to have a build of its own: all members have the version, none declares an ID, and no ID
   * has a majority. Any build may then migrate, because the migration could otherwise never run.
   */
  get arePerHost(): boolean {
    return this.ids.size === this.node.state.members.names.length && !this.ids.values().some(isDeclared) &&
      this.majorityIds.length === 0;
  }
}

/** Returns the call with which another build takes over the pending steps, as when a fix is deployed. */
export function handOverCall(node: MachineNode): MaintenanceCall | null {
  const { version, isRestoring, layout: { deploy } } = node.state.dataVersion;
  if (deploy?.buildId === undefined || isRestoring) return null;
  const builds = new BuildsOfVersion(node, version);
  if (builds.hasMajority(deploy.buildId)) return null;
  const { majorityIds, arePerHost } = builds;
  return majorityIds.length > 0 || arePerHost ? maintenanceCall(".migrate.handOver", majorityIds[0] ?? null) : null;
}
