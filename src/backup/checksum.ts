// The checksum of a backup covers what the reader returns, so it survives another layout, encoding or order of the
// keys. Files keep it for years: what is hashed must not change.
import { createHash } from "node:crypto";
import { pickContent } from "../store/rows/row.ts";
import type { Item, Origin } from "./item.ts";

export function checksumOf(origin: Origin, items: Iterable<Item>): string {
  const { cluster, cluster_id, instance, quota, prefix, backup_machine = "" } = origin;
  const hash = createHash("sha256").update(
    JSON.stringify([cluster, cluster_id, instance, quota, prefix]) + backup_machine,
  );
  for (const item of items) hash.update(JSON.stringify([item.key, item.value, pickContent(item)]));
  return `sha256:${hash.digest("hex")}`;
}
