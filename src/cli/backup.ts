import { CHECKSUM, save } from "./backup/save_command.ts";
import { TASK_TIMEOUT } from "./shared/cluster.ts";
import { type Command, command, CONNECTION } from "./shared/command.ts";

export const backup: Command = command({
  name: "backup",
  summary: "save all values to a file",
  parameters: ["FILE"],
  options: {
    local: "save the newest local copy of any node; works without a quorum",
    ...CHECKSUM,
    ...TASK_TIMEOUT,
    ...CONNECTION,
  },
  help: [
    "Writes all values, except expiring keys, as JSON to FILE (`-` for standard output). They are those of one " +
    "instance, even while writes go on. It replaces the file only when the backup is complete and on the disk.",
    "A new file has mode 0600. A replaced one keeps its owner and its group's access, unless everybody could read it. " +
    "Above 4 MB, this command, `restore` and `recover` need room for all values in $TMPDIR.",
    "Exit codes: 0 saved, 1 the file cannot be written, 3 no majority of the nodes answered in time.",
  ],
  examples: {
    "paxos backup values.json": "bring them back with: paxos restore values.json",
    "paxos backup --local values.json": "save what is left after losing a majority of the nodes",
  },
}, ({ FILE: file, ...given }, terminal) => save({ ...given, file, prefix: "" }, terminal));
