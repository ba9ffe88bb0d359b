import type { ProposalId } from "../paxos/instance/proposal_id.ts";

/** A heartbeat: the sender's configuration and progress. Receivers ignore unknown keys. */
export interface Hello {
  /** The node's storage ID. */
  readonly memory: string;
  /** Whether the sender requests a heartbeat in reply. */
  readonly asks: boolean;
  /** The version of its program. */
  readonly program?: string;
  /** The configured initial members, which must match on all of them. Absent on a joining node. */
  readonly founders?: readonly string[];
  /** `master` if the sender may become master, otherwise `plain`. */
  readonly mode?: string;
  /** Set if the sender respects leases. */
  readonly follows?: boolean;
  /** The name of the sender's state machine, if it has one. */
  readonly machine?: string;
  /**
   * Set if it has a machine. `id`, `outline` and `isDeclared` identify its build, which `hasMistake` while it is not
   * known to fit the data, and `isOnTrial` if it is still finding out. `indexState` is `ready`, `building` or `failed`.
   */
  readonly build?: Readonly<
    {
      version: number;
      id: number;
      outline: number;
      isDeclared: boolean;
      hasMistake?: boolean;
      isOnTrial?: boolean;
      wantsLease?: boolean;
      indexState?: string;
    }
  >;
  /** The hashes of the names of its calls, unless the receiver is known to have the same outline. */
  readonly calls?: Record<"commands" | "queries", readonly number[]>;
  /** A hash of the recurring commands that its active version declares. Absent if there are none. */
  readonly recurring?: number;
  /** The `idempotencyTtlMs` of its build. */
  readonly idempotencyTtlMs?: number;
  /** The weight of the sender's store, the most that its host can hold, and the largest entry it can save. */
  readonly space?: Readonly<{ resource: string; ceiling: number; weight: number; entryBytes?: number }>;
  /** @internal */
  readonly predecessors?: readonly Predecessor[];
  /**
   * Set if the sender is empty, and ready to become an initial member. `clusterId` is that of the cluster which it
   * would create with the storage IDs that it has heard.
   */
  readonly bootstrap?: { readonly address: string; readonly firstInstance: number; readonly clusterId?: string };
  /** The sender's wall clock in Unix milliseconds, if it has a state machine or dates its changes. */
  readonly timeMs?: number;
  /** The last checksum of its state. */
  readonly checksum?: StateChecksum;
  /** The checksums before that one. */
  readonly earlierChecksums?: readonly (readonly [instanceNumber: number, sum: number])[];
  /** The instance after which a majority had another state than the sender, which has therefore withdrawn. */
  readonly outvotedAt?: number;
  /** The reading of its monotonic clock, in milliseconds. */
  readonly stampMs?: number;
  /**
   * The last `stampMs` of the receiver, plus the time since that arrived. The receiver's clock is one round trip ahead
   * of it.
   */
  readonly echoMs?: number;
  /** How long the sender's saves take, in milliseconds. */
  readonly saveMs?: number;
  /** The sender's progress, if it votes. */
  readonly progress?: Progress;
  /** The progress that the sender has recorded for the receiver's storage ID. */
  readonly recalls?: { readonly memory: string; readonly progress: Progress | null };
  /** Identifies the sender's rollback check while it needs answers: the reading of its monotonic clock at startup. */
  readonly check?: number;
  /** The `check` in the receiver's latest heartbeat. */
  readonly answersCheck?: number;
  /** The sender's configured address. */
  readonly address?: string;
  /** The sender's current instance, if the member list does not have its storage ID at its address. */
  readonly awayIn?: number;
  /** Sent if `awayIn` is not: a number that grows with each start from the sender's state file. */
  readonly start?: number;
  /**
   * What the sender has heard from the receiver's listed address: the highest start number, and how much longer it
   * counts as running.
   */
  readonly sighted?: { readonly memory: string; readonly start: number; readonly runsForMs: number };
}

/** A checksum of the replicated state. It must be the same on all nodes. */
export interface StateChecksum {
  /** The last instance that was applied. */
  readonly instanceNumber: number;
  /** The hash of the state as JSON. */
  readonly sum: number;
}

/** A node's durable progress. It is monotonic, so a state file that is behind it has been rolled back. */
export interface Progress {
  /** The current instance. */
  readonly instanceNumber: number;
  /** The highest promised ID. */
  readonly promisedId: ProposalId | null;
  /** The highest ID that was accepted in the current instance. */
  readonly acceptedId: ProposalId | null;
}

/** A peer's recorded progress. */
export interface PeerProgress {
  /** The peer. */
  readonly name: string;
  /** The peer's storage ID. */
  readonly memory: string;
  /** A lower bound on the progress of that storage ID. */
  readonly progress: Progress;
}

/** A replaced cluster, and its first instance that the recovery lacked. */
export type Predecessor = readonly [clusterId: string, instanceNumber: number];

/** A node of a recovered cluster, as it describes itself in a reply to another cluster. */
export interface Successor {
  readonly predecessors: readonly Predecessor[];
  readonly address: string;
  /** The number of members; 0 if it hears no majority of them. */
  readonly members: number;
}
