import { ConfigurationError, UsageError } from "../system/platform/errors.ts";
import { AT, inputOf } from "./backup/open_input.ts";
import { COLLECTION_OPTIONS, mergeOptionsOf, restoreCollection } from "./backup/collection_command.ts";
import { Deletion } from "./backup/deletion.ts";
import { parseStrip, selectItems } from "./backup/selection.ts";
import { LOAD_EXIT_CODES, LOAD_OPTIONS, LoadCommand } from "./backup/load_command.ts";
import { readIfArchive } from "../backup/archive/reader.ts";
import { exportFormat, readAs } from "../backup/import/formats.ts";
import type { Backup } from "../backup/item.ts";
import { refuseSeveral } from "./shared/arguments.ts";
import { type Command, command } from "./shared/command.ts";

export const restore: Command = command({
  name: "restore",
  summary: "load values from a backup",
  parameters: ["FILE"],
  options: {
    "prefix PREFIX": "restore only the keys that begin with this; app also matches app2/",
    "strip-prefix OLD": "restore only the keys that begin with OLD, and remove OLD from them",
    delete: "also delete the keys that the backup lacks",
    ...AT,
    ...COLLECTION_OPTIONS,
    ...LOAD_OPTIONS,
  },
  help: [
    "Sets the values in FILE (`-` for standard input): a backup, an archive, an export of paxos, Consul or etcd, or a flat JSON object. " +
    "It checks them all first. It writes up to 2 MB in one transaction, and larger inputs in batches, during which the nodes refuse their keys. It does not " +
    "touch keys that already have the right value, or the keys of elections and locks. You can repeat it after an " +
    "interruption.",
    "A state machine's keys, under _machine/, are restored as a whole, and the machine refuses commands until that is finished. " +
    "If its items differ from those in the backup, replacing them needs both --overwrite and --delete. " +
    "A state machine also takes the backup of an older version, and then migrates it.",
    "--collection undoes a bad release instead. It puts items or their --fields back one by one, beside the " +
    "application's writes, and runs none of its commands. A dry run shows the differences.",
    LOAD_EXIT_CODES,
  ],
  examples: {
    "paxos restore values.json": "into a new cluster",
    "paxos restore values.json --prefix app/ --overwrite --delete": "roll app/ back",
    "paxos restore archive.db --at '10m ago' --overwrite --delete --dry-run": "see what going back would change",
    "paxos restore archive.db --at '2h ago' --collection orgs --fields tax":
      "put one field back, and keep other writes",
  },
}, async (given, terminal) => {
  using load = new LoadCommand(given, terminal);
  const merge = mergeOptionsOf(given);
  for (const name of ["prefix", "strip-prefix", "hold-actions"] as const) {
    refuseSeveral({ "--collection": given.collection, [`--${name}`]: given[name] });
  }
  const strip = parseStrip(given["strip-prefix"]);
  const { prefix = strip } = given;
  if (!prefix.startsWith(strip)) {
    throw new UsageError(
      `--prefix selects keys of the file, so it must begin with ${strip}: to rename them to ${prefix}, use paxos kv import`,
    );
  }
  const advice = "Name a file that `paxos backup` wrote, or use `paxos kv import`";
  const archived = readIfArchive(given.FILE, given.at, load);
  using backup: Backup = archived ??
    readAs(await inputOf(terminal, given.FILE, "the backup", advice), exportFormat, load);
  if (merge !== null) {
    if (archived !== null && given.at === undefined) {
      throw new UsageError("--collection needs --at with an archive, whose latest point has the mistake too");
    }
    using until = given.until === undefined ? null : readIfArchive(given.FILE, given.until, load, "--until");
    if (until !== null && until.point.position < archived!.point.position) {
      throw new UsageError("--until is before the point that is restored: name the start of the mistake with --at");
    }
    return await restoreCollection([backup, until], merge, given, load, terminal);
  }
  const selection = { only: prefix, strip, add: "" };
  const source = selectItems(backup, selection, load);
  const { count } = source;
  const deletion = given.delete ? new Deletion(backup, selection, source, load.deletionOptions("restore")) : null;
  if (deletion?.prefix === "" && (strip !== "" || backup.origin.instance === undefined)) {
    throw new UsageError(
      strip === ""
        ? `${backup.source} is no backup of a whole store, so --delete needs --prefix`
        : `--delete would reach the whole store once ${strip} is stripped: name a folder within it with --prefix`,
    );
  }
  if (count === 0 && prefix !== "") {
    const problem = `No key in ${backup.source} begins with ${prefix}`;
    if (prefix === strip) throw new ConfigurationError(`${problem}. Check --strip-prefix.`);
    // Only a real backup proves that the prefix had no keys, so only then may --delete empty it.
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
    isIntact: backup.isIntact,
    deletion,
    success: (count) =>
      `the cluster has ${count === 1 ? "the value" : `all ${count} values`} of ${backup.source}` +
      (prefix && ` under ${prefix}`) + (strip && `, without ${strip} in the keys`),
  });
});
