// Finds one earlier value, for `kv get --revision` and `kv rollback`.
import type { KvEntry, PaxosClient } from "../../client/client.ts";
import type { ReadFailure } from "../../client/api/outcomes.ts";
import { readHistory } from "../../client/kv/history.ts";

/** Reads the value that a revision wrote, and the current one. */
export async function readVersion(
  client: PaxosClient,
  key: string,
  revision: number,
  timeoutMs: number,
): Promise<{ readonly outcome: "value"; readonly entry: KvEntry; readonly current: KvEntry | null } | ReadFailure> {
  const found = await readHistory(client, key, { limit: 1, after: revision - 1, before: revision + 1, timeoutMs });
  if (found.outcome !== "value") return found;
  const { versions: [entry], current, since } = found;
  if (entry !== undefined && !("deleted" in entry)) return { outcome: "value", entry, current };
  const why = entry !== undefined
    ? "deleted the key, so it has no value"
    : since < revision
    ? "did not write this key"
    : `is not in the history, which can be read after revision ${since}`;
  return { outcome: "refused", reason: `revision ${revision} ${why}: choose one from paxos kv history` };
}
