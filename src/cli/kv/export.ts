import { save, SAVE_OPTIONS } from "../backup/save_command.ts";
import { type Command, command } from "../shared/command.ts";

export const kvExport: Command = command(
  {
    name: "kv export",
    summary: "print all keys, or those with a prefix, as JSON to import",
    parameters: ["PREFIX?"],
    options: { "output FILE": "replace this file atomically, instead of printing", ...SAVE_OPTIONS },
    spellings: { file: "--output" },
    help: [
      "Writes a consistent snapshot in the format of `paxos backup`. Keys that expire are left out. `paxos kv " +
      "import` and `paxos restore` read it. If FILE was saved from another cluster, it is kept as FILE.RANDOM.kept.",
      "Exit codes: 0 done, 1 the output cannot be written or the token may not read the keys, 3 no majority of the " +
      "nodes answered in time.",
    ],
    examples: { "paxos kv export app/ > app.json": "save the keys of one application" },
  },
  ({ PREFIX: prefix = "", output: file = "-", ...given }, terminal) => save({ ...given, file, prefix }, terminal),
);
