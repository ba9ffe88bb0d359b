// Restarts hosts with other builds of the state machine.
import type { Random } from "../../machine/define/random.ts";
import { causeOfCode } from "../../store/refusals.ts";
import type { WorldEvent } from "../world/events.ts";
import { BUILD, type Host } from "../world/host.ts";
import type { Build } from "../storms/subject.ts";
import type { World } from "../world/world.ts";
import { hasHealthyQuorum } from "./losses.ts";
import type { Plan, Span } from "./fault_profile.ts";

const CALLS_PER_ROLLOUT = 12;

/** Draws rolling restarts, and commands to meet them. A rollout may skip builds, stop halfway, or be a rollback. */
export function drawDeploys(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: Span,
  earlier: readonly Build[],
): Plan {
  const newest = earlier.length;
  const canary = earlier.findIndex(({ isCanary }) => isCanary);
  const rollouts = 2 + random.below(3);
  const periodMs = (stormMs - fromMs) / (rollouts + 1);
  const calls: Plan["calls"][number][] = [];
  const faults: Plan["faults"][number][] = [];
  for (let rollout = 1; rollout <= rollouts; rollout++) {
    const target = random.chance(0.3) ? random.below(newest + 1) : Math.round(newest * rollout / rollouts);
    const spreadMs = periodMs * random.pick([0.02, 0.1, 0.5]);
    const when = (): number => fromMs + rollout * periodMs + random.wait(spreadMs);
    for (const name of nodes.filter(() => random.chance(0.85))) {
      if (target === canary && name !== "A") continue;
      const build = canary >= 0 && name === "A" && random.chance(0.7) ? canary : target;
      faults.push({ atMs: when(), fault: { kind: "deploy", names: [name], build, forMs: random.pick([5, 50, 200]) } });
    }
    for (let count = 0; count < CALLS_PER_ROLLOUT; count++) {
      calls.push({ atMs: when() + spreadMs, node: random.pick(nodes), operation: { type: "write", value: "" } });
    }
  }
  return { calls, faults };
}

function hasNewestBuild(host: Host): boolean {
  return host[BUILD] === host.options.earlierMachines?.length;
}

/** Returns the events that deploy the newest build. In a healed cluster, A keeps its own if the others are a quorum. */
export function finalDeploys(world: World, isHealed: boolean): WorldEvent[] {
  const mayStay = ({ name }: Host): boolean =>
    name === "A" && isHealed && hasHealthyQuorum(world, (member) => member.name === name);
  const due = [...world.hosts.values()].filter((host) => !hasNewestBuild(host) && !mayStay(host));
  return due.flatMap(({ name: node, options }): WorldEvent[] => [
    { kind: "crash", node },
    { kind: "deploy", node, build: options.earlierMachines!.length },
  ]);
}

/** Returns what keeps the hosts with the newest build from having fully migrated data, if anything does. */
export function unfinishedMigration(hosts: readonly Host[]): string | null {
  for (const { node } of hosts.filter(hasNewestBuild)) {
    const { blocker, layout } = node?.state.dataVersion ?? {};
    if (blocker) return blocker.text;
    if (layout?.steps[0]) return `migration ${layout.steps[0].version} has not finished`;
  }
  return null;
}

/** Returns whether a migration has halted at the quota, as it should. Only an operator can then free space. */
export function isMigrationOverQuota({ node }: Host): boolean {
  return causeOfCode(node?.execution.runtime?.rollout.failures.current?.code) === "no_room";
}
