import { stopsRollout } from "./diagnostic.ts";
import type { StatusResult } from "./responses.ts";

/**
 * Returns why a node whose peers have an earlier protocol could not serve after their upgrade, if so. The upgrade of a
 * majority cannot be undone, and the node cannot compare its build with theirs, so any doubt must stop it.
 */
export function obstacleToUpgrade(status: StatusResult, self: string): { text: string; next?: string } | null {
  const { members, memory, machine, troubles } = status;
  if (!members.some((member) => member.name === self && member.memory === memory)) {
    return {
      text: `node ${self} does not have the cluster's state`,
      next: `check the state directory of node ${self}, or let it rejoin on the release of its peers`,
    };
  }
  if (machine?.file !== undefined && machine.file.version !== machine.version) {
    return {
      text: `node ${self} has version ${machine.file.version} of the state machine, and its data ${machine.version}`,
      next: `give node ${self} a build whose \`versions\` end with that of the data, ${machine.version}`,
    };
  }
  return troubles.find(stopsRollout) ?? null;
}
