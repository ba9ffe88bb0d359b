// Decides which of the members' files may migrate the data (C17 in safety.md).
import type { KeyedNode } from "../run/runtime_node.ts";
import { type MaintenanceUpdate, maintenanceUpdate } from "../run/maintenance_updates.ts";
import { isDeclared, isSameBuild } from "./build_id.ts";

/** The members that have one version, with their build IDs. */
export class Builds {
  readonly ids = new Map<string, string | undefined>();

  constructor(private readonly node: KeyedNode, version: number) {
    const { name: self, heartbeats, state: { members, runner: { program } } } = node;
    for (const name of members.names) {
      const build = name === self ? { ...program.build, id: program.buildId } : heartbeats.of(name)?.build;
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
   * Whether each host seems to build its own file: all members have the version, none declares an ID, and no ID has a
   * majority. Any build may then migrate, because the migration could otherwise never run.
   */
  get arePerHost(): boolean {
    return this.ids.size === this.node.state.members.names.length && !this.ids.values().some(isDeclared) &&
      this.majorityIds.length === 0;
  }
}

/** Returns the update with which another build takes over the pending steps, as when a fix is deployed. */
export function handOverUpdate(node: KeyedNode): MaintenanceUpdate | null {
  const { version, isRestoring, layout: { deploy } } = node.state.dataVersion;
  if (deploy?.buildId === undefined || isRestoring) return null;
  const builds = new Builds(node, version);
  if (builds.hasMajority(deploy.buildId)) return null;
  const { majorityIds, arePerHost } = builds;
  return majorityIds.length > 0 || arePerHost ? maintenanceUpdate(".migrate.handOver", majorityIds[0] ?? null) : null;
}
