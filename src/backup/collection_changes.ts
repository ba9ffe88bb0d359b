// Decides what `restore --collection` does with each item. It is a three-way merge: what has changed between the point
// and the end of the mistake is put back, unless it has changed again since.
import { fromJson } from "../common/json.ts";
import { fieldsOf, membersOf, type Reversion } from "../machine/run/revert.ts";
import { readArchive } from "./archive/database.ts";
import { versionsBetween } from "./archive/inspection.ts";
import type { ArchivedBackup } from "./archive/reader.ts";
import type { Item, Items } from "./item.ts";
import { Spool } from "./spool.ts";

export interface MergeOptions {
  readonly collection: string;
  /** Without it, whole items are put back. */
  readonly fields: readonly string[] | undefined;
  /** The JSON of the mistaken value of the only field. Any other is kept. */
  readonly wrong: string | undefined;
  readonly overwrite: boolean;
  readonly delete: boolean;
}

/** The texts of an item at the point, at the end of the mistake, and in the cluster. */
export type Texts = readonly [earlier: string | null, mistaken: string | null, present: string | null];

type Spooled = Pick<Items, "items"> & Disposable;

/** `conflict` needs `--overwrite`, and `later` keeps a later write. */
export type Decision = Reversion | "same" | "conflict" | "later";

/** `changedAgain` is the item's value from `changesAfter`. */
export function decide(key: string, texts: Texts, changedAgain: string | undefined, options: MergeOptions): Decision {
  const { fields, wrong } = options;
  const [earlier, , present] = texts;
  const hasChanged = fromJson<boolean[]>(changedAgain ?? "[]");
  if (fields === undefined) {
    const verdict = compare(texts, hasChanged[0]);
    if (verdict !== "revert") return verdict;
    if (earlier === null && !options.delete) return "later";
    return earlier === null || present === null || options.overwrite ? { key, from: present, to: earlier } : "conflict";
  }
  const versions = texts.map(membersOf);
  if (!versions.every((members) => members !== null)) return earlier === present ? "same" : "later";
  const verdicts = fields.map((field, index) =>
    compare(versions.map((members) => JSON.stringify(members.get(field))), hasChanged[index], wrong)
  );
  const reverted = fields.filter((_, index) => verdicts[index] === "revert");
  if (reverted.length === 0) return verdicts.includes("later") ? "later" : "same";
  return { key, from: fieldsOf(versions[2]!, reverted), to: fieldsOf(versions[0]!, reverted), fields: reverted };
}

function compare(
  [earlier, mistaken, present]: readonly unknown[],
  hasChangedAgain?: boolean,
  wrong?: string,
): "same" | "later" | "revert" {
  if (present === earlier) return "same";
  return !hasChangedAgain && present === mistaken && present === (wrong ?? present) ? "revert" : "later";
}

/**
 * Returns for each item a JSON list that says for each field, or for the whole item, whether it has changed after the
 * end of the mistake. The present value cannot show that, because it may have changed back.
 */
export function changesAfter(until: ArchivedBackup, { collection, fields }: MergeOptions): Spooled {
  const spool = new Spool<readonly [key: string, value: string | null, isLater?: true]>();
  for (const { key, value } of until.items()) spool.add([key, value]);
  readArchive(until.source, (database) => {
    for (const version of versionsBetween(database, collection, until.point.position)) spool.add([...version, true]);
  });
  const partsOf = (text: string | null): unknown[] => {
    const members = membersOf(text);
    return fields?.map((field) => members && JSON.stringify(members.get(field))) ?? [text];
  };
  function* items(): Generator<Item, void> {
    let item: { key: string; atEnd: unknown[]; hasChanged: boolean[] } | undefined;
    for (const [key, value, isLater] of spool) {
      if (key !== item?.key) {
        if (item) yield { key: item.key, value: JSON.stringify(item.hasChanged) };
        item = { key, atEnd: partsOf(isLater ? null : value), hasChanged: [] };
      }
      if (!isLater) continue;
      for (const [index, part] of partsOf(value).entries()) item.hasChanged[index] ||= part !== item.atEnd[index];
    }
    if (item) yield { key: item.key, value: JSON.stringify(item.hasChanged) };
  }
  return { items, [Symbol.dispose]: () => spool[Symbol.dispose]() };
}

/**
 * Returns the items of a point whose fields can be put back. One that was deleted up to `until` is left out, because
 * its key may belong to another item now. With `wrong`, each is replaced by its last version in which the field is not
 * wrong, so that a correct write between the point and the mistake is not lost.
 */
export function sourcesOfFields(
  backup: ArchivedBackup,
  until: ArchivedBackup | null,
  { collection, fields = [], wrong }: MergeOptions,
): Spooled {
  const spool = new Spool<readonly [key: string, value: string | null]>();
  const isCorrect = (value: string): boolean =>
    wrong !== undefined && JSON.stringify(membersOf(value)?.get(fields[0]!)) !== wrong;
  for (const { key, value } of backup.items()) spool.add([key, value]);
  readArchive(backup.source, (database) => {
    for (const [key, value] of versionsBetween(database, collection, backup.point.position, until?.point.position)) {
      if (value === null || isCorrect(value)) spool.add([key, value]);
    }
  });
  const items = () => spool.latest().flatMap(([key, value]) => value === null ? [] : [{ key, value }]);
  return { items, [Symbol.dispose]: () => spool[Symbol.dispose]() };
}

/** Example: `taxPercent 0 -> 19, note "x" -> (none)`. */
export function describeDifference({ from, to }: Reversion): string {
  const show = (text: string | null | undefined): string => text ?? "(none)";
  const before = membersOf(from);
  const after = membersOf(to);
  if (before === null || after === null) return `${show(from)} -> ${show(to)}`;
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((field) => {
    const [old, text] = [before, after].map((members) => JSON.stringify(members.get(field)));
    return old === text ? [] : [`${field} ${show(old)} -> ${show(text)}`];
  }).join(", ");
}
