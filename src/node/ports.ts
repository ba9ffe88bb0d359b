// The interface between a node and its host: inputs, effects and the clock.
import type { RuntimeOptions } from "../machine/run/runtime_node.ts";
import type { Entry } from "../store/entry.ts";
import type { PeerMessage } from "../protocol/messages.ts";
import type { NodeState } from "./node_state.ts";
import type { ClientRequest, ClientResponse } from "../protocol/requests.ts";
import type { Sizes } from "./sizes.ts";
import type { OperationResult } from "../store/operations.ts";
import type { Replicable } from "../machine/program.ts";
import type { BaseEnv, BaseOutside, BaseSettings, BaseStore } from "../paxos/chain/ports.ts";

/**
 * The clock and the random numbers. They are injected, so that a seed and the inputs determine a run. The commands of a
 * state machine get these random numbers too, so give a real node with one a secure source.
 */
export interface Env extends BaseEnv {
  /**
   * The latest possible time on the monotonic clock. It is ahead of `now` if the host was suspended. Not needed where
   * that cannot happen.
   */
  nowAtLatest?(): number;
  /** The wall clock, in milliseconds since 1970. State machines that ask for the time get none without it. */
  wallNow?(): number;
}

/** Timing settings, in milliseconds. */
export interface Settings extends BaseSettings {
  /** The first delay before a node without a vote asks again. It doubles up to `syncIntervalMs`. */
  readonly joinIntervalMs: number;
  /** How long a starting node waits for all members before it proceeds with a majority. */
  readonly foundingMs: number;
  /** How long a lease that this node proposes lasts. */
  readonly leaseWindowMs: number;
  /** A cluster is under load if it chooses four entries within this time. The default is 400. */
  readonly loadWindowMs?: number;
  /**
   * Whether a leader lets the followers that forward updates count the votes, so that they may learn a decision before
   * it does. Servers set this.
   */
  readonly followersCountVotes?: boolean;
  /**
   * Whether the leader stays without load too. A server sets this unless all nodes are on loopback, where phase 1 costs
   * little.
   *
   * @internal
   */
  readonly keepsLeader?: boolean;
}

/** The default settings. Nodes extend their timeouts automatically on high-latency networks. */
export const DEFAULT_SETTINGS: Settings = {
  syncIntervalMs: 1000,
  retransmitMinMs: 50,
  retransmitMaxMs: 1000,
  backoffMinMs: 5,
  backoffMaxMs: 2000,
  takeoverMs: 3000,
  joinIntervalMs: 100,
  foundingMs: 1000,
  leaseWindowMs: 2000,
};

/** The options of a node. */
export interface NodeOptions extends RuntimeOptions {
  /** The node's name. */
  readonly name: string;
  /** The initial members of the cluster, with their addresses. */
  readonly founders: ReadonlyMap<string, string>;
  /** Its own address, if it is not an initial member. */
  readonly address?: string;
  /**
   * Whether the node joins an existing cluster. It then never bootstraps, and may request admission under a new name.
   */
  readonly join?: boolean;
  /**
   * Whether the initial members create the cluster by themselves, once all of them run and are empty. That is the
   * default. Otherwise they wait for a `create` request.
   */
  readonly waitForAll?: boolean;
  /**
   * Whether a new cluster starts at the instance of the wall clock, so that it repeats no fencing token or revision of
   * an earlier one.
   *
   * @internal
   */
  readonly startsAtClock?: boolean;
  /**
   * Whether entries that may change keys get the time of the wall clocks, which archives need.
   *
   * @internal
   */
  readonly datesChanges?: boolean;
  /** The injected clock and random source. */
  readonly env: Env;
  /** Timing settings. */
  readonly settings: Settings;
  /** The process ID, for `status`. */
  readonly pid?: number;
  /** The version of the program, for the peers. */
  readonly program?: string;
  /**
   * Enables rollback detection: after `restore`, the node does not vote until its peers confirm that its state is
   * current.
   */
  readonly recalls?: boolean;
  /** Creates the replicated state machine. Without one, the node replicates only the key-value store. */
  readonly createMachine?: () => Replicable;
  /** How many sessions to keep. It must be the same on all nodes, and is only changed in simulations. */
  readonly maxSessions?: number;
  /**
   * Whether the host saves through a `Journal`. Only then does `save` leave the keys out.
   *
   * @internal
   */
  readonly logsChanges?: boolean;
  /**
   * Smaller thresholds, for simulations and full disks.
   *
   * @internal
   */
  readonly sizes?: Sizes;
  /**
   * Returns the host's scarcest resource, and how much weight the store may still gain. That is negative if it has too
   * much. `entryBytes` is the largest entry that a nearly full disk can save.
   *
   * @internal
   */
  readonly measureSpace?: () => {
    readonly resource: string;
    readonly spareWeight: number;
    readonly entryBytes?: number;
  };
}

/** The address of a client. The node does not interpret it. */
export type ClientAddress = string;

/** An input of a node. */
export type Input =
  /** Called once at startup, after `restore`. */
  | { readonly kind: "start" }
  | { readonly kind: "message"; readonly from: string; readonly message: PeerMessage }
  | { readonly kind: "timer"; readonly name: string }
  | { readonly kind: "request"; readonly from: ClientAddress; readonly request: ClientRequest };

/** An action for the host to perform. By default it is delayed until the state is saved. */
export type Effect =
  /** `beforeSave` means that it is safe to do this before the state is saved. */
  | { readonly kind: "send"; readonly to: string; readonly message: PeerMessage; readonly beforeSave?: boolean }
  | {
    readonly kind: "respond";
    readonly to: ClientAddress;
    readonly response: ClientResponse;
    readonly beforeSave?: boolean;
  }
  /** Setting a timer again replaces it. */
  | { readonly kind: "set_timer"; readonly name: string; readonly delayMs: number }
  | { readonly kind: "cancel_timer"; readonly name: string }
  /**
   * This node has learned what an instance chose. The results are those of its operations. `beforeSave` means that
   * other nodes know the decision too.
   */
  | {
    readonly kind: "chosen";
    readonly beforeSave?: boolean;
    readonly instanceNumber: number;
    readonly entry: Entry;
    readonly results: readonly OperationResult[];
  }
  /** The node has caught up from the snapshot of a peer. */
  | { readonly kind: "caught_up"; readonly instanceNumber: number; readonly from: string }
  /** The lease has changed, as far as this node knows. */
  | LeaseEvent
  /** A warning for the log. */
  | {
    readonly kind: "trouble";
    readonly text: string;
    /** Set if `text` can quote a value, an argument or an error of the state machine: the warning without those. */
    readonly redactedText?: string | undefined;
    /** Identifies the warnings that a host may want to act on. */
    readonly code?: "late_use" | "misfit" | "other_keys" | "overlong_call" | "query_failed";
    /** For `overlong_call`, the refusal that the caller gets. */
    readonly reason?: string;
    /** Whether the node is about to replace a store that may be the only right one. */
    readonly isContradicted?: boolean;
  }
  /**
   * A valid message that was ignored. These are counted by reason. A routine drop is normal while nodes start or a
   * master changes, and its sender retries.
   */
  | { readonly kind: "dropped"; readonly reason: string; readonly isRoutine?: boolean }
  /** This node is no longer a member and no longer needed, so its process should end. */
  | {
    readonly kind: "retired";
    readonly text: string;
    /** Whether another storage ID has replaced this one. */
    readonly isReplaced: boolean;
    /** Whether that storage ID had the same address, so the state file of this node is an older copy. */
    readonly isOldCopy?: boolean;
    /** Whether a recovery has replaced its whole cluster. */
    readonly isSuperseded?: boolean;
  };

/** A change of the lease, for the log. */
export interface LeaseEvent {
  /** The kind of effect. */
  readonly kind: "lease";
  /**
   * `granted` and `renewed`: an instance has granted the lease. `lost`: this node is no longer master. `expired`:
   * another node has not renewed its lease. `waits`: this node does not vote, because a lease that it does not know may
   * be valid.
   */
  readonly change: "granted" | "renewed" | "lost" | "expired" | "waits";
  /** The holder of the lease; `null` if it is unknown. */
  readonly holder: string | null;
  /** The remaining time, in milliseconds. */
  readonly forMs: number;
}

/** An effect that is only reported, or that ends the node. */
export type Announcement = Extract<
  Effect,
  { kind: "chosen" | "caught_up" | "lease" | "trouble" | "dropped" | "retired" }
>;

/** The stable storage of a node. */
export interface Store extends BaseStore<NodeState> {}

/** Performs the effects of a node. */
export interface Outside extends BaseOutside {
  /** Sends a datagram to a peer. It may get lost. */
  send(to: string, message: PeerMessage): void;
  /** Answers a client. The answer may get lost. */
  respond(to: ClientAddress, response: ClientResponse): void;
  /** Reports an event. */
  announce(event: Announcement): void;
}
