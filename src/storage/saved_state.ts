import { decodeState, type NodeState, type Owner, StateDamage } from "../node/node_state.ts";
import { ConfigurationError, StateError } from "../platform/errors.ts";
import { adviceFor, type StateStore } from "./state_store.ts";

/**
 * Loads the state of a node; `null` if it has none. A removed member that joins again also starts from nothing, because its old promises no
 * longer matter. Throws a `ReportedError` if the state cannot be used.
 */
export function savedState(store: StateStore, owner: Owner, joins: boolean): NodeState | null {
  const text = store.load();
  if (text === null) return null;
  try {
    const state = decodeState(text, owner);
    return joins && wasRemoved(state, owner.name) ? null : state;
  } catch (error) {
    if (!(error instanceof StateDamage)) throw error;
    const start = `Cannot start node ${owner.name} from ${store.path}: ${error.message}.`;
    if (error.kind === "damaged") throw new StateError(`${start} ${adviceFor(store.path)}`, { cause: error });
    throw new ConfigurationError(start, { cause: error });
  }
}

function wasRemoved({ wasMember, snapshot: { members } }: NodeState, name: string): boolean {
  return wasMember && members.members.every((member) => member.name !== name);
}
