// Shrinks limits that a storm could not reach otherwise.
import type { NodeOptions } from "../../node/ports.ts";
import type { MachineState } from "../../machine/run/machine_state.ts";
import type { NodeClass } from "./host.ts";

/** Space for the clients of the liveness phase, but not for two bursts of requests. */
const CROWDED = { maxSessions: 2, maxActiveSessions: 10 };
const QUOTA_BYTES = 2000;

/** Gives the state a small store, and with `crowded` a session table that grows like a server's but is soon full. */
export function withSmallLimits(state: MachineState, crowded: boolean): MachineState {
  if (crowded) state.sessions.limits = { ...state.sessions.limits, ...CROWDED };
  return Object.defineProperty(state, "quota", { value: QUOTA_BYTES });
}

export function nodeWithSmallLimits(Node: NodeClass, crowded: boolean): NodeClass {
  return class {
    constructor(options: NodeOptions) {
      const node = new Node(options);
      withSmallLimits(node.state, crowded);
      return node;
    }
  } as NodeClass;
}

/** Whether the state's session table is soon full. It then admits new clients only every few seconds. */
export function isCrowded({ sessions }: MachineState): boolean {
  return sessions.limits.maxActiveSessions === CROWDED.maxActiveSessions;
}
