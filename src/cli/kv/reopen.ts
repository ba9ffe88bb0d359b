import { changeRange } from "../../backup/closed_range.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";
import { describePrefix } from "../../store/refusals.ts";
import { WRITE_TIMEOUT, writeTimeout } from "../shared/cluster.ts";
import { type Command, command, QUIET } from "../shared/command.ts";
import { quoted } from "../shared/self.ts";
import { COMMON } from "./shared.ts";
import { write } from "./writes.ts";

export const reopen: Command = command({
  name: "kv reopen",
  summary: "give up an interrupted restore, and serve its keys as they are",
  parameters: ["PREFIX"],
  options: { ...QUIET, ...COMMON, ...WRITE_TIMEOUT },
  help: [
    "Use it only if you cannot repeat the restore or import: some keys then have their restored values, and others " +
    "their earlier ones. PREFIX is the one that the nodes name in their refusals, or a shorter one. It stops a restore " +
    "that is still running, and does not open a state machine. Exit codes are those of `paxos propose`.",
  ],
  examples: {
    "paxos kv reopen app/": "after the file of the restore was lost",
    "paxos kv reopen ''": "if all keys are closed",
  },
}, (given, terminal) => {
  const { PREFIX: prefix } = given;
  const call = writeTimeout(given.timeout);
  return write(given, terminal, async (client, { timeoutMs }) => {
    const found = await client.kv.list(prefix, {
      timeoutMs,
      ...EVEN_IF_CLOSED,
      keysOnly: true,
      limit: 1,
      atomic: true,
    });
    const refuse = (reason: string) => ({ outcome: "not_chosen", reason, node: null } as const);
    if (found.outcome !== "value") return refuse(found.reason);
    if (found.closed === undefined) return refuse("no restore has closed keys with this prefix");
    const wider = found.closed.find(([closed]) => !closed.startsWith(prefix));
    if (wider !== undefined) {
      return refuse(
        `${describePrefix(wider[0])} are closed, and open only together: give ${quoted(wider[0])} as PREFIX`,
      );
    }
    return await changeRange(client, { prefix, from: found.closed.map(([, id]) => id) }, call);
  });
});
