// Decides which keys `--delete` may remove: only those that the file would have had.
//
// The checks examine the planned deletions, so a doubtful command that removes nothing still runs. They refuse if the file
// shows that something else was meant, and otherwise warn, because scripts rely on plain prefixes and on edited files.
import { hasLostPrefix } from "../../backup/checksum.ts";
import type { Backup, Item, Items } from "../../backup/item.ts";
import type { Action, Plan } from "../../backup/plan.ts";
import { Spool } from "../../backup/spool.ts";
import { ConfigurationError, UsageError } from "../../platform/errors.ts";
import { quoted } from "../../platform/shell.ts";
import { counted } from "../shared/counted.ts";
import { asTyped } from "../shared/self.ts";
import { lacksSeparator, renamed, type Selection } from "./selection.ts";

export class Deletion {
  /** The stored keys with this prefix are deleted, unless the source has them. */
  readonly prefix: string;
  /** The same prefix before renaming. */
  readonly #covered: string;

  /** `source` holds the selected and renamed keys of the file. */
  constructor(
    private readonly file: Backup,
    private readonly selection: Selection,
    private readonly source: Items,
    private readonly warn: (text: string) => void,
  ) {
    const [{ only }, { prefix: saved = "" }] = [selection, file.origin];
    const isElsewhere = !saved.startsWith(only) && !only.startsWith(saved);
    // If all keys were renamed, the field is out of date, and the command line decides.
    if (isElsewhere && (source.count === 0 || hasKeyIn(file, saved))) {
      throw new UsageError(`${file.source} is an export of ${saved}, so --delete cannot apply to ${only}`);
    }
    this.#covered = saved.startsWith(only) ? saved : only;
    this.prefix = renamed(this.#covered, selection);
  }

  /** Call this before any write. Throws a `ConfigurationError` if the deletions cannot be meant. */
  review(plan: Plan): void {
    this.#checkEdits(plan);
    this.#checkPrefixField(plan);
    this.#checkOriginals(plan);
    if (lacksSeparator(this.prefix)) this.#checkNeighbours(plan);
    if (this.prefix === "" && !this.file.isIntact) this.#checkWholeStore(plan);
  }

  #checkEdits(plan: Plan): void {
    const { source: name, origin, isIntact, count } = this.file;
    if (hasLostPrefix(origin) && (this.prefix === "" || this.source.count === 0)) {
      refuseAny(
        planned(plan, "delete"),
        `${name} is an export that has lost its "prefix" field`,
        'Name the prefix of its keys with --prefix. If it is to stand for the whole store, remove its "backup_checksum"',
      );
    }
    if (count === 0 && isIntact === false) {
      refuseAny(
        planned(plan, "delete"),
        `${name} was edited and has no keys`,
        'Export it again. If it is meant to be empty, remove its "backup_checksum"',
      );
    }
  }

  #checkPrefixField(plan: Plan): void {
    const { prefix, file, file: { origin: { prefix: saved } } } = this;
    // A prefix from the command line says what is meant, if the file has keys under it.
    if (!saved || (this.#covered === this.selection.only && this.source.count > 0)) return;
    const folder = lacksSeparator(saved) ? `${saved}/` : saved;
    const choose =
      "To choose where to delete, correct that field, or use `paxos restore FILE --prefix PREFIX --delete`";
    const advice = `${choose}. To copy an unedited export: paxos kv import FILE --strip-prefix ${
      quoted(folder)
    } --prefix NEW/`;
    const stray = keysOf(file).find((key) => !key.startsWith(saved));
    if (stray !== undefined) {
      const problem = `${file.source} has ${stray || "the unnamed value"}, although its "prefix" field says ${saved}`;
      if (!hasKeyIn(file, saved) || this.#deletesRenamedKey(plan, saved)) {
        refuseAny(planned(plan, "delete"), problem, advice);
      }
      this.warn(`warning: ${problem}, so --delete applies only to ${prefix}. ${asTyped(choose)}`);
    } else if (!file.isIntact && !hasKeyIn(file, folder) && this.#deletesRenamedKey(plan, folder)) {
      // Keys that were renamed from prod/ to prod2/ still match the field of `kv export prod`.
      const problem = `${file.source} has keys of ${folder} under other names, and its "prefix" field says ${saved}`;
      if (file.isIntact === false) refuseAny(planned(plan, "delete"), problem, advice);
      this.warn(`warning: ${problem}, so --delete removes the originals. ${asTyped(choose)}`);
    }
  }

  /** Whether a deleted key is in the file under another prefix than `old`, as after an edit that missed some keys. */
  #deletesRenamedKey(plan: Plan, old: string): boolean {
    using endings = new Spool<readonly [ending: string, isDeleted: boolean]>();
    for (const key of planned(plan, "delete")) endings.add([key.slice(this.prefix.length).replace(/^\//, ""), true]);
    for (const key of keysOf(this.file).filter((key) => !key.startsWith(old))) {
      for (const { index } of key.matchAll(/(?<![\p{L}\p{N}])./gsu)) endings.add([key.slice(index), false]);
    }
    let deleted: string | undefined;
    for (const [ending, isDeleted] of endings) {
      if (isDeleted) deleted = ending;
      else if (ending === deleted) return true;
    }
    return false;
  }

  #checkOriginals(plan: Plan): void {
    const [from, to] = [this.#covered, this.prefix];
    if (this.selection.strip === "" || from === to || !from.startsWith(to)) return;
    refuseAny(
      planned(plan, "delete").filter((key) => key.startsWith(from)),
      `the originals in ${from} lie within ${to}`,
      `Leave out --delete, or to move them, first run: paxos kv del ${quoted(from)} --prefix`,
    );
  }

  #checkNeighbours(plan: Plan): void {
    const { prefix, file, selection: { strip, add } } = this;
    const [folder, inFile] = [`${prefix}/`, `${this.#covered}/`];
    const isNeighbour = (key: string) => key.startsWith(prefix) && key !== prefix && !key.startsWith(folder);
    const narrower = strip + add === ""
      ? `paxos restore FILE --prefix ${quoted(folder)}`
      : `paxos kv import FILE --strip-prefix ${quoted(inFile)} --prefix ${quoted(folder)}`;
    const advice = `To change only ${folder}, use \`${narrower} --delete\``;
    // A backup shows that the other folders did not exist. Any other file of one folder says nothing about them.
    const isBackup = file.origin.prefix || (file.origin.instance !== undefined && !hasLostPrefix(file.origin));
    if (!isBackup && keysOf(file).every((key) => key.startsWith(inFile))) {
      refuseAny(
        planned(plan, "delete").filter((key) => isNeighbour(key) && key.includes("/", prefix.length)),
        `${file.source} has only keys in ${inFile}, but the prefix ${prefix} also matches other folders`,
        `${advice}. To remove those too, first run: paxos kv del FOLDER/ --prefix`,
      );
    }
    const reached = describe(planned(plan, "delete", "shrink", "replace").filter(isNeighbour));
    if (reached === null) return;
    this.warn(
      `warning: the prefix ${prefix} reaches beyond ${folder}, and deletes or replaces ${reached}. ${asTyped(advice)}`,
    );
  }

  /** Without a checksum, an export whose `prefix` was removed looks like a backup of a store with one folder. */
  #checkWholeStore(plan: Plan): void {
    const [first = ""] = keysOf(this.source);
    const folder = first.slice(0, first.indexOf("/", 1) + 1);
    if (!keysOf(this.source).every((key) => key.startsWith(folder))) return;
    const reached = describe(planned(plan, "delete").filter((key) => !key.startsWith(folder)));
    if (reached === null) return;
    this.warn(
      `warning: ${this.file.source} has only keys in ${folder}, but stands for the whole store, so --delete also removes ` +
        `${reached}. To change only ${folder}, add --prefix ${quoted(folder)}`,
    );
  }
}

function keysOf(source: Items): IteratorObject<string> {
  return Iterator.from<Item>(source.items()).map(({ key }) => key);
}

function hasKeyIn(source: Items, prefix: string): boolean {
  return keysOf(source).some((key) => key.startsWith(prefix));
}

function planned(plan: Plan, ...actions: Action[]): IteratorObject<string> {
  return plan.select(...actions).map(([, { key }]) => key);
}

/** Example: `2 keys, such as a`. Returns `null` if there are none. */
function describe(keys: Iterable<string>): string | null {
  let [count, example] = [0, ""];
  for (const key of keys) [count, example] = [count + 1, example || key];
  if (count === 0) return null;
  return count === 1 ? example || "the unnamed value" : `${counted(count, "key")}, such as ${example}`;
}

function refuseAny(deleted: Iterable<string>, problem: string, advice: string): void {
  const keys = describe(deleted);
  if (keys === null) return;
  throw new ConfigurationError(`${problem}, so --delete would remove ${keys}. Nothing was written. ${advice}`);
}
