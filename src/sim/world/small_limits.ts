// Shrinks limits that a storm could not reach otherwise.
import type { NodeOptions } from "../../node/replica/ports.ts";
import type { ChainState } from "../../node/apply/chain_state.ts";
import { Sessions } from "../../node/state/sessions.ts";
import type { NodeClass } from "./host.ts";

/** Room for the clients of the liveness phase, but not for two bursts of requests. */
const CROWDED = { maxSessions: 2, maxActiveSessions: 10 };
const QUOTA_BYTES = 2000;

const crowdedTables = new WeakSet<Sessions>();

/** Gives the state a small store, and with `crowded` a session table that grows like a server's but is soon full. */
export function withSmallLimits(state: ChainState, crowded: boolean): ChainState {
  if (crowded) shrinkTable(state.sessions);
  return Object.defineProperty(state, "quota", { value: QUOTA_BYTES });
}

/** A table that does not grow keeps its fixed size. */
function shrinkTable(table: Sessions): void {
  crowdedTables.add(table);
  Object.defineProperties(table, {
    maxSessions: {
      get: () => table.grows ? CROWDED.maxSessions : Reflect.get(Sessions.prototype, "maxSessions", table),
    },
    fullness: { get: () => table.grows ? table.saveTable().sessions.length / CROWDED.maxActiveSessions : 0 },
  });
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
export function isCrowded({ sessions }: ChainState): boolean {
  return crowdedTables.has(sessions);
}
