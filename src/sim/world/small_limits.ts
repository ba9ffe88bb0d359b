// Shrinks limits that a storm could not reach otherwise.
import type { NodeOptions } from "../../node/replica/ports.ts";
import { ChainState } from "../../node/apply/chain_state.ts";
import type { Rules } from "../../node/state/rules.ts";
import type { NodeClass } from "./host.ts";

/** Room for the clients of the liveness phase, but not for two bursts of requests. */
const CROWDED = { maxSessions: 2, maxSessionsAtWork: 10 };
const MAX_STATE_BYTES = 2000;

/** Gives the state a small store, and with `crowded` a session table that grows like a server's but is soon full. */
export function withSmallLimits(state: ChainState, crowded: boolean): ChainState {
  // The store is small in every protocol version. If an upgrade lowered the limit, it could leave the store full for
  // good.
  const shrink = (rules: Rules): Rules => (
    { ...rules, maxStateBytes: MAX_STATE_BYTES, ...(crowded && rules.hasTransactions && CROWDED) }
  );
  let given = state.rules;
  let small = shrink(state.rules);
  Object.defineProperty(state, "quota", {
    get: () => Reflect.get(ChainState.prototype, "quota", state) && MAX_STATE_BYTES,
  });
  return Object.defineProperty(state, "rules", {
    get: () => small,
    set(rules: Rules) {
      if (rules !== given) [given, small] = [rules, shrink(rules)];
    },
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
export function isCrowded({ rules }: ChainState): boolean {
  return rules.maxSessionsAtWork === CROWDED.maxSessionsAtWork;
}
