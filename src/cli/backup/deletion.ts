// Decides which keys `--delete` may remove: only those under the prefix that the file covers.
// The rules guess what the user meant, so `--force` overrides each of them.
import type { Backup, Item, Items, ReadOptions } from "../../backup/item.ts";
import { type Action, fingerprintOf, type Plan } from "../../backup/plan.ts";
import { Spool } from "../../backup/spool.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";
import { counted } from "../../system/platform/counted.ts";
import { lacksSeparator, renamed, type Selection } from "./selection.ts";

export interface DeletionOptions {
  readonly command: "restore" | "kv import";
  readonly force: boolean;
}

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
    private readonly options: DeletionOptions,
  ) {
    const { only } = selection;
    const { prefix: saved = "" } = file.origin;
    this.#covered = saved.startsWith(only) ? saved : only;
    this.prefix = renamed(this.#covered, selection);
    if (!this.#covered.startsWith(saved)) {
      this.#refuse(`${file.source} is an export of ${saved}, so --delete cannot apply to ${only}`, "Check the prefix");
    }
  }

  /** Call this before any write. Rejects with a `ConfigurationError` if the deletions cannot be meant. */
  async review(plan: Plan, isOwnBackup: () => Promise<boolean>): Promise<void> {
    const { source: name, origin: { prefix: saved } } = this.file;
    if (this.prefix !== this.#covered) this.#checkCopy(plan);
    else if (saved) this.#checkExport(plan, saved);
    this.#checkNeighbours(plan);
    if (this.source.count > 0) return;
    if (this.selection.strip !== "") {
      this.#refuseAny(plannedKeys(plan, "delete"), `${name} has no keys in ${this.#covered}`, "Check --prefix");
    } else if (this.selection.only !== "" && !await isOwnBackup()) {
      // Only the cluster's own backup proves that the prefix was once empty.
      const problem = `${name} was saved from another cluster and has no keys in ${this.#covered}`;
      this.#refuseAny(plannedKeys(plan, "delete"), problem, "Check that it is the right backup");
    }
  }

  /**
   * Checks an import under another prefix. Refuses it if it would empty the target, or delete the keys that it copies.
   */
  #checkCopy(plan: Plan): void {
    const from = this.#covered;
    const to = this.prefix;
    if (!keysOf(this.source).some((key) => key.startsWith(to))) {
      const problem = `${this.file.source} has no keys${from && ` in ${from}`}`;
      this.#refuseAny(plannedKeys(plan, "delete"), problem, "Check the prefix that was exported");
    } else if (from.startsWith(to) || (this.selection.strip !== "" && to.startsWith(from))) {
      const originals = plannedKeys(plan, "delete").filter((key) => key.startsWith(from));
      const advice = "To move keys, import a current export without --delete, and then delete the originals";
      this.#refuseAny(originals, `the originals in ${from} overlap ${to}`, advice);
    }
  }

  /** Checks an export that has keys outside its prefix. If they look renamed, it refuses to delete their originals. */
  #checkExport(plan: Plan, saved: string): void {
    const { file } = this;
    const folder = lacksSeparator(saved) ? `${saved}/` : saved;
    const outside = (prefix: string) => Iterator.from(file.items()).filter(({ key }) => !key.startsWith(prefix));
    const [other] = plan.counts.delete > 0 ? outside(folder) : [];
    const isEdited = other !== undefined && !outside(saved).next().done;
    // An unedited export of `db` may contain `db.host`. That can look like a rename only if a key in `db/` would be
    // deleted.
    if (!other || !(isEdited || plannedKeys(plan, "delete").some((key) => key.startsWith(folder)))) return;
    const problem = `${file.source} is an export of ${saved}, but has ${other.key || "the unnamed value"}`;
    function* suspects(): Generator<Item, void> {
      yield* outside(saved);
      // An unedited export of `prod` may contain `prod-eu/a`. Such a key is a suspect only if the cluster lacks it or
      // has another value.
      for (const [, item] of plan.select("create", "replace", "shrink", "conflict")) {
        if (item.key.startsWith(saved) && !item.key.startsWith(folder)) yield item;
      }
    }
    const hasKeyIn = (prefix: string) => keysOf(file).some((key) => key.startsWith(prefix));
    const strip = `--strip-prefix ${quoted(folder)}`;
    const advice = `To copy keys, import the unedited export with ${strip} and the new --prefix`;
    const originals = hasKeyIn(saved) ? originalsOf(suspects(), plan, folder) : plannedKeys(plan, "delete");
    this.#refuseAny(originals, `${problem}: its keys look renamed`, advice);
    // A renamed key whose value was edited too cannot be told from a new one.
    if (hasKeyIn(folder) && !isEdited) return;
    this.#refuseAny(plannedKeys(plan, "delete"), problem, advice);
  }

  /** Checks whether a prefix without a separator reaches its neighbours, as `app` does `app2/`. */
  #checkNeighbours(plan: Plan): void {
    const { prefix } = this;
    if (!lacksSeparator(prefix)) return;
    const folder = `${prefix}/`;
    const isNeighbour = (key: string) => key.startsWith(prefix) && key !== prefix && !key.startsWith(folder);
    const problem = `the prefix ${prefix} reaches beyond ${folder}`;
    const advice = `To change only ${folder}, use ${this.#optionsFor(folder)}`;
    const reached = describe(plannedKeys(plan, "delete", "shrink", "replace").filter(isNeighbour));
    if (reached !== null) this.#refuse(`${problem}, and would delete or replace ${reached}`, advice);
  }

  /**
   * Returns the options that limit the command to `folder`. It names only those that must change, so that the user
   * keeps the others.
   */
  #optionsFor(folder: string): string {
    const isRenamed = this.prefix !== this.#covered;
    const inFile = quoted(isRenamed ? `${this.#covered}/` : folder);
    if (this.options.command === "restore") return `--prefix ${inFile}`;
    return `--strip-prefix ${inFile} --prefix ${quoted(folder)}`;
  }

  #refuseAny(deleted: Iterable<string>, problem: string, advice: string): void {
    const keys = describe(deleted);
    if (keys !== null) this.#refuse(`${problem}, and --delete would remove ${keys}`, advice);
  }

  #refuse(problem: string, advice: string): void {
    if (this.options.force) return;
    throw new ConfigurationError(`${problem}. Nothing was written. ${advice}. To delete anyway, add --force.`);
  }
}

/** Announces the deletions of an import without `--delete`, because the report of a large import names no keys. */
export function warnOfReplacedLists(plan: Plan, warn: ReadOptions["warn"]): void {
  const keys = describe(plannedKeys(plan, "delete"));
  if (keys !== null) warn(`warning: --overwrite replaces each list as a whole, which removes ${keys}`);
}

/** Yields the deleted keys whose value and ending, from the folder's separator on, are those of one of the items. */
function* originalsOf(items: Iterable<Item>, plan: Plan, folder: string): Generator<string, void> {
  using endings = new Spool<readonly [valueAndEnding: string, deletedKey?: string]>();
  for (const { key, value } of items) {
    const fingerprint = fingerprintOf(value);
    const path = folder.at(-1) + key;
    for (const { index } of path.matchAll(/[^\p{L}\p{N}]/gu)) endings.add([`${fingerprint} ${path.slice(index)}`]);
  }
  for (const [key, fingerprint] of plan.deleted()) endings.add([`${fingerprint} ${key.slice(folder.length - 1)}`, key]);
  let inFile: string | undefined;
  for (const [ending, deletedKey] of endings) {
    if (deletedKey === undefined) inFile = ending;
    else if (ending === inFile) yield deletedKey;
  }
}

function keysOf(source: Items): IteratorObject<string> {
  return Iterator.from<Item>(source.items()).map(({ key }) => key);
}

function plannedKeys(plan: Plan, ...actions: Action[]): IteratorObject<string> {
  return plan.select(...actions).map(([, { key }]) => key);
}

/** Example: `2 keys, such as a`. Returns `null` if there are none. */
function describe(keys: Iterable<string>): string | null {
  let count = 0;
  let example = "";
  for (const key of keys) [count, example] = [count + 1, example || key];
  if (count === 0) return null;
  return count === 1 ? example || "the unnamed value" : `${counted(count, "key")}, such as ${example}`;
}
