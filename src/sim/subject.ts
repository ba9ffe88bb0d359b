// The options and results of a simulation.
import type { StateMachine } from "../node/state/state_machine.ts";
import type { Violation } from "./world/events.ts";
import type { ExtraFault } from "./faults/extra_faults.ts";
import type { Host, NodeClass } from "./world/host.ts";

/** The cluster to test. */
export interface Subject {
  /** The class of the nodes. */
  readonly nodeClass?: NodeClass;
  /** The class of the machines. */
  readonly hostClass?: typeof Host;
  /** How long the faults last, in virtual milliseconds. The default is `STORM_MS`. */
  readonly stormMs?: number;
  /** Whether to aim the storms at leases: clocks are as wrong as allowed, and faults follow grants. */
  readonly aimed?: boolean;
  /** Whether every storm has many lost disks and changes of members. */
  readonly restless?: boolean;
  /** Faults that storms have only on request. */
  readonly faults?: readonly ExtraFault[];
  /** Whether connections may stay lost when the other faults are over. By default they may. Simple strategies need all of them. */
  readonly losesForGood?: boolean;
  /** The number of founders. By default the seed selects 3 to 7. */
  readonly nodes?: number;
  /** The number of nodes that ask to join at the start. The seed selects it if it also selects the founders. */
  readonly joining?: number;
  /** Whether the cluster is already founded. By default the seed decides. */
  readonly founded?: boolean;
  /** Creates the state machine. The default is `Values`. */
  readonly createMachine?: () => StateMachine;
  /** Returns a command that somebody may send to the state machine in this state. By default clients set numbers. */
  readonly sample?: (random: () => number, state: unknown) => string;
  /** Throws if the state of the state machine breaks a rule of its author. */
  readonly check?: (state: unknown) => void;
  /** Violations to ignore, so that a worse one can follow. */
  readonly tolerates?: readonly Violation["kind"][];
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
  /** The storm. */
  readonly genes: Genes;
  /** The number of events. */
  readonly events: number;
  /** Its duration, in virtual milliseconds. */
  readonly virtualMs: number;
  /** The violation, if there is one. */
  readonly violation: Violation | null;
}
