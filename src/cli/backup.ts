import { UsageError } from "../system/platform/errors.ts";
import { save, SAVE_OPTIONS } from "./backup/save_command.ts";
import { type Command, command } from "./shared/command.ts";

export const backup: Command = command({
  name: "backup",
  summary: "save all values, or every change, to a file",
  parameters: ["FILE"],
  options: {
    "prefix PREFIX": "save only the keys that begin with this",
    follow: "keep every change in FILE, an SQLite archive, until this command is stopped",
    "keep TIME":
      "with --follow: drop what was replaced or deleted this long ago, such as 12h or 30d (default: drop nothing)",
    ...SAVE_OPTIONS,
  },
  spellings: { output: "FILE", out: "FILE" },
  help: [
    "Writes all values, except expiring keys, as JSON to FILE (`-` for standard output). The backup is a " +
    "consistent snapshot, even while clients are writing. It replaces the file only when the backup is complete " +
    "and on the disk. If FILE is a backup of another cluster, it is kept as FILE.RANDOM.kept, with a warning.",
    "A new file has mode 0600. A replaced file keeps its owner. Its group keeps its access too, unless the file " +
    "was readable by everybody. If the values exceed 4 MB, this command, `restore` and `recover` need disk space for " +
    "all values in $TMPDIR.",
    "With --follow, it waits through outages, and continues where FILE ends. `restore --at` then goes back to any " +
    "moment, and sqlite3 can query FILE meanwhile, with a view for each collection. A stop signal ends " +
    "it once FILE has every write that was acknowledged by then; a second signal, or 8 seconds, end it without that.",
    "Exit codes: 0 saved or stopped, 1 the file cannot be written, 3 no majority of the nodes answered in time, " +
    "a restore has closed the keys, or --follow ended before it had caught up.",
  ],
  examples: {
    "paxos backup values.json": "bring them back with: paxos restore values.json",
    "paxos backup --local values.json": "save what is left after losing a majority of the nodes",
    "paxos backup --follow archive.db --keep 30d": "be able to restore any moment of the last 30 days",
  },
}, async ({ FILE: file, ...given }, terminal) => {
  const options = { ...given, file, prefix: given.prefix ?? "" };
  if (given.follow) return await (await import("./backup/follow_command.ts")).follow(options, terminal);
  if (given.keep !== undefined) throw new UsageError("--keep needs --follow");
  return await save(options, terminal);
});
