// Protects the last backup of a lost cluster from the scheduled backup of the empty one that has taken its place.
import { decodeChunks, fileInput } from "../../backup/input.ts";
import type { Origin } from "../../backup/item.ts";
import { JsonScanner } from "../../backup/json_scanner.ts";
import { ConfigurationError } from "../../platform/errors.ts";

/** Allows for the header and some notes, without reading all of a large flat object. */
const HEADER_FIELDS = 20;

/** Returns whether a regular file may be a backup or an export of another cluster than `origin`. Reads only its header. */
export function isOfOtherCluster(path: string, origin: Origin): boolean {
  const header = new Map<string, unknown>();
  try {
    using text = decodeChunks(fileInput(path, "the backup", ""), () => {});
    const scanner = new JsonScanner(text, path);
    for (const [name] of scanner.members().take(HEADER_FIELDS)) {
      // The header may follow after all the values. Keeping such a file once is cheaper than reading it.
      if (scanner.peek() === "{") {
        if (!header.has("instance") && !header.has("cluster_id")) return true;
        break;
      }
      header.set(name, scanner.value());
    }
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
  }
  const [id, instance] = [header.get("cluster_id"), header.get("instance")];
  // Before protocol version 3, a cluster has no ID, but its instance number never falls.
  return id === undefined ? typeof instance === "number" && instance > origin.instance! : id !== origin.cluster_id;
}
