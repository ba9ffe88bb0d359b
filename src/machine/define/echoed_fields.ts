// After a rollback, a caller that reads an item and saves it sends the later build's fields back. The schema of the
// argument does not know them, but `set` keeps them, so nothing is lost unless the caller has changed one.
import { fnv1a } from "../../common/hash.ts";
import type { BuildRecord, Keys } from "../program.ts";
import { unknownFieldKind } from "./item_schemas.ts";

/** The property of a command's context that has its `EchoedFields`, if any. */
export const ECHOED: unique symbol = Symbol.for("paxos.echoed") as never;

/** The unknown fields of one command's arguments that its writes must have. */
export class EchoedFields {
  readonly #excused = new Map<string, Error>();

  private constructor(private readonly record: BuildRecord) {}

  static for(record: BuildRecord | undefined): EchoedFields | undefined {
    return record?.misfits.some(({ isForeign }) => isForeign) ? new EchoedFields(record) : undefined;
  }

  /**
   * Postpones the refusal of a field until `check` if a later build has stored one with its name, or else throws it.
   */
  excuse(name: string, value: unknown, refusal: Error): void {
    const wanted = fnv1a(unknownFieldKind(name));
    if (!this.record.misfits.some(({ kind, isForeign }) => isForeign && kind === wanted)) throw refusal;
    this.#excused.set(`${JSON.stringify(name)}:${JSON.stringify(value)}`, refusal);
  }

  check({ writes }: Keys): void {
    for (const [field, refusal] of this.#excused) {
      if (!writes.some(([, text]) => text?.includes(`${field},`) || text?.includes(`${field}}`))) throw refusal;
    }
  }
}
