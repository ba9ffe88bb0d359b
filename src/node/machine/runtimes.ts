import { buildCallParts, type CallParts } from "./calls/base_runtime.ts";
import { OlderRuntime } from "./older/older_runtime.ts";
import { Execution } from "./calls/execution.ts";
import type { KeyedNode, RuntimeNode } from "./runtime_node.ts";
import { KeyedRuntime } from "./keyed/keyed_runtime.ts";
import { PLAIN_RUNTIME } from "./plain_runtime.ts";
import { Rollout } from "./deploys/rollout.ts";
import type { Room } from "../replica/room/room.ts";
import type { Runtime } from "./runtime.ts";
import { Scheduler } from "./calls/scheduler.ts";

export type { RuntimeNode };

/** The classes that tests replace with faulty subclasses, to check that those planted bugs are caught. */
export const RUNTIME_CLASSES = { Scheduler, Execution, Rollout };

/**
 * Returns a function that selects the runtime for the active version of the machine. Do not cache the runtime: an
 * upgrade or a snapshot can change the kind, and a subclass replaces `node.state` after the parts are built.
 */
export function runtimeSelector(node: RuntimeNode, classes: typeof RUNTIME_CLASSES, room: Room): () => Runtime {
  // Keep the original `ClusterTime`: a subclass may replace `node.time` later with an object that has only `addTo`.
  const { time } = node;
  let calls: CallParts | undefined;
  let classic: Runtime | undefined;
  let keyed: Runtime | undefined;
  return () => {
    const { runner } = node.state;
    if (node.options.createMachine === undefined && !runner.hasOwnState && !runner.wantsTime) return PLAIN_RUNTIME;
    calls ??= buildCallParts(node, classes, room);
    if (runner.program === null) return classic ??= new OlderRuntime(node, calls);
    return keyed ??= new KeyedRuntime(node as KeyedNode, calls, time, new classes.Rollout(node as KeyedNode));
  };
}
