// Applies the schemas of a collection to the items that a call writes and reads.
import { fnv1a } from "../../common/hash.ts";
import { fromJson } from "../../common/json.ts";
import { failureQuoting } from "../../store/refusals.ts";
import { knownMisfit, withMisfits } from "../deploys/build_record.ts";
import { formatLayout, type Layout } from "../deploys/layout.ts";
import { LAYOUT_KEY } from "../machine_keys.ts";
import type { BuildRecord, Keys } from "../program.ts";
import type { DeclaredCollection } from "./declaration.ts";
import { misfitsOf, unknownFieldKind } from "./item_schemas.ts";
import { withKeptFields } from "./kept_fields.ts";
import type { Misfit } from "./misfits.ts";

/** Returns the name of a collection's function in `Program.checks`. */
export function checkNameOf({ storedName }: DeclaredCollection): string {
  return `${storedName}.(schema)`;
}

/** Throws unless an item fits the schemas of its collection. Returns the fields that they ignore. */
export function checkSchemas({ name, schemas }: DeclaredCollection, id: string, text: string): readonly Misfit[] {
  const misfits = schemas === null ? [] : misfitsOf(schemas, id, text);
  const rejected = misfits.find(({ isUnknownField }) => !isUnknownField);
  if (rejected !== undefined) refuse(name, rejected);
  return misfits;
}

function refuse(collection: string, { text }: Misfit): never {
  const next = "correct the item or the schema";
  throw failureQuoting(text, (why) => `the item does not fit the schema of ${collection}, because ${why}: ${next}`);
}

/** Records that the build itself stores these fields, or the next one would seem to have renamed them. */
export function recordFields(
  keys: Keys,
  layout: Layout,
  declared: DeclaredCollection,
  fields: readonly Misfit[],
): void {
  const record = layout.deploy?.build;
  const added = unrecorded(record, declared, fields).map(({ kind }) => ({
    check: checkNameOf(declared),
    kind: fnv1a(kind),
  }));
  if (record === undefined || added.length === 0) return;
  keys.set(LAYOUT_KEY, formatLayout({ ...layout, deploy: { ...layout.deploy, build: withMisfits(record, added) } }));
}

/** Throws for a field that the build neither declares nor stores, because the next deploy would stop at it. */
export function refuseNewFields(layout: Layout, declared: DeclaredCollection, fields: readonly Misfit[]): void {
  const [field] = unrecorded(layout.deploy?.build, declared, fields);
  if (field !== undefined) refuse(declared.name, field);
}

function unrecorded(
  record: BuildRecord | undefined,
  declared: DeclaredCollection,
  fields: readonly Misfit[],
): Misfit[] {
  if (record === undefined) return [];
  return fields.filter(({ kind }) =>
    knownMisfit(record, { check: checkNameOf(declared), kind: fnv1a(kind), isUnknownField: true }) === undefined
  );
}

/** Guards a collection after a rollback, while it has items that a later build has written with another schema. */
export class RollbackGuard {
  private constructor(private readonly declared: DeclaredCollection, private readonly record: BuildRecord) {}

  static for(declared: DeclaredCollection, record: BuildRecord | undefined): RollbackGuard | undefined {
    const isNeeded = declared.schemas !== null &&
      record?.misfits.some(({ check, isForeign }) => isForeign && check === checkNameOf(declared));
    return isNeeded ? new RollbackGuard(declared, record!) : undefined;
  }

  #isForeign(kind: string, isUnknownField: boolean): boolean {
    const check = checkNameOf(this.declared);
    return knownMisfit(this.record, { check, kind: fnv1a(kind), isUnknownField })?.isForeign ?? false;
  }

  /** Ends the call if its code would get an item that its types do not describe. */
  checkRead(keys: Keys, id: string, text: string): void {
    const misfits = misfitsOf(this.declared.schemas!, id, text);
    if (!misfits.some(({ kind, isUnknownField }) => !isUnknownField && this.#isForeign(kind, false))) return;
    // The caller may have no right to read the item, so it gets neither the key nor the field.
    keys.defer(
      `a later release has stored an item of ${this.declared.name} that the schema rejects: ` +
        "deploy that release again, or repair the item that paxos status names",
    );
  }

  /** Returns the text to store instead of `text`, which may lack fields that only the later build knows. */
  keepFields(keys: Keys, stored: string, text: string): string {
    const { name, schemas } = this.declared;
    if (schemas!.value === undefined) return text;
    const isKept = (field: string): boolean => this.#isForeign(unknownFieldKind(field), true);
    const kept = withKeptFields(schemas!.value, fromJson(stored), fromJson(text), isKept);
    if (kept !== undefined) return JSON.stringify(kept);
    return keys.defer(
      `a later release has added a field to a list in ${name}, which this write could lose: ` +
        "deploy that release again, or let the command copy the elements that it changes",
    );
  }
}
