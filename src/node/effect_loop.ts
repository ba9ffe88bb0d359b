import type { Effect, Input, Outside, Store } from "./ports.ts";
import { type NodeState, sameState } from "./node_state.ts";
import { BaseEffectLoop } from "../paxos/chain/effect_loop.ts";

/** What the loop needs from a node. */
export interface Steppable {
  /** Processes one input. */
  step(input: Input): void;
  /** Returns the effects produced since the last call. */
  takeEffects(): Effect[];
  /** Returns everything that must be durable. */
  save(): NodeState;
}

/** Gives the inherited method the type of a server's inputs. */
export interface EffectLoop {
  /** Queues inputs, and processes them unless a save is under way. */
  push(...inputs: Input[]): void;
}

/** The effect loop for a `ReplicatedValue`, whose state file has more fields. */
export class EffectLoop extends BaseEffectLoop<NodeState> {
  /** Restore the node first. Its state must be the one in the store. */
  constructor(node: Steppable, override readonly store: Store, override readonly outside: Outside) {
    super(node, store, outside);
  }

  /** Also compares the fields that the node's parts save. */
  protected override isSame(a: NodeState, b: NodeState): boolean {
    return sameState(a, b);
  }
}
