import { absentToJson, entryToJson } from "../../server/http/store_json.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { refuseSeveral } from "../shared/arguments.ts";
import { callOf, reportFailedRead, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT, NODE } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { hintPrefix } from "../shared/hints.ts";
import { checkKey, checkRevision, COMMON, LOCAL } from "./shared.ts";

export const get: Command = command({
  name: "kv get",
  summary: "print the value of a key",
  parameters: ["KEY"],
  options: {
    raw: "print the exact value without adding a newline, even on a terminal; a binary value never gets a newline",
    "revision N": "print the value that this revision wrote, from `paxos kv history`",
    prefix: "run `paxos kv list` instead, for all keys that begin with KEY",
    ...LOCAL,
    ...NODE,
    ...COMMON,
  },
  forwards: { prefix: () => import("./list.ts").then(({ list }) => list) },
  examples: { "paxos kv get flags/dark --json": "print the value with its revision, lease and flags" },
}, (given, terminal) => {
  const key = checkKey(given.KEY);
  const revision = given.revision === undefined ? null : checkRevision("--revision", given.revision);
  refuseSeveral({ "--revision": revision, "--local": given.local });
  refuseSeveral({ "--revision": revision, "--node": given.node });
  const options = { ...callOf(given), local: given.local };
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    // A plain `kv get` starts faster without the modules for the history.
    const read = revision === null
      ? client.kv.get(key, options)
      : import("./history.ts").then(({ readVersion }) => readVersion(client, key, revision, options.timeoutMs));
    const found = await explainIfSlow<Awaited<typeof read>>(read);
    if (found.outcome !== "value") return reportFailedRead(found, terminal);
    const { entry } = found;
    if (entry === null) {
      terminal.note(escapeForTerminal(`there is no key ${key}`));
      hintPrefix("list", key, terminal);
      // Importing `MACHINE_PREFIX` would slow down the start of every read.
      if (key.startsWith("_machine/")) {
        const hint = await (await import("./machine_keys.ts")).likelyKeyHint(client, key, options);
        if (hint !== null) terminal.note(escapeForTerminal(hint));
      }
      if (given.json) terminal.print(JSON.stringify(absentToJson(key, 0)));
      return EXIT.no;
    }
    if (entry.text === null && terminal.isInteractive && !given.json && !given.raw) {
      throw new UsageError("the value is binary: redirect it to a file, or add --json or --raw");
    }
    const isPrinted = given.json
      ? terminal.print(JSON.stringify(entryToJson(entry)))
      : terminal.print(entry.text ?? entry.bytes, given.raw ? "" : "\n", given.raw);
    return isPrinted ? EXIT.done : EXIT.unknown;
  });
});
