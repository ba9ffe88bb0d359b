import { CHECKSUM, save } from "../backup/save_command.ts";
import { TASK_TIMEOUT } from "../shared/cluster.ts";
import { type Command, command, CONNECTION } from "../shared/command.ts";

export const kvExport: Command = command(
  {
    name: "kv export",
    summary: "print all keys, or those with a prefix, as JSON to import",
    parameters: ["PREFIX?"],
    options: {
      "output FILE": "replace this file atomically, instead of printing",
      ...CHECKSUM,
      ...TASK_TIMEOUT,
      ...CONNECTION,
    },
    help: [
      "Writes what `paxos backup` does: the keys of one instance, without expiring ones. `paxos kv import` and `paxos restore` read it.",
      "Exit codes: 0 done, 1 the output cannot be written or the token lacks the right, 3 no majority of the nodes answered in time.",
    ],
    examples: { "paxos kv export app/ > app.json": "save the keys of one application" },
  },
  ({ PREFIX: prefix = "", output: file = "-", ...given }, terminal) =>
    save({ ...given, file, prefix, local: false }, terminal),
);
