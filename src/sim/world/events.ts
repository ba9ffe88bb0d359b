// A run is a list of these events. Storms generate it, the shrinker minimizes it, and the lab replays it.
import type { ClientRequest } from "../../protocol/requests.ts";
import type { ClientOperation } from "../checkers/history.ts";
import type { Datagram } from "./datagram.ts";

/** An event from outside. Everything else is done by the code under test. */
export type WorldEvent =
  /** A datagram arrives; it is lost if its connection is cut or its receiver is down. */
  | { readonly kind: "deliver"; readonly datagram: number }
  /** The network duplicates a datagram. */
  | { readonly kind: "duplicate"; readonly datagram: number }
  /** A datagram is lost. */
  | { readonly kind: "drop"; readonly datagram: number }
  /** A timer fires. */
  | { readonly kind: "timer"; readonly node: string; readonly name: string }
  /** The save that a node waits for becomes durable. */
  | { readonly kind: "saved"; readonly node: string }
  /** A node crashes. `saved` decides whether its pending save survives; by default that is random. */
  | { readonly kind: "crash"; readonly node: string; readonly saved?: boolean }
  /** A crashed node restarts from its disk. */
  | { readonly kind: "restart"; readonly node: string }
  /** A node begins a graceful shutdown. */
  | { readonly kind: "leave"; readonly node: string }
  /** A process pauses. It keeps its state, and incoming messages queue up. */
  | { readonly kind: "pause"; readonly node: string }
  /** A host is suspended. Only its wall clock advances. */
  | { readonly kind: "suspend"; readonly node: string }
  /** A paused or suspended node resumes. */
  | { readonly kind: "resume"; readonly node: string }
  /** A connection is cut in one direction. */
  | { readonly kind: "cut"; readonly from: string; readonly to: string }
  /** The connection works again. */
  | { readonly kind: "mend"; readonly from: string; readonly to: string }
  /** The disk of a node hangs. */
  | { readonly kind: "hang_disk"; readonly node: string }
  /** The disk works again. */
  | { readonly kind: "mend_disk"; readonly node: string }
  /** A bit of a state file flips in all copies. */
  | { readonly kind: "rot"; readonly node: string }
  /** One copy of the newest state on a disk is damaged. The other copies are not. */
  | { readonly kind: "spoil"; readonly node: string }
  /** A node's state file is backed up. */
  | { readonly kind: "back_up"; readonly node: string }
  /** A stopped node's state file is replaced with its backup. */
  | { readonly kind: "put_back"; readonly node: string }
  /** A node crashes and loses its disk. It restarts with an empty one. */
  | { readonly kind: "wipe"; readonly node: string }
  /** The clock of a node changes its speed. */
  | { readonly kind: "skew"; readonly node: string; readonly rate: number }
  /** A wall clock jumps forward, or back if `byMs` is negative. */
  | { readonly kind: "set_clock"; readonly node: string; readonly byMs: number }
  /** A stopped node restarts with another build of the state machine. The oldest has number 0. */
  | { readonly kind: "deploy"; readonly node: string; readonly build: number }
  /** A stopped node restarts with these initial members in its configuration. */
  | { readonly kind: "configure"; readonly node: string; readonly founders: readonly string[] }
  /** A stopped node gets a new address. */
  | { readonly kind: "move"; readonly node: string }
  /**
   * A copy of a node's disk starts at another address. The peers and clients in `alone` reach only the copy, and those
   * in `shared` both.
   */
  | {
    readonly kind: "clone";
    readonly node: string;
    readonly alone: readonly string[];
    readonly shared: readonly string[];
  }
  /** The operator discards both the clone and the original, and lets the node join with an empty disk. */
  | { readonly kind: "end_clone"; readonly node: string }
  /** A node of an earlier cluster with the same name starts beside this one, at that instance. */
  | { readonly kind: "stray"; readonly node: string; readonly instanceNumber: number; readonly recoveredAt?: string }
  /** A node is asked to remove a member. */
  | { readonly kind: "remove"; readonly node: string; readonly member: string }
  /** A stopped node's volume is detached. It will start with an empty disk, and only join. */
  | { readonly kind: "unmount"; readonly node: string }
  /** A stopped node gets its volume back. */
  | { readonly kind: "mount"; readonly node: string }
  /** A host with an empty disk joins under the name of the node. */
  | { readonly kind: "join"; readonly node: string }
  /** A client that does not wait for answers sends a request to the key-value store. */
  | { readonly kind: "request"; readonly node: string; readonly request: ClientRequest }
  /** An idle client sends a request to a node. */
  | { readonly kind: "call"; readonly client: number; readonly operation: ClientOperation; readonly node: string }
  /** A client resends its request to this node. */
  | { readonly kind: "retry"; readonly client: number; readonly node: string }
  /** A client gives up, and never learns the outcome. */
  | { readonly kind: "give_up"; readonly client: number };

/** A broken rule. */
export interface Violation {
  /** The checker that found it. */
  readonly kind:
    | "agreement"
    | "validity"
    | "promises"
    | "proposals"
    | "chain"
    | "exactly-once"
    | "mastership"
    | "linearizability"
    | "explanation"
    | "liveness"
    | "error";
  /** A description. */
  readonly message: string;
  /** The violated rule, if it differs from the default for this kind. */
  readonly rule?: string;
}

/** Decides when datagrams arrive, timers fire and saves complete. */
export interface Scheduler {
  /** Called when a datagram is sent. */
  datagram(datagram: Datagram): void;
  /** Called when a timer is set. Ignore the timer if its ticket has changed by the time it is due. */
  timer(node: string, name: string, dueMs: number, ticket: number): void;
  /** Called when a save begins. */
  saving(node: string): void;
}

/** A timer that has not fired. */
export interface Timer {
  /** When the timer is due, in true milliseconds. */
  readonly dueMs: number;
  /** Distinguishes it from earlier timers of the same name. */
  readonly ticket: number;
  /** Fires the timer. */
  readonly fire: () => void;
}

/** An event, or an action whose events depend on the state of the world when it is due. */
export type Planned = WorldEvent | (() => void);
