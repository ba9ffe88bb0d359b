import { fnv1a } from "../../common/hash.ts";
import type { Hello } from "../../protocol/heartbeat.ts";
import { isDeclared } from "../deploys/build_id.ts";
import type { MachineNode } from "../run/runtime_node.ts";

/**
 * Decides whether this node checks the items that commands write against its schemas. The proposer has done that in
 * `set`, so a replica need not parse them while all members have the same build, and no deploy is under way.
 * That takes a declared `buildId`, because no hash covers the packages from which a schema may come.
 *
 * A release may forget to change that ID, and a heartbeat can be late. But each node checks all items when it starts,
 * so a misfit that this node has passed over is found by a peer. This node then checks all items again.
 */
export class SchemaChecks {
  constructor(private readonly node: MachineNode) {}

  /** Identifies the build; `undefined` if nothing does so reliably, or if the machine has no schemas. */
  get hash(): number | undefined {
    const { buildId, checks } = this.node.state.program;
    const ownId = this.node.options.servedBuilds?.ownId;
    return checks.length > 0 && isDeclared(buildId) && ownId !== undefined ? fnv1a(`${buildId} ${ownId}`) : undefined;
  }

  /** Call this after each heartbeat, and each review of the rollout. */
  review(isSettled: boolean): void {
    const { hash } = this;
    if (hash === undefined) return;
    const { membership: { heartbeats }, peers, state: { indexes } } = this.node;
    const alike = peers.map((peer) => heartbeats.last(peer)?.build).filter((build) => build?.schemas === hash);
    const disputed = indexes.checks.filter(({ definition: { name }, failedItems }) =>
      alike.some((build) => misfitsOf(build, name) > failedItems)
    );
    for (const check of disputed) if (check.hasSkippedItems) check.recompute();
    indexes.trustsWrites = isSettled && alike.length === peers.length && disputed.length === 0;
  }
}

/** Returns how many misfits a peer has found for a schema or unique index. One that lacks it has none. */
export function misfitsOf(build: Hello["build"], name: string): number {
  return build?.misfits?.find(([hash]) => hash === fnv1a(name))?.[1] ?? 0;
}
