import { attempt } from "../../common/error_text.ts";
import { fromJson } from "../../common/json.ts";
import { awaitsShape, blockerOf, versionIn } from "../deploys/layout.ts";
import { refuseDuplicate } from "../indexes/index_entry.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import type { Keys } from "../program.ts";
import { describeThrown } from "../run/machine_errors.ts";
import { invalidArgument, quote } from "../../store/refusals.ts";
import { ConvertingItems } from "../migrations/converting_items.ts";
import type { Catalog } from "./catalog.ts";
import { refuseRounding } from "./calls.ts";
import { checkItem } from "./collection.ts";
import { refuseNewFields } from "./item_checks.ts";
import { decodeKey, encodeKey } from "./key_encoding.ts";
import { toJson } from "./plain_json.ts";

/** Replaces or deletes an item. The value has the shape of the stored one, so a halted migration still converts it. */
export function repair(catalog: Catalog, keys: Keys, key: string, value: string | null): void {
  const { model, collections } = catalog;
  const [name, id] = itemAt(key);
  // The items of a collection that the build no longer declares can still be deleted.
  if (!key.startsWith(MACHINE_PREFIX) || name === "" || (value !== null && !(collections.has(name) && isEncoded(id)))) {
    throw invalidArgument(
      `${quote(key)} is not the key of an item: copy one from paxos kv list ${MACHINE_PREFIX}COLLECTION/`,
    );
  }
  const text = value === null ? null : normalized(value);
  const layout = catalog.layoutIn(keys);
  const items = new ConvertingItems(keys, name, model, layout.steps);
  if (text === null) return items.write(id, null);
  if (items.stored(id) === null && layout.steps.some(({ target }) => target === name)) {
    throw invalidArgument(
      `${quote(key)} does not exist, so its version is unknown: add it once the migration has finished`,
    );
  }
  const version = versionIn(keys.get(MACHINE_PREFIX)) ?? model.version;
  const declared = collections.get(name)!;
  // Until then, this build's schemas and index functions do not fit the item.
  const hasFinalShape = (blockerOf(model, version, layout)?.kind ?? "closed") === "closed" &&
    !awaitsShape(layout.steps, name);
  try {
    if (hasFinalShape) refuseNewFields(layout, declared, checkItem(declared, id, items.converted(id, text)));
  } catch (error) {
    const failure = declared.schemas ? "does not fit, or cannot be" : "cannot be";
    throw invalidArgument(
      `the value ${failure} converted or indexed, so give it the stored shape: ${describeThrown(error)}`,
    );
  }
  for (const { name: indexName, fullName } of declared.indexes.filter(({ isUnique }) => isUnique)) {
    const index = catalog.indexNamed(fullName);
    // The function often works on an earlier shape too, and a rollback would keep the duplicate.
    const entry = attempt(() => index.open(keys)(key, text));
    if (!entry) continue;
    // Other items on which the function fails are checked when they are repaired.
    const reader = keys.openIndex(index, true);
    if (typeof reader !== "string") refuseDuplicate(reader, entry, declared.name, indexName);
    else if (hasFinalShape) {
      throw invalidArgument(
        `the unique index ${fullName} cannot be read now: try again, or delete the item, and add it once the index works`,
      );
    }
  }
  keys.set(key, text);
}

/** Splits a key under the machine's prefix. The collection is empty unless the key is in one. */
export function itemAt(key: string): readonly [collection: string, id: string] {
  const [, name = "", id = ""] = /^([a-zA-Z][\w-]*)\/(.*)$/s.exec(key.slice(MACHINE_PREFIX.length)) ?? [];
  return [name, id];
}

export function isEncoded(id: string): boolean {
  const key = decodeKey(id);
  return [key].flat().every((part) => typeof part === "string" || Number.isSafeInteger(part)) && encodeKey(key) === id;
}

function normalized(value: string): string {
  refuseRounding(value);
  try {
    return toJson(fromJson(value));
  } catch {
    throw invalidArgument(`an item must be plain JSON, and ${quote(value)} is not: put text in double quotes`);
  }
}
