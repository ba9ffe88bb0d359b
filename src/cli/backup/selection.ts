// Which keys of a file are loaded, and under which names.
import { isHeld } from "../../backup/holders.ts";
import type { Backup, Item, Items, ReadOptions } from "../../backup/item.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";
import { counted } from "../../system/platform/counted.ts";

/**
 * Selects and renames keys. Each loses `strip` and gains `add` at its start, so the keys keep their order and stay
 * distinct.
 */
export interface Selection {
  /** Selects the keys that begin with this. It begins with `strip`. */
  readonly only: string;
  readonly strip: string;
  readonly add: string;
}

/** Whether a prefix also matches longer names, as `app` does `app2`. */
export function lacksSeparator(prefix: string): boolean {
  return /[\p{L}\p{N}]$/u.test(prefix);
}

/** Checks the value of `--strip-prefix`. */
export function parseStrip(strip: string | undefined): string {
  if (strip === undefined) return "";
  if (strip === "") throw new UsageError("--strip-prefix is empty: name a prefix, or leave the option out");
  if (!lacksSeparator(strip)) return strip;
  throw new UsageError(
    `no separator follows ${strip}, so it could match other keys: use --strip-prefix ${quoted(`${strip}/`)}`,
  );
}

export function renamed(key: string, { strip, add }: Selection): string {
  return add + key.slice(strip.length);
}

export function selectItems(file: Backup, selection: Selection, { warn }: ReadOptions): Items {
  const { only, strip, add } = selection;
  if (file.peer === "etcd") warnOfSlashes(file, selection, warn);
  if (only + add === "") return file;
  const isSelected = ({ key }: Item) => key !== "" && key.startsWith(only) && renamed(key, selection) !== "";
  // Do not copy locks or job records: a copied record would make a job skip its run.
  const isLeftOut = (item: Item) => strip !== add && isHeld(item);
  let count = 0;
  let others = 0;
  let example = "";
  for (const item of file.items()) {
    const { key } = item;
    if (isSelected(item) && isLeftOut(item)) {
      warn(`warning: ${key} is left out, because it belongs to an election or a lock`);
    } else if (isSelected(item)) count++;
    else if (only === "") warn("warning: the unnamed value is left out, because --prefix needs a key");
    else if (key === only) warn(`warning: ${key} is left out, because --strip-prefix leaves nothing of its name`);
    else [others, example] = [others + 1, example || key];
  }
  if (only === strip && others > 0 && count > 0) {
    const such = example || "the unnamed value";
    warn(`warning: --strip-prefix leaves out ${counted(others, "key")} outside ${strip}, such as ${such}`);
  }
  const rename = (item: Item): Item => ({ ...item, key: renamed(item.key, selection) });
  const items = () => Iterator.from(file.items()).filter((item) => isSelected(item) && !isLeftOut(item)).map(rename);
  const lists = (file.lists ?? []).filter((key) => key.startsWith(only)).map((key) => renamed(key, selection));
  return { count, items, lists };
}

/** etcd's keys usually begin with a slash, which Consul's clients remove from the keys that they ask for. */
function warnOfSlashes(file: Items, selection: Selection, warn: ReadOptions["warn"]): void {
  const { only, strip, add } = selection;
  const check = (start: string, problem: string, advice: string) => {
    const found = Iterator.from(file.items()).find(({ key }) => key.startsWith(only) && key.startsWith(start));
    if (found === undefined) return;
    const cleanUp = "If they have been written, delete them afterwards, or both names will exist";
    warn(`warning: ${problem}, such as ${renamed(found.key, selection)}: load them ${advice}. ${cleanUp}`);
  };
  const hidden = "Consul's clients cannot see keys that begin with a slash";
  if (add.startsWith("/")) check("", hidden, "with a --prefix that does not");
  if (add === "" || add.endsWith("/")) {
    check(`${strip}/`, add ? "keys get two slashes in a row" : hidden, `with --strip-prefix ${quoted(`${strip}/`)}`);
  }
}
