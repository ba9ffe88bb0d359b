// The checksum of a backup covers what the reader returns, so it survives another layout, encoding or order of the keys.
// Files keep it for years: what is hashed must not change.
import { createHash } from "node:crypto";
import { pickContent } from "../state/store/row.ts";
import type { Item, Origin } from "./item.ts";

/** Tells an export that has lost its `prefix` from a backup of the whole store. */
const EXPORT_MARK = "export-";

export function checksumOf({ cluster, cluster_id, instance, quota, prefix }: Origin, items: Iterable<Item>): string {
  const hash = createHash("sha256").update(JSON.stringify([cluster, cluster_id, instance, quota, prefix]));
  for (const item of items) hash.update(JSON.stringify([item.key, item.value, pickContent(item)]));
  return `${prefix ? EXPORT_MARK : ""}sha256:${hash.digest("hex")}`;
}

export function hasLostPrefix({ prefix, backup_checksum }: Origin): boolean {
  return !prefix && backup_checksum?.startsWith(EXPORT_MARK) === true;
}
