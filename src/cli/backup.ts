import type { GetOutcome, PaxosClient } from "../client/client.ts";
import { ALL_VALUES } from "../node/state/values.ts";
import { osReason } from "../platform/errors.ts";
import { TIMEOUT, timeoutMs, withClient } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT } from "./shared/command.ts";
import { commandLine } from "./shared/findings.ts";
import { escapeForTerminal } from "./shared/escape.ts";
import { asTyped, quoted } from "./shared/self.ts";

/** The JSON format of a backup file. */
export interface Backup {
  readonly cluster: string;
  /** The node's instance number when the values were read. */
  readonly instance: number;
  /** The unnamed value; `null` if unset. */
  readonly value: string | null;
  /** All other values, by key. */
  readonly values: Readonly<Record<string, string>>;
}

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
    "Writes all values to FILE as JSON, which you can read and edit. It replaces the file only when the backup is complete.",
    "Exit codes: 0 saved, 1 the file cannot be written, 3 no majority of the nodes answered in time.",
  ],
  examples: {
    "paxos backup values.json": "bring them back with: paxos restore values.json",
    "paxos backup --local values.json": "save what is left after losing a majority of the nodes",
  },
}, async ({ FILE: file, local, config, timeout }, terminal) => {
  const waitMs = timeoutMs(timeout);
  return await withClient(terminal, config, async (client, { cluster }) => {
    const found = local ? await newestCopy(client, waitMs) : await readAll(client, { timeoutMs: waitMs });
    if ("reason" in found) {
      const next = found.outcome === "refused"
        ? `Backups need the built-in key-value store. To print a custom state machine's state: ${
          asTyped(commandLine("get", { config }))
        }`
        : local
        ? "Start one of the nodes"
        : `If most nodes are gone for good: ${asTyped(`${commandLine("backup --local", { config })} ${quoted(file)}`)}`;
      terminal.note(escapeForTerminal(`error: nothing was saved: ${found.reason}. ${next}`));
      return EXIT.unknown;
    }
    const { node, ...saved } = found;
    const content: Backup = { cluster, ...saved };
    try {
      Deno.writeTextFileSync(`${file}.new`, `${JSON.stringify(content, null, 2)}\n`, { mode: 0o600 });
      Deno.renameSync(`${file}.new`, file);
    } catch (error) {
      if (error instanceof Deno.errors.NotCapable) throw error;
      terminal.note(escapeForTerminal(`error: cannot write ${file}: ${osReason(error)}`));
      return EXIT.no;
    }
    const count = Object.keys(saved.values).length + Number(saved.value !== null);
    const from = local ? `node ${node}, which may lack the last changes` : "the cluster";
    terminal.print(escapeForTerminal(`saved ${count} values of instance ${saved.instance} from ${from}: ${file}`));
    return EXIT.done;
  });
});

type Found = Omit<Backup, "cluster"> & { readonly node: string };
type Failure = Exclude<GetOutcome, { outcome: "value" }>;

/** Reads all keys and the unnamed value. */
async function readAll(
  client: PaxosClient,
  options: { readonly timeoutMs: number; readonly node?: string; readonly local?: boolean },
): Promise<Found | Failure> {
  const read = (key: string): Promise<GetOutcome> => client.get({ ...options, key });
  const [named, unnamed] = await Promise.all([read(ALL_VALUES), read("")]);
  if (named.outcome !== "value") return named;
  if (unnamed.outcome !== "value") return unnamed;
  const instance = Math.min(named.nodeInstanceNumber, unnamed.nodeInstanceNumber);
  return { instance, value: unnamed.value, values: JSON.parse(named.value ?? "{}"), node: named.node };
}

/** Returns the local copy of the node with the highest instance number. */
async function newestCopy(client: PaxosClient, timeoutMs: number): Promise<Found | Failure> {
  const copies = await Promise.all(client.nodes.map((node) => readAll(client, { timeoutMs, node, local: true })));
  const found = copies.filter((copy) => "values" in copy).sort((a, b) => b.instance - a.instance);
  return found[0] ?? copies.find((copy) => "outcome" in copy && copy.outcome === "refused") ??
    { outcome: "unknown", reason: `no node answers: ${client.nodes.join(", ")}` };
}
