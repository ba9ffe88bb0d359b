import { INTERRUPTED_STEP } from "../../store/step_status.ts";
import { RefusalError, REFUSALS } from "../../store/refusals.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import type { Store } from "../../store/store.ts";
import type { ReadSet } from "./queries/read_set.ts";
import { Workspace } from "./workspace.ts";
import type { Program } from "../program.ts";
import { builtInOf, runBuiltIn } from "./built_ins.ts";
import { type DataVersion, dataVersionReader, unavailable } from "../deploys/data_version.ts";
import { DerivedIndexes } from "../indexes/derived_indexes.ts";
import { runBound } from "../deploys/bound_calls.ts";
import type { Call } from "./call.ts";

/**
 * A machine's rows, as this node's file sees them. This class runs queries and opens workspaces, and leaves every
 * change of the rows to `CommandWriter`.
 */
export class KeyedStore {
  readonly dataVersion: () => DataVersion;
  readonly indexes: DerivedIndexes;
  /**
   * Set while `CommandWriter` commits a command's writes. If a time limit interrupts the commit (see `StepStatus`), the
   * flag stays set and `query` throws. A program could otherwise read half a command from its own replica before the
   * host notices the interruption.
   */
  isCommitting = false;

  /** `header` names the machine, and the version of data that has no header. */
  constructor(
    private readonly store: Store,
    readonly program: Program,
    readonly header: string,
  ) {
    this.dataVersion = dataVersionReader(store, header, program);
    this.indexes = new DerivedIndexes(store, program, this.dataVersion);
  }

  /** Returns a workspace for one call on the stored rows. */
  open(isWritable: boolean, maxWeight?: number): Workspace {
    const keys = new Workspace(this.store.rows, isWritable, maxWeight);
    return keys.prepare(this.indexes, this.dataVersion().version);
  }

  /** Throws unless this node's file can run the machine's calls on the data. */
  checkVersion(): void {
    const { blocker } = this.dataVersion();
    if (blocker !== null) throw new RefusalError(unavailable(blocker));
  }

  query(call: Call, given: CommandPlace, reads?: ReadSet): string | null {
    if (this.isCommitting) throw new Error(INTERRUPTED_STEP);
    const keys = this.open(false);
    keys.reads = reads;
    keys.layoutRow = this.store.contents.machine.layout;
    const place = reads?.observe(given) ?? given;
    if (this.dataVersion().isRestoring) throw new RefusalError(REFUSALS.restoring());
    const builtIn = builtInOf(call);
    if (builtIn !== undefined) return runBuiltIn(builtIn, call, keys, place, this.program) ?? null;
    this.checkVersion();
    // The conversion for an older caller needs the answer as text.
    const taker = keys.dataVersion > (call.binding?.version ?? Infinity) ? undefined : call.taker;
    const run = (text: string): string | undefined => this.program.query(keys, text, place, taker) ?? undefined;
    return keys.run(() => runBound(this.program, keys, call, run)) ?? null;
  }
}
