import { save, SAVE_OPTIONS } from "./backup/save_command.ts";
import { type Command, command } from "./shared/command.ts";

export const backup: Command = command({
  name: "backup",
  summary: "save all values to a file",
  parameters: ["FILE"],
  options: {
    "prefix PREFIX": "save only the keys that begin with this",
    ...SAVE_OPTIONS,
  },
  spellings: { output: "FILE", out: "FILE" },
  help: [
    "Writes all values, except expiring keys, as JSON to FILE (`-` for standard output). The backup is a " +
    "consistent snapshot, even while clients are writing. It replaces the file only when the backup is complete " +
    "and on the disk. If FILE is a backup of another cluster, it is kept as FILE.RANDOM.kept, with a warning.",
    "A new file has mode 0600. A replaced file keeps its owner. Its group keeps its access too, unless the file " +
    "was readable by everybody. If the values exceed 4 MB, this command, `restore` and `recover` need room for " +
    "all values in $TMPDIR.",
    "Exit codes: 0 saved, 1 the file cannot be written, 3 no majority of the nodes answered in time.",
  ],
  examples: {
    "paxos backup values.json": "bring them back with: paxos restore values.json",
    "paxos backup --local values.json": "save what is left after losing a majority of the nodes",
  },
}, ({ FILE: file, ...given }, terminal) => save({ ...given, file, prefix: given.prefix ?? "" }, terminal));
