import type { Hello } from "../../protocol/messages.ts";
import { indexRank } from "../indexes/index_health.ts";
import type { BuildRecord } from "../program.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import type { Build } from "./build_id.ts";
import { isFormer, isRecorded } from "./build_record.ts";
import { mayRunCalls } from "./data_version.ts";

/** How long after its start a node expects each peer's first heartbeat, in units of `syncIntervalMs`. */
const FIRST_HEARTBEAT_INTERVALS = 3;

type Builds = ReadonlyMap<string, Build>;

/**
 * Compares the members' builds, as their heartbeats describe them, with the machine's data, and decides when this
 * node's build may take over (C17 in safety.md).
 *
 * @internal
 */
export class MemberBuilds {
  /** When this node began to run its build. */
  #startedAtMs: number | undefined;
  /** Whether the record has named this node's build since the node has started. */
  #wasRecorded = false;

  constructor(private readonly node: MachineNode) {}

  get #record(): BuildRecord | undefined {
    return this.node.state.dataVersion.layout.deploy?.build;
  }

  /** Call this whenever the state has changed. */
  review(): void {
    this.#startedAtMs ??= this.node.env.now();
    this.#wasRecorded ||= isRecorded(this.#record, this.node.state.build.id);
  }

  /** Returns whether a member's build can run calls on the data. */
  fitsData({ build }: Pick<Hello, "build">): boolean {
    const data = this.node.state.dataVersion;
    return build?.version === data.version && !build.hasMistake && mayRunCalls(data.layout, build.id);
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

  /** Whether this node's build has conversions, of items or calls, that have yet to take effect on the data. */
  get hasStepsAhead(): boolean {
    const { dataVersion: { layout, version, isEmpty }, program: { model, calls } } = this.node.state;
    const lastConversion = Math.max(model.steps.at(-1)?.version ?? 0, calls.lastChange);
    return !isEmpty && (lastConversion > version || layout.steps.length > 0);
  }

  /** The builds of the members that are up and have this node's version, by their names. */
  get ofOwnVersion(): Builds {
    const { name: self, state, membership: { heartbeats } } = this.node;
    const { version } = state.program.model;
    return new Map(state.members.names.flatMap((name) => {
      const build = name === self ? { ...state.build, version } : heartbeats.of(name)?.build;
      return build?.version === version ? [[name, build] as const] : [];
    }));
  }

  /** Whether a majority has one build of this node's version. */
  get hasMajorityBuild(): boolean {
    return this.majorityBuild(() => true) !== undefined;
  }

  /** Returns the ID of the build of this node's version for which a majority is ready. */
  majorityBuild(isReady: (name: string) => boolean): number | undefined {
    const ready = this.#readyBuilds(isReady);
    return ready.values().find(({ id }) => this.#isQuorum(filter(ready, (build) => build.id === id)))?.id;
  }

  #readyBuilds(isReady: (name: string) => boolean): Builds {
    return new Map([...this.ofOwnVersion].filter(([name]) => isReady(name)));
  }

  /**
   * Returns the IDs of the builds that may take over now, which include this node's; `null` if it has to wait. Only
   * members that are ready count, so that every quorum has a node that can run calls.
   */
  successors(isReady: (name: string) => boolean): number[] | null {
    const own = this.node.state.build;
    const ready = this.#readyBuilds(isReady);
    if (this.#isQuorum(filter(ready, ({ id }) => id === own.id))) return [own.id];
    if (this.hasMajorityBuild) return null;
    const alike = filter(ready, ({ outline, isDeclared }) => outline === own.outline && !isDeclared && !own.isDeclared);
    const sharing = this.#bundlesAmong(alike);
    if (sharing !== null) return [...new Set(sharing.values().map(({ id }) => id))];
    return this.#isQuorum(ready) && this.#isLastResort ? [own.id] : null;
  }

  /** Returns the builds that seem to be bundles of one release, which each host has made for itself. */
  #bundlesAmong(alike: Builds): Builds | null {
    // One of them may be an abandoned canary, which must not convert the data while a member may still get a fix.
    if (this.hasStepsAhead) return alike.size === this.node.state.members.names.length ? alike : null;
    const record = this.#record;
    const deployed = filter(alike, ({ id }) => !isRecorded(record, id));
    if (this.#isQuorum(deployed)) return deployed;
    // The last hosts of a deploy join the majority that has taken over, unless the next deploy has begun.
    const ids = record?.ids ?? [];
    const isComplete = ids.length > 1 && ids.every((id) => alike.values().some((build) => build.id === id));
    return isComplete && !this.#wasRecorded ? alike : null;
  }

  /** Whether nobody else would run the calls, as when a second deploy has overtaken the first, and a host has died. */
  get #isLastResort(): boolean {
    const { build, program, dataVersion: { version, isEmpty } } = this.node.state;
    const record = this.#record;
    const isServed = this.ofOwnVersion.values().some(({ id }) => isRecorded(record, id));
    return !isServed && !this.isUninformed && !this.hasStepsAhead && !isFormer(record, build) &&
      (isEmpty || version === program.model.version);
  }

  #isQuorum(builds: Builds): boolean {
    return this.node.state.members.hasQuorum((name) => builds.has(name));
  }
}

function filter(builds: Builds, isKept: (build: Build) => boolean): Builds {
  return new Map([...builds].filter(([, build]) => isKept(build)));
}
