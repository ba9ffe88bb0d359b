import { buildOf, type OwnBuild } from "../deploys/build_id.ts";
import { ChainState } from "../../store/chain_state.ts";
import { refusalOfRead } from "../../store/closed_ranges.ts";
import type { Entry } from "../../store/entry.ts";
import { ALL_VALUES } from "../../store/limits.ts";
import type { Members } from "../../store/members.ts";
import type { OperationResult } from "../../store/operations.ts";
import { RefusalError } from "../../store/refusals.ts";
import type { DataVersion } from "../deploys/data_version.ts";
import type { DerivedIndexes } from "../indexes/derived_indexes.ts";
import { checkedProgramOf, type Program, type Replicable } from "../program.ts";
import { Call, isQuery } from "./call.ts";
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

const INTERRUPTED_STEP = "the node was interrupted in the middle of a step: start it again";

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
  /** Stays set if an entry is interrupted, so that a program cannot read half of it before the host notices. */
  #isApplying = false;

  constructor(members: Members, machine?: Replicable, maxSessions?: number, sourceHash?: number) {
    super(members, maxSessions);
    if (machine === undefined) return;
    const program = checkedProgramOf(machine);
    this.runs = { name: program.name, version: 1 };
    if (sourceHash !== undefined) this.build = buildOf(program, sourceHash);
    this.data = new MachineData(this.store, program, () => this.runs!.version, this.build);
    program.readAtNode = (key) => {
      if (this.#isApplying || this.stepStatus === "interrupted") throw new Error(INTERRUPTED_STEP);
      if (!isQuery(key)) return this.#readKey(key);
      const place = { instanceNumber: 0, position: 0, now: this.now };
      return this.data!.query(new Call("query", key), place, undefined, true);
    };
  }

  #readKey(key: string): string | null {
    const { store } = this;
    const refusal = refusalOfRead(store, key === ALL_VALUES ? { key: "", prefix: true } : { key });
    if (refusal !== null) throw new RefusalError(refusal);
    return key === ALL_VALUES ? store.readAll() : store.read(key);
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

  override apply(entry: Entry, instanceNumber: number): OperationResult[] {
    this.#isApplying = true;
    const results = super.apply(entry, instanceNumber);
    this.#isApplying = false;
    return results;
  }

  /**
   * Returns the answer to a query before this instance, at the time `now`, or throws what the machine has thrown.
   * `reads` records the rows that it reads. The state must have a machine.
   */
  query(call: Call, instanceNumber = 0, now: number = this.now, reads?: ReadSet): string | null {
    return this.data!.query(call, { instanceNumber, position: 0, now }, reads);
  }
}
