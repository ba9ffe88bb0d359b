import { isHeld } from "../../backup/holders.ts";
import { itemOf } from "../../backup/store_contents.ts";
import type { KvEntry } from "../../client/client.ts";
import { withoutStep } from "../../client/kv/prefix_deletion.ts";
import { pickContent } from "../../store/rows/row.ts";
import { WRITE_TIMEOUT, writeTimeout } from "../shared/cluster.ts";
import { type Command, command, QUIET } from "../shared/command.ts";
import { checkKey, checkRevision, COMMON } from "./shared.ts";
import { readVersion } from "./history.ts";
import { CONDITIONS, conditionsOf, EXPECT_NONE, withLease, write } from "./writes.ts";

export const rollback: Command = command({
  name: "kv rollback",
  summary: "put an earlier value of a key back",
  parameters: ["KEY", "REVISION"],
  options: { ...CONDITIONS, ...EXPECT_NONE, ...QUIET, ...COMMON, ...WRITE_TIMEOUT },
  help: [
    "Writes the value and flags of a revision from `paxos kv history` again, unless the key changes meanwhile. The key keeps its present lease. Exit codes are those of `paxos propose`.",
    "It refuses to change the key of a lock, an election or a job. It also refuses to bring back a deleted key " +
    "that had a lease, because that key would never expire.",
  ],
  examples: { "paxos kv rollback flags/dark 4096 --expect off": "only if the value is still off" },
}, (given, terminal) => {
  const key = checkKey(given.KEY);
  const revision = checkRevision("REVISION", given.REVISION);
  const conditions = conditionsOf(given);
  const call = writeTimeout(given.timeout);
  return write(given, terminal, async (client, { timeoutMs }) => {
    const found = await readVersion(client, key, revision, timeoutMs);
    if (found.outcome !== "value") return { outcome: "not_chosen", reason: found.reason, node: null };
    const { entry, current } = found;
    const reason = refusalOf(entry, current);
    if (reason !== null) return { outcome: "not_chosen", reason, node: null };
    const item = itemOf(entry);
    const fields = { ...pickContent(item), keepLease: true, ifRevision: current?.revision ?? 0 };
    const outcome = withoutStep(
      await client.kv.txn([{ op: "set", key, value: item.value, ...fields, ...conditions }], call),
    );
    if (outcome.outcome === "chosen" && entry.lease !== current?.lease) {
      terminal.note(`the lease is not rolled back: the key ${current?.lease ? "keeps its present one" : "has none"}`);
    }
    return withLease(outcome, current?.lease);
  });
});

function refusalOf(earlier: KvEntry, current: KvEntry | null): string | null {
  if ([earlier, current].some((entry) => entry !== null && isHeld(itemOf(entry)))) {
    return "the key belongs to a lock, an election or a job, where an earlier value could stop the holder or repeat " +
      "a run: leave it to the program that uses it";
  }
  if (current !== null || earlier.lease === undefined) return null;
  return "that value had a lease, and would now never expire: read it with kv get --revision, and use kv put --ttl";
}
