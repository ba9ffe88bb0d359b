import type { PaxosClient } from "../client/client.ts";
import { osReason } from "../platform/errors.ts";
import { type Backup, backupOf } from "./backup_file.ts";
import { TIMEOUT, timeoutMs, withClient } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT } from "./shared/command.ts";
import { counted } from "./shared/counted.ts";
import { commandLine } from "./shared/findings.ts";
import { escapeForTerminal } from "./shared/escape.ts";
import { asTyped, quoted } from "./shared/self.ts";
import { type Contents, type Failure, readContents } from "./store_contents.ts";

export const backup: Command = command({
  name: "backup",
  summary: "save all values to a file",
  parameters: ["FILE"],
  options: {
    local: "save the newest local copy of any node; works without a quorum",
    ...TIMEOUT,
    ...CONFIG,
  },
  help: [
    "Writes all values, except expiring keys, as JSON to FILE (`-` for standard output). It replaces the file only when the backup is complete.",
    "Exit codes: 0 saved, 1 the file cannot be written, 3 no majority of the nodes answered in time.",
  ],
  examples: {
    "paxos backup values.json": "bring them back with: paxos restore values.json",
    "paxos backup --local values.json": "save what is left after losing a majority of the nodes",
  },
}, async ({ FILE: file, local, config, timeout }, terminal) => {
  const waitMs = timeoutMs(timeout);
  return await withClient(terminal, config, async (client, { cluster }) => {
    const fail = (found: Failure): number => {
      const next = found.outcome === "refused" && found.cause === "refused"
        ? `Backups need the built-in key-value store. To print a custom state machine's state: ${
          asTyped(commandLine("get", { config }))
        }`
        : local
        ? "Start one of the nodes"
        : `If most nodes are gone for good: ${asTyped(`${commandLine("backup --local", { config })} ${quoted(file)}`)}`;
      terminal.note(escapeForTerminal(`error: nothing was saved: ${found.reason}. ${next}`));
      return EXIT.unknown;
    };
    const found = local ? await newestCopy(client, waitMs) : await readContents(client, { timeoutMs: waitMs });
    if ("reason" in found) return fail(found);
    const items = await lasting(found, client, local, waitMs);
    if ("reason" in items) return fail(items);
    const { node, instance } = found;
    const { clusterId } = client;
    const content: Backup = { cluster, ...(clusterId && { cluster_id: clusterId }), instance, ...backupOf(items) };
    const json = JSON.stringify(content, null, 2);
    if (file === "-") return terminal.print(json) ? EXIT.done : EXIT.no;
    try {
      Deno.writeTextFileSync(`${file}.new`, `${json}\n`, { mode: 0o600 });
      Deno.renameSync(`${file}.new`, file);
    } catch (error) {
      if (error instanceof Deno.errors.NotCapable) throw error;
      terminal.note(escapeForTerminal(`error: cannot write ${file}: ${osReason(error)}`));
      return EXIT.no;
    }
    const from = local ? `node ${node}, which may lack the last changes` : "the cluster";
    terminal.print(
      escapeForTerminal(`saved ${counted(items.length, "value")} of instance ${instance} from ${from}: ${file}`),
    );
    return EXIT.done;
  });
});

/** Leaves out the keys that would end with their lease. Without a quorum, that is assumed of every leased key. */
async function lasting(
  { items }: Contents,
  client: PaxosClient,
  local: boolean,
  timeoutMs: number,
): Promise<Contents["items"] | Failure> {
  const found = local || items.every(({ lease }) => !lease) ? null : await client.kv.leases({ timeoutMs });
  if (found !== null && found.outcome !== "value") return found;
  const releasing = new Set(found?.leases.filter(({ behavior }) => behavior === "release").map(({ id }) => id));
  return items.filter(({ lease }) => lease === undefined || releasing.has(lease));
}

/** Returns the local copy of the node with the highest instance number. */
async function newestCopy(client: PaxosClient, timeoutMs: number): Promise<Contents | Failure> {
  const copies = await Promise.all(client.nodes.map((node) => readContents(client, { timeoutMs, node, local: true })));
  const found = copies.filter((copy) => "items" in copy).sort((a, b) => b.instance - a.instance);
  return found[0] ?? copies.find((copy) => "outcome" in copy && copy.outcome === "refused") ??
    { outcome: "unknown", reason: `no node answers: ${client.nodes.join(", ")}` };
}
