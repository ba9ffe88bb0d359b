// The state that readers of events see. The state that a node saves (the head) lacks the keys and leases.
import type { NodeState } from "../../node/node_state.ts";
import type { ChainState } from "../../store/chain_state.ts";
import type { NodeEvent } from "./log.ts";

const MAX_SHOWN_BYTES = 600_000;

/** Adds the keys and leases of a small store. Call it before the node's next step. */
export function shownState(chain: ChainState, state: NodeState): NodeState {
  const { bytes, leases } = chain.store;
  return bytes + leases.bytes > MAX_SHOWN_BYTES ? state : { ...state, snapshot: chain.save() };
}

/** Returns the event for a save. Its keys are collected on demand, which must be before the node's next step. */
export function savedEvent(chain: ChainState, state: NodeState, saveMs: number): NodeEvent {
  return new SavedHead(chain, state, saveMs);
}

/**
 * `state` is an own property, so that copies of the event have it. All events share its getter: V8 keeps a new one,
 * with all that it refers to, until the next major garbage collection.
 */
class SavedHead {
  static readonly #STATE: PropertyDescriptor = {
    enumerable: true,
    get(this: SavedHead): NodeState {
      return shownState(this.#chain, this.#head);
    },
  };
  readonly kind = "saved";
  declare readonly state: NodeState;
  readonly #chain: ChainState;
  readonly #head: NodeState;

  constructor(chain: ChainState, head: NodeState, readonly saveMs: number) {
    this.#chain = chain;
    this.#head = head;
    Object.defineProperty(this, "state", SavedHead.#STATE);
  }
}
