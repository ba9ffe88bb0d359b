import type { Snapshot } from "../../store/chain_state.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Effect } from "../../node/ports.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import type { Violation } from "../world/events.ts";

/** The state of a node, as a checker sees it. */
export interface Witness {
  /** The node's name. */
  readonly name: string;
  /** The node's current instance. */
  readonly instanceNumber: number;
  /** The node's replicated state before that instance. */
  readonly snapshot: Snapshot;
}

/** The state of a host, as a checker sees it. */
export interface Running {
  /** The name of the host's node. */
  readonly name: string;
  /** The node; `null` if the host is down. */
  readonly node: ReplicatedValue | null;
}

/** Checks a run while it happens, without changing it. */
export interface Checker {
  /** Called when a node sends a message. Everything that the message reveals must be durable. */
  sent?(name: string, message: PeerMessage): Violation | null;
  /** Called when a node announces a decision. */
  announced?(witness: Witness, effect: Effect, nowMs?: number): Violation | null;
  /** Called when a state of a node has become durable. */
  saved?(name: string, state: NodeState): Violation | null;
  /** Called when a node has crashed after a save, before it could send anything. */
  survived?(name: string, state: NodeState): Violation | null;
  /** Called after each event, with all hosts at the same moment. */
  moment?(machines: Iterable<Running>): Violation | null;
  /** Called when a node has lost its disk. Its earlier promises no longer bind it. */
  lost?(name: string): void;
  /** Called when a client proposes a value. */
  proposed?(value: string): void;
  /** Called when a client sends a request. */
  requested?(request: ClientRequest, nowMs: number): void;
  /** Called when a node sends a response. */
  answered?(response: ClientResponse): Violation | null;
}
