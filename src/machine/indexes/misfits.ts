// Sums up the stored items that a node's build would not have written.
import { fnv1a } from "../../common/hash.ts";
import type { DerivedIndex } from "./derived_index.ts";
import { DUPLICATE, MAX_MISFITS } from "./misfit_counts.ts";

/** A status should fit in a datagram. */
const MAX_EXAMPLE_LENGTH = 400;

/** The items that have one kind of misfit with a schema or a unique index. */
export interface Misfits {
  /** The name of the `IndexFunction`. */
  readonly check: string;
  readonly kind: number;
  /** How many items have it, or how many keys of an index are shared. It is at most `MAX_MISFITS`. */
  readonly count: number;
  readonly isUnknownField: boolean;
  /** Set if the items were checked as a pending `each` will leave them. */
  readonly isConverted?: true;
  readonly summary: string;
  /** It has the keys of items, so only an operator may see it. */
  readonly example: string;
  readonly next: string;
}

/** Why a build fits the data less well than the recorded one. */
export type Objection = Pick<Misfits, "summary" | "next"> & { readonly example?: string };

export function describeObjection({ summary, example }: Objection): string {
  return example === undefined ? summary : `${summary} (${example.slice(0, MAX_EXAMPLE_LENGTH).toWellFormed()})`;
}

const REPAIR = "with a command or `paxos kv put|del --repair KEY --expect OLD`";

/** Leaves out the collections that a step such as `walk` has yet to give their new shape. */
export function misfitsIn(tasks: readonly DerivedIndex[]): Misfits[] {
  const found = tasks.filter(({ awaitsMigration }) => !awaitsMigration).flatMap(misfitsOfTask);
  // An item that a schema rejects tells more about a mistake than a field that it ignores.
  return found.sort((a, b) => Number(a.isUnknownField) - Number(b.isUnknownField));
}

export function misfitsOfTask(task: DerivedIndex): Misfits[] {
  const found = task.isCheck ? [...failuresOf(task), ...schemaMisfits(task)] : duplicatesIn(task);
  return found.map((misfits) => blameConversion(task, misfits));
}

/** The usual advice could lead to deleting items that are right as they are stored. */
function blameConversion({ convertedBy: version }: DerivedIndex, found: Misfits): Misfits {
  if (version === undefined) return found;
  const remedy = found.isUnknownField ? ", so that it converts the field, or removes it and names it in drops" : "";
  return {
    ...found,
    isConverted: true,
    summary: `after the conversion to version ${version}, ${found.summary}`,
    next: `correct the data step of version ${version}, or of an earlier pending one${remedy}; ` +
      `only if \`paxos kv get KEY\` shows that an item itself is wrong, change it ${REPAIR}`,
  };
}

const FOR_REJECTED = "if a field was renamed or has changed, add a version whose data converts the items; if it is " +
  `new, you can instead make it optional; if the schema has become stricter, relax it, or change the items ${REPAIR}`;
const FOR_UNKNOWN = "if the field was renamed, add a version whose data converts the items; to remove it, add one " +
  "that drops it; otherwise declare it in the schema";
const FOR_WAITING = "if the argument has changed, add a version that converts it in calls: { NAME: { argument } }, " +
  'or give the call "same" there if it has not; if a field is new, you can instead make it optional';

function schemaMisfits({ definition: { name }, misfits }: DerivedIndex): Misfits[] {
  const isWaiting = name.startsWith(".");
  return Array.from(misfits.kinds, ([kind, { isUnknownField, texts, hasMore }]) => {
    const count = hasMore ? MAX_MISFITS : texts.size;
    return {
      check: name,
      kind,
      count,
      isUnknownField,
      summary: isWaiting
        ? `the build does not fit ${atLeast(count)} of the waiting ${subjectOf(name).slice(1)}`
        : `the schema of ${subjectOf(name)} ${isUnknownField ? "lacks a field of" : "rejects"} ${items(count)}`,
      example: texts.entries().next().value!.join(": "),
      next: isWaiting ? FOR_WAITING : isUnknownField ? FOR_UNKNOWN : FOR_REJECTED,
    };
  });
}

/** Returns the items on which the function or a conversion has thrown, looped or ended the process. */
export function failuresOf({ definition: { name }, failure, failedItems, halt }: DerivedIndex): Misfits[] {
  if (failure === null) return [];
  const count = halt === null ? Math.min(failedItems, MAX_MISFITS) : MAX_MISFITS;
  return [{
    check: name,
    kind: fnv1a("failure"),
    count,
    isUnknownField: false,
    summary: `the check of ${subjectOf(name)} fails on ${items(halt === null ? count : 1)}`,
    example: `${failure.key}: ${failure.error}`,
    next: `correct the code that fails, or change the items ${REPAIR}`,
  }];
}

function duplicatesIn({ definition: { name }, duplicates }: DerivedIndex): Misfits[] {
  if (!duplicates?.size) return [];
  const count = Math.min(duplicates.size, MAX_MISFITS);
  return [{
    check: name,
    kind: DUPLICATE,
    count,
    isUnknownField: false,
    summary: `the unique index ${name} has duplicates for ${count === 1 ? "one key" : `${atLeast(count)} keys`}`,
    example: duplicates.example.join(" and "),
    next: `change or delete the duplicates ${REPAIR}`,
  }];
}

function subjectOf(check: string): string {
  return check.slice(0, check.lastIndexOf("."));
}

function items(count: number): string {
  return count === 1 ? "an item" : `${atLeast(count)} items`;
}

function atLeast(count: number): string {
  return count === MAX_MISFITS ? `${count} or more` : String(count);
}
