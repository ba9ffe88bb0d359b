import { ConfigurationError, UsageError } from "../platform/errors.ts";
import { inputOf } from "./backup/open_input.ts";
import type { Backup, Items } from "../backup/item.ts";
import { LOAD_EXIT_CODES, LOAD_OPTIONS, LoadCommand } from "./backup/load_command.ts";
import { exportFormat, readAs } from "../backup/import/formats.ts";
import { type Command, command } from "./shared/command.ts";

export const restore: Command = command({
  name: "restore",
  summary: "load values from a backup",
  parameters: ["FILE"],
  options: {
    "prefix PREFIX": "restore only the keys that begin with this",
    delete: "also delete the keys that the backup lacks",
    ...LOAD_OPTIONS,
  },
  help: [
    "Sets the values in FILE (`-` for standard input): a backup, an export of paxos, Consul or etcd, or a flat JSON object. " +
    "It checks them all first. Up to 2 MB are one transaction, and more are written in batches. It leaves equal values, " +
    "elections and locks alone. You can repeat it after an interruption.",
    LOAD_EXIT_CODES,
  ],
  examples: {
    "paxos restore values.json": "into a new cluster",
    "paxos restore values.json --prefix app/ --overwrite --delete": "roll app/ back",
  },
}, async (given, terminal) => {
  using load = new LoadCommand(given, terminal);
  const advice = "Name a file that `paxos backup` wrote, or use `paxos kv import`";
  using backup = readAs(await inputOf(terminal, given.FILE, "the backup", advice), exportFormat, load);
  const { prefix = "" } = given;
  const source = prefix === "" ? backup : within(backup, prefix);
  const { count } = source;
  const deletion = given.delete && { deletePrefix: deletePrefixOf(backup, prefix) };
  if (count === 0 && prefix !== "") {
    const problem = `No key in ${backup.source} begins with ${prefix}`;
    // Only a backup shows that there were none.
    if (!given.delete || backup.origin.instance === undefined) {
      throw new ConfigurationError(`${problem}. Check --prefix; to put it before the keys, use paxos kv import.`);
    }
    load.warn(`warning: no key in ${backup.source} begins with ${prefix}`);
  }
  return await load.run({
    subject: "the backup",
    verb: "restored",
    source,
    origin: backup.origin,
    ...deletion,
    success: `the cluster has ${count === 1 ? "the value" : `all ${count} values`} of ${backup.source}` +
      (prefix && ` under ${prefix}`),
  });
});

function within(backup: Backup, prefix: string): Items {
  const items = () => Iterator.from(backup.items()).filter(({ key }) => key.startsWith(prefix));
  return { count: items().reduce((count) => count + 1, 0), items };
}

/** A key may be deleted only if the file would have had it. */
function deletePrefixOf({ source, origin: { instance, prefix: saved = "" } }: Backup, prefix: string): string {
  if (instance === undefined && prefix + saved === "") {
    throw new UsageError(`${source} is no backup of a whole store, so --delete needs --prefix`);
  }
  if (prefix.startsWith(saved)) return prefix;
  if (saved.startsWith(prefix)) return saved;
  throw new UsageError(`${source} has only the keys that begin with ${saved}, so --delete cannot apply to ${prefix}`);
}
