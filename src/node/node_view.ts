import type { PaxosInstance } from "../paxos/instance.ts";
import type { ChainState } from "./state/chain_state.ts";
import type { Entry } from "./entry.ts";
import type { Outbox } from "./outbox.ts";
import type { Env, NodeOptions, Settings } from "./ports.ts";

/** What the parts of a node see of it. */
export interface NodeView {
  /** Its name. */
  readonly name: string;
  /** Its options. */
  readonly options: NodeOptions;
  /** The clock and the random numbers. */
  readonly env: Env;
  /** The constants of time. */
  readonly settings: Settings;
  /** Collects what the node wants done. */
  readonly out: Outbox;
  /** The current instance. */
  readonly instanceNumber: number;
  /** The roles of the current instance. */
  readonly paxos: PaxosInstance<Entry>;
  /** The result of the chain before the current instance. */
  readonly state: ChainState;
  /** All other members. */
  readonly peers: readonly string[];
}
