// The options and results of a simulation.
import type { NodeOptions } from "../../node/ports.ts";
import type { Checker } from "../checkers/checker.ts";
import type { TrueChain } from "../checkers/true_chain.ts";
import type { Creation } from "../world/bootstrap.ts";
import type { Violation } from "../world/events.ts";
import type { ExtraFault } from "../faults/extra_faults.ts";
import type { Host, NodeClass } from "../world/host.ts";

/** The cluster to test. */
export interface Subject {
  /** The class of the nodes. */
  readonly nodeClass?: NodeClass;
  /** The class of the hosts. */
  readonly hostClass?: typeof Host;
  /** How long the faults last, in virtual milliseconds. The default is `STORM_MS`. */
  readonly stormMs?: number;
  /** Whether to target leases: clocks drift as far as allowed, and faults follow grants. */
  readonly aimed?: boolean;
  /** With `aimed`: which votes arrive late, so that others learn a lease before its proposer does. */
  readonly lateVotes?: "at random" | "for one node";
  /** Whether every storm has many lost disks and changes of members. */
  readonly restless?: boolean;
  /**
   * Whether to run without rollback detection and faults of whole hosts, unless `faults` asks for them. They would hide
   * planted bugs.
   */
  readonly bare?: boolean;
  /**
   * With the fault `store`: whether the session table is soon full. By default the seed decides.
   *
   * @internal
   */
  readonly crowded?: boolean;
  /**
   * With the fault `log`: whether a node must finally catch up during writes that do not end.
   *
   * @internal
   */
  readonly steadyWrites?: boolean;
  /** Opt-in fault kinds. */
  readonly faults?: readonly ExtraFault[];
  /**
   * Whether a partial partition may persist into the liveness phase (default: true). Disable this for strategies that
   * need full connectivity.
   */
  readonly losesForGood?: boolean;
  /** The number of initial members. By default the seed selects 3 to 7. */
  readonly nodes?: number;
  /** The number of nodes that join at the start. The default is random if `nodes` is omitted, and 0 otherwise. */
  readonly joining?: number;
  /** Whether the cluster is already bootstrapped. By default the seed decides. */
  readonly founded?: boolean;
  /** How empty nodes create a cluster. By default the seed decides. */
  readonly creation?: Creation;
  /** Returns an instance of a class from `machine()`. Without it, the nodes have only the key-value store. */
  readonly createMachine?: NonNullable<NodeOptions["createMachine"]>;
  /** Generates a command, as JSON, for the state machine with these collections. By default clients write numbers. */
  readonly sample?: (random: () => number, collections: unknown) => string;
  /**
   * Queries of the state machine, whose answers depend only on its state. With them, even a `bare` storm sends batches.
   *
   * @internal
   */
  readonly batchedQueries?: readonly string[];
  /** Throws if the collections violate an invariant of the state machine. */
  readonly check?: (collections: unknown) => void;
  /**
   * The builds before that of `createMachine`, oldest first. Hosts start with the first, and storms deploy the others.
   *
   * @internal
   */
  readonly earlierBuilds?: readonly Build[];
  /**
   * Describes what a node has thrown. The default is the error's message.
   *
   * @internal
   */
  readonly describeError?: (error: unknown) => string;
  /**
   * Interrupts a call of the state machine at its time limit. Returns whether the call ended by itself before the
   * limit. After a pause of the process, it starts the call again.
   *
   * @internal
   */
  readonly endsInTime?: (limitMs: number, call: () => void) => boolean;
  /** @internal */
  readonly createChecker?: (chain: TrueChain) => Checker;
  /** Violations to ignore, so that a worse one can follow. */
  readonly tolerates?: readonly Violation["kind"][];
}

/**
 * One deployable version of the code of a state machine.
 *
 * @internal
 */
export interface Build extends Required<Pick<Subject, "createMachine" | "sample">> {
  /** Exempts its indexes from the checks, because a later build may be meant to fix them. */
  readonly mayHaveBugs?: boolean;
  /** Only node A gets it, and often has it while the others get another build. */
  readonly isCanary?: boolean;
}

/** The seeds of a storm. They determine every event. */
export interface Genes {
  /** The first seed. */
  readonly seed: number;
  /** Later seeds, each with the event after which it applies. */
  readonly forks: readonly { readonly atEvent: number; readonly seed: number }[];
}

/** The result of a storm. */
export interface StormResult {
  /** The seeds that reproduce the storm. */
  readonly genes: Genes;
  /** The number of events. */
  readonly events: number;
  /** The storm's duration, in virtual milliseconds. */
  readonly virtualMs: number;
  /** The violation, if there is one. */
  readonly violation: Violation | null;
}
