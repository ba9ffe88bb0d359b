import type { PaxosInstance } from "../paxos/instance/instance.ts";
import type { ChainState } from "../store/chain_state.ts";
import type { Entry } from "../store/entry.ts";
import type { Outbox } from "./outbox.ts";
import type { Env, NodeOptions, Settings } from "./ports.ts";

/** The view of a node that all its parts share. */
export interface NodeView {
  /** The node's name. */
  readonly name: string;
  /** The node's options. */
  readonly options: NodeOptions;
  /** The injected clock and random source. */
  readonly env: Env;
  /** Timing settings. */
  readonly settings: Settings;
  /** Effects waiting for the effect loop. */
  readonly out: Outbox;
  /** The current instance. */
  readonly instanceNumber: number;
  /** The proposer, acceptor and learner of the current instance. */
  readonly paxos: PaxosInstance<Entry>;
  /** The replicated state after all earlier instances. */
  readonly state: ChainState;
  /** All other members. */
  readonly peers: readonly string[];
}
