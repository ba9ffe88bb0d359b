// Decides what `restore --collection` does with each item. It is a three-way merge: what has changed between the point
// and the end of the mistake is put back, unless it has changed again since.
import { fieldsOf, membersOf, type Reversion } from "../machine/run/revert.ts";
import { readArchive } from "./archive/database.ts";
import { valuesBetween } from "./archive/inspection.ts";
import type { ArchivedBackup } from "./archive/reader.ts";
import type { Items } from "./item.ts";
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

/** `conflict` needs `--overwrite`, and `later` keeps a later write. */
export type Decision = Reversion | "same" | "conflict" | "later";

export function decide(key: string, texts: Texts, options: MergeOptions): Decision {
  const { fields, wrong } = options;
  const [earlier, , present] = texts;
  if (fields === undefined) {
    const verdict = compare(texts);
    if (verdict !== "revert") return verdict;
    if (earlier === null && !options.delete) return "later";
    return earlier === null || present === null || options.overwrite ? { key, from: present, to: earlier } : "conflict";
  }
  const versions = texts.map(membersOf);
  if (!versions.every((members) => members !== null)) return earlier === present ? "same" : "later";
  const verdicts = fields.map((field) => compare(versions.map((members) => JSON.stringify(members.get(field))), wrong));
  const reverted = fields.filter((_, index) => verdicts[index] === "revert");
  if (reverted.length === 0) return verdicts.includes("later") ? "later" : "same";
  return { key, from: fieldsOf(versions[2]!, reverted), to: fieldsOf(versions[0]!, reverted), fields: reverted };
}

function compare([earlier, mistaken, present]: readonly unknown[], wrong?: string): "same" | "later" | "revert" {
  if (present === earlier) return "same";
  return present === mistaken && present === (wrong ?? present) ? "revert" : "later";
}

/**
 * Returns the items of a point, each replaced by its last version up to `until` in which the field is not wrong. So a
 * correct write between the point and the mistake is not lost.
 */
export function beforeWrongValue(
  backup: ArchivedBackup,
  until: ArchivedBackup | null,
  { collection, fields = [], wrong }: MergeOptions,
): Pick<Items, "items"> & Disposable {
  const spool = new Spool<readonly [key: string, value: string]>();
  for (const { key, value } of backup.items()) spool.add([key, value]);
  readArchive(backup.source, (database) => {
    const end = until?.point.position ?? Number.MAX_SAFE_INTEGER;
    for (const { key, value } of valuesBetween(database, collection, backup.point.position, end)) {
      if (JSON.stringify(membersOf(value)?.get(fields[0]!)) !== wrong) spool.add([key, value]);
    }
  });
  const items = () => spool.latest().map(([key, value]) => ({ key, value }));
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
