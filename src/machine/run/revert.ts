// The built-in command of `restore --collection`, which puts back earlier items, or fields of them.
import { tryParse } from "../../common/json.ts";
import { invalidArgument, RefusalError } from "../../store/refusals.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import type { Keys, Program } from "../program.ts";

export const REVERT = ".revert";

/** Replaces `from` with `to`. They are the texts of whole items, or with `fields`, what `fieldsOf` returns. */
export interface Reversion {
  readonly key: string;
  readonly from: string | null;
  readonly to: string | null;
  readonly fields?: readonly string[];
}

export interface RevertArgument {
  /** The machine's header when the items were compared. A migration or another restore changes it. */
  readonly header: string;
  readonly items: readonly Reversion[];
}

/** Returns the members of an item; `null` if it is absent or no object. */
export function membersOf(text: string | null): Map<string, unknown> | null {
  return text?.startsWith("{") ? new Map(Object.entries(Object(tryParse(text)))) : null;
}

/** Returns the JSON of an object with those of these fields that the item has. */
export function fieldsOf(members: ReadonlyMap<string, unknown>, fields: readonly string[]): string {
  return JSON.stringify(Object.fromEntries(fields.map((field) => [field, members.get(field)])));
}

/**
 * Returns the positions of the items that it leaves alone, because they no longer have `from`. The node merges the
 * fields, because a client would never get to write an item whose other fields change all the time.
 */
export function revert(keys: Keys, argument: unknown, _now: number, program: Program): number[] {
  const { header, items }: RevertArgument = Object(argument);
  if (!Array.isArray(items) || !items.every(isReversion)) throw invalidArgument("use paxos restore --collection");
  if (keys.get(MACHINE_PREFIX) !== header) {
    throw new RefusalError({ code: "mismatch", text: "a migration or another restore has begun meanwhile" });
  }
  return items.flatMap((item, position) => {
    const text = reverted(keys.get(item.key), item);
    if (text === undefined) return [position];
    program.repair(keys, item.key, text);
    return [];
  });
}

function reverted(stored: string | null, { from, to, fields }: Reversion): string | null | undefined {
  if (fields === undefined) return stored === from ? to : undefined;
  const members = membersOf(stored);
  if (members === null || fieldsOf(members, fields) !== from) return undefined;
  const earlier = membersOf(to);
  for (const field of fields) members.set(field, earlier?.get(field));
  return JSON.stringify(Object.fromEntries(members));
}

function isReversion(item: unknown): item is Reversion {
  const { key, from, to, fields = [] } = Object(item);
  return Array.isArray(fields) && [key, from ?? "", to ?? "", ...fields].every((text) => typeof text === "string") &&
    to !== undefined;
}
