import { buildCallParts } from "./call_parts.ts";
import { Execution } from "./commands/execution.ts";
import type { MachineNode, RuntimeNode } from "./runtime_node.ts";
import { MachineRuntime } from "./machine_runtime.ts";
import { PLAIN_RUNTIME } from "./plain_runtime.ts";
import { Rollout } from "../deploys/rollout.ts";
import type { Room } from "../../node/replication/room.ts";
import type { Runtime } from "./runtime.ts";
import { Scheduler } from "./scheduler.ts";

export type { RuntimeNode };

/** The classes that tests replace with faulty subclasses, to check that those planted bugs are caught. */
export const RUNTIME_CLASSES = { Scheduler, Execution, Rollout };

export function createRuntime(node: RuntimeNode, classes: typeof RUNTIME_CLASSES, room: Room): Runtime {
  if (node.state.runner.program === null) return PLAIN_RUNTIME;
  const keyed = node as MachineNode;
  return new MachineRuntime(keyed, buildCallParts(keyed, classes, room), new classes.Rollout(keyed));
}
