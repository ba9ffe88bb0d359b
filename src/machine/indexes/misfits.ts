// Sums up the stored items that a node's file would not have written.
import { type DerivedIndex, MAX_MISFITS } from "./derived_index.ts";
import type { DerivedIndexes } from "./derived_indexes.ts";

/** The items that do not fit one collection's schemas, or one unique index. */
export interface Misfits {
  /** That of the `IndexFunction`. */
  readonly name: string;
  /** How many items fail a schema, or how many keys of an index are shared. It is at most `MAX_MISFITS`. */
  readonly count: number;
  readonly summary: string;
  /** It has the keys of items, so only an operator may see it. */
  readonly example: string;
  readonly next: string;
}

const REPAIR = "with a command or `paxos kv put|del --repair KEY`";

/** Leaves out the collections that a step such as `walk` has yet to give their new shape. */
export function misfitsIn({ all, checks }: DerivedIndexes): Misfits[] {
  return [
    ...checks.flatMap((check) => schemaMisfits(check).map((found) => blameConversion(check, found))),
    ...all.flatMap((index) => duplicatesIn(index).map((found) => blameConversion(index, found))),
  ];
}

/** The usual advice could lead to deleting items that are right as they are stored. */
function blameConversion({ convertedBy: version }: DerivedIndex, found: Misfits): Misfits {
  if (version === undefined) return found;
  return {
    ...found,
    summary: `after the conversion to version ${version}, ${found.summary}`,
    next: `correct the data step of version ${version}, or of an earlier pending one; ` +
      `only if \`paxos kv get KEY\` shows that an item itself is wrong, change it ${REPAIR}`,
  };
}

function schemaMisfits({ definition: { name }, failure, failedItems, halt }: DerivedIndex): Misfits[] {
  if (failure === null) return [];
  const count = halt === null ? Math.min(failedItems, MAX_MISFITS) : MAX_MISFITS;
  const items = halt !== null || count === 1 ? "an item" : `${atLeast(count)} items`;
  return [{
    name,
    count,
    summary: `the schema of ${name.split(".")[0]} rejects ${items}`,
    example: `${failure.key}: ${failure.error}`,
    next: "if a field was renamed or has changed, add a version whose data converts the items; if it is new, you can " +
      `instead make it optional; if you have removed an allowed value, allow it again, or change the items ${REPAIR}`,
  }];
}

function duplicatesIn({ definition: { name }, duplicates, awaitsMigration }: DerivedIndex): Misfits[] {
  if (!duplicates?.size || awaitsMigration) return [];
  const count = Math.min(duplicates.size, MAX_MISFITS);
  return [{
    name,
    count,
    summary: `the unique index ${name} has duplicates for ${count === 1 ? "one key" : `${atLeast(count)} keys`}`,
    example: duplicates.example.join(" and "),
    next: `change or delete the duplicates ${REPAIR}`,
  }];
}

function atLeast(count: number): string {
  return count === MAX_MISFITS ? `${count} or more` : String(count);
}
