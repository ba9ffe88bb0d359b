import { buildCallParts } from "./call_parts.ts";
import type { MachineNode, RuntimeNode } from "./runtime_node.ts";
import { MachineRuntime } from "./machine_runtime.ts";
import { PLAIN_RUNTIME } from "./plain_runtime.ts";
import { Rollout } from "../deploys/rollout.ts";
import type { Runtime } from "./runtime.ts";

export type { RuntimeNode };

export function createRuntime(node: RuntimeNode): Runtime {
  if (node.state.program === null) return PLAIN_RUNTIME;
  const keyed = node as MachineNode;
  return new MachineRuntime(keyed, buildCallParts(keyed), node.createPiece(Rollout, keyed));
}
