import type { Build } from "../deploys/build_id.ts";
import { CHECK_QUERY } from "../../protocol/requests.ts";
import { RefusalError, REFUSALS } from "../../store/refusals.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import type { Store } from "../../store/store.ts";
import { runBound } from "../deploys/bound_calls.ts";
import { type DataVersion, dataVersionReader, unavailable } from "../deploys/data_version.ts";
import { DerivedIndexes } from "../indexes/derived_indexes.ts";
import { headerOf, type Program } from "../program.ts";
import { builtInOf, runBuiltIn } from "./built_ins.ts";
import type { Call } from "./call.ts";
import type { ReadSet } from "./queries/read_set.ts";
import { Workspace } from "./workspace.ts";
import { ANSWER, tooLargeFor } from "../define/plain_json.ts";
import { valueBytes } from "../../store/sizes.ts";

/** A machine's rows, as one build of it sees them. This class only reads them. */
export class MachineData {
  readonly version: () => DataVersion;
  readonly indexes: DerivedIndexes;

  /** `firstVersion` returns the version of data that has no header yet. Only a node has a `build`. */
  constructor(
    readonly store: Store,
    readonly program: Program,
    private readonly firstVersion: () => number,
    build: Build | null = null,
  ) {
    this.version = dataVersionReader(store, firstVersion, program, build);
    this.indexes = new DerivedIndexes(store, program, this.version);
  }

  /** The header that the first item brings with it. */
  get firstHeader(): string {
    return headerOf({ name: this.program.name, version: this.firstVersion() });
  }

  /** Returns a workspace for one call on the stored rows. */
  open(isWritable: boolean, maxWeight?: number): Workspace {
    return new Workspace(this.store.rows, isWritable, maxWeight).prepare(this.indexes, this.version().version);
  }

  /** Throws unless this build can run the machine's calls on the data. */
  checkVersion(): void {
    const { blocker } = this.version();
    if (blocker !== null) throw new RefusalError(unavailable(blocker));
  }

  query(call: Call, given: CommandPlace, reads?: ReadSet): string | null {
    const { isRestoring, layoutRow } = this.version();
    // That query reads no stored row, and the repetition of an interrupted restore needs it.
    if (isRestoring && call.name !== CHECK_QUERY) throw new RefusalError(REFUSALS.restoring());
    const keys = this.open(false);
    keys.reads = reads;
    keys.contents = this.store.contents;
    keys.layoutRow = layoutRow;
    const place = reads?.observe(given) ?? given;
    const builtIn = builtInOf(call);
    if (builtIn !== undefined) return runBuiltIn(builtIn, call, keys, place, this.program) ?? null;
    this.checkVersion();
    // The conversion for an older caller needs the answer as text.
    const options = keys.dataVersion > (call.binding?.version ?? Infinity) ? { isLimited: call.isLimited } : call;
    const run = (text: string): string | undefined => this.program.query(keys, text, place, options) ?? undefined;
    const answer = keys.run(this.program, call, () => runBound(this.program, keys, call, run)) ?? null;
    if (call.isLimited && isTooLarge(answer)) throw tooLargeFor(ANSWER);
    return answer;
  }
}

/** An answer travels as a string within JSON, where each of its characters takes at most three bytes. */
function isTooLarge(answer: string | null): boolean {
  return answer !== null && 3 * answer.length + 2 > ANSWER.maxBytes && valueBytes(answer) > ANSWER.maxBytes;
}
