import { buildOf, type OwnBuild } from "../deploys/build_id.ts";
import { ChainState } from "../../store/chain_state.ts";
import type { Members } from "../../store/members.ts";
import type { DataVersion } from "../deploys/data_version.ts";
import type { DerivedIndexes } from "../indexes/derived_indexes.ts";
import { checkedProgramOf, type Program, type Replicable } from "../program.ts";
import type { Call } from "./call.ts";
import { MachineData } from "./machine_data.ts";
import type { ReadSet } from "./queries/read_set.ts";

/**
 * Deno's timer for `timeLimitMs` can fire after its call has returned. It then terminates whatever code is running,
 * without running any `catch` or `finally`. So a host records whether each step has reached its end.
 *
 * Code outside a step that finds `running` knows that the step was interrupted. The state may then hold half a command,
 * and must be neither served nor saved. The host sets `interrupted` when it notices. A step that completes leaves
 * `undefined`.
 */
type StepStatus = "running" | "interrupted" | undefined;

type StateOptions = Readonly<{ createMachine?: () => Replicable; maxSessions?: number; sourceHash?: number }>;

/**
 * The replicated state, together with this node's code for it and what that derives from the rows.
 *
 * @internal
 */
export class MachineState extends ChainState {
  stepStatus: StepStatus = undefined;
  /** `null` without a state machine. */
  readonly data: MachineData | null = null;
  /** Only a node with a machine has one. Any other state runs calls whichever build the data records. */
  readonly build: OwnBuild | null = null;

  constructor(members: Members, machine?: Replicable, maxSessions?: number, sourceHash?: number) {
    super(members, maxSessions);
    if (machine === undefined) return;
    const program = checkedProgramOf(machine);
    this.runs = { name: program.name, version: 1 };
    if (sourceHash !== undefined) this.build = buildOf(program, sourceHash);
    this.data = new MachineData(this.store, program, () => this.runs!.version, this.build);
    program.hasNode = true;
  }

  static forNode(members: Members, { createMachine, maxSessions, sourceHash = 0 }: StateOptions): MachineState {
    return new MachineState(members, createMachine?.(), maxSessions, sourceHash);
  }

  get program(): Program | null {
    return this.data?.program ?? null;
  }

  /** How this node's build relates to the data. */
  get dataVersion(): DataVersion | null {
    return this.data?.version() ?? null;
  }

  /** This node's indexes, which are no part of the replicated state. */
  get indexes(): DerivedIndexes | null {
    return this.data?.indexes ?? null;
  }

  /**
   * Returns the answer to a query before this instance, at the time `now`, or throws what the machine has thrown.
   * `reads` records the rows that it reads. The state must have a machine.
   */
  query(call: Call, instanceNumber = 0, now: number = this.now, reads?: ReadSet): string | null {
    return this.data!.query(call, { instanceNumber, position: 0, now }, reads);
  }
}
