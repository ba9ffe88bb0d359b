// What `backup` and `kv export` do.
import { isArchive } from "../../backup/archive/database.ts";
import { decodeChunks, fileInput } from "../../backup/input.ts";
import { JsonScanner } from "../../system/config/json_scanner.ts";
import type { PaxosClient } from "../../client/client.ts";
import { explained } from "../../system/config/text_file.ts";
import { absentAsNull } from "../../system/storage/atomic_file.ts";
import { ConfigurationError, osReason, ReportedError, UsageError } from "../../system/platform/errors.ts";
import { asciiJson, checksumOf, writeBackup } from "../../backup/writer.ts";
import type { Item, Origin } from "../../backup/item.ts";
import { firstMachineItem, headerProblem } from "../../backup/machine_header.ts";
import { keepFile, writeFile } from "./output.ts";
import { type Failure, ReadError, readPage } from "../../backup/store_contents.ts";
import { copyStore, InconsistentCopy, type StoreCopy } from "../../backup/store_copy.ts";
import { TaskProgress } from "../shared/progress.ts";
import { TASK_TIMEOUT, withClient } from "../shared/cluster.ts";
import { CONNECTION, EXIT, NODE, nodeOf, QUIET } from "../shared/command.ts";
import { counted } from "../../system/platform/counted.ts";
import { commandLine } from "../../client/diagnosis/findings.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { quoted, withProgramName } from "../shared/self.ts";
import type { Terminal } from "../shared/terminal.ts";
import { type Given, timeoutMs } from "../shared/arguments.ts";

/** The file names that mean standard output. Deno would open /dev/stdout only with `--allow-all`. */
export const STANDARD_OUTPUT: readonly string[] = ["-", "/dev/stdout"];

/**
 * How many fields are read to find the header. That allows for some notes, without reading all of a large flat object.
 */
const HEADER_FIELDS = 20;

export const SAVE_OPTIONS = {
  local: "save the newest local copy of any node, which works without a quorum",
  checksum: "add a checksum, which is the default",
  json: "after writing a file, print the summary as one JSON object",
  ...NODE,
  ...QUIET,
  ...TASK_TIMEOUT,
  ...CONNECTION,
} as const;

class ClosedOutput extends Error {}

export interface SaveOptions extends Given<{ options: typeof SAVE_OPTIONS }> {
  readonly file: string;
  readonly prefix: string;
}

/** Copies the store into a file, and returns the exit code. */
export async function save(given: SaveOptions, terminal: Terminal): Promise<number> {
  const { file, prefix, local, config, timeout } = given;
  const waitMs = timeoutMs(timeout);
  if (given.quiet && STANDARD_OUTPUT.includes(file)) {
    throw new UsageError("--quiet would discard the values: name a file with --output, or leave --quiet out");
  }
  if (!STANDARD_OUTPUT.includes(file)) checkReplaceable(file);
  using progress = new TaskProgress();
  const note = progress.around((text) => terminal.note(escapeForTerminal(text)));
  const adviceFor = (failure: Failure): string =>
    failure.outcome === "refused" && failure.denied
      ? "Use `paxos kv export PREFIX` with a prefix that the token may read"
      : failure.outcome === "refused" && failure.code === "tcp_blocked"
      ? "Or run this command on the host of a node"
      : failure.outcome === "refused" && failure.code === "unavailable"
      ? "Then try again"
      : local
      ? "Start one of the nodes"
      : `If most nodes are gone for good: ${
        withProgramName(`${commandLine("backup --local", { config })} ${quoted(file)}`)
      }`;

  const write = async (copy: StoreCopy, cluster: string): Promise<number> => {
    const header = { cluster, ...copy.origin };
    const origin = { ...header, backup_checksum: checksumOf(header, items("computing the checksum")) };
    function* items(task = "writing"): Generator<Item, void> {
      let count = 0;
      for (const item of copy.items()) {
        progress.report(task, count++, copy.size);
        yield item;
      }
    }
    if (STANDARD_OUTPUT.includes(file)) {
      terminal.protectOutput?.();
      await writeBackup(origin, items, (lines) => {
        if (terminal.isInteractive) progress.clear();
        if (!terminal.print(terminal.isInteractive ? lines : asciiJson(lines))) throw new ClosedOutput();
      });
      return EXIT.done;
    }
    const keep = (old: string) => {
      if (isSuperseded(old, origin)) return;
      const advice = "If this cluster has lost its values, restore that file; otherwise you can delete it";
      note(
        `warning: ${file} is not known to be an earlier copy of these keys, so it is kept as ${
          keepFile(old)
        }. ${advice}`,
      );
    };
    const count = await writeFile(file, (add) => writeBackup(origin, items, (text) => add(`${text}\n`)), Deno, keep);
    const from = local ? `node ${copy.node}, which may lack the last changes` : "the cluster";
    progress.clear();
    const fields = { file, keys: count, instance_number: origin.instance, node: copy.node };
    const summary = `saved ${counted(count, "value")} of instance ${origin.instance} from ${from}: ${file}`;
    terminal.print(given.json ? JSON.stringify(fields) : escapeForTerminal(summary));
    return EXIT.done;
  };

  return await withClient(terminal, given, async (client, { configuration: { cluster } }) => {
    let found: StoreCopy;
    try {
      const node = given.node ?? (local ? await newestNode(client, waitMs) : undefined);
      const options = { timeoutMs: waitMs, prefix, ...(local && { local }), ...nodeOf({ node }) };
      const retrying = (reason: string) => note(`starting again: ${reason}`);
      found = await copyStore(client, options, { onProgress: progress.report, retrying });
    } catch (error) {
      if (!(error instanceof ReadError || error instanceof InconsistentCopy)) throw error;
      const advice = error instanceof ReadError ? adviceFor(error.failure) : "Try again with fewer writes";
      note(`error: nothing was saved: ${error.message}. ${advice}`);
      return error instanceof ReadError && "denied" in error.failure ? EXIT.no : EXIT.unknown;
    }
    using copy = found;
    const problem = copy.origin.backup_machine && headerProblem(copy.origin, firstMachineItem(copy));
    if (problem) throw new ReportedError(`Nothing was saved: ${problem}. Wait for the restore, or repeat it.`);
    if (prefix !== "" && copy.size === 0) {
      // A prefix that looks like a file name may be meant as one, because `backup` takes a file where `kv export` takes
      // a prefix.
      const advice = STANDARD_OUTPUT.includes(file) && /\.\w+$/.test(prefix)
        ? "; to write a file, use --output FILE"
        : "";
      note(`warning: no key begins with ${prefix}${advice}`);
    }
    try {
      return await write(copy, cluster);
    } catch (error) {
      if (error instanceof Deno.errors.NotCapable || error instanceof ReportedError) throw error;
      if (!(error instanceof ClosedOutput)) note(`error: cannot write ${file}: ${osReason(error)}`);
      return EXIT.no;
    }
  }, { taskTimeoutMs: waitMs });
}

/** Refuses an archive, and a file that may not be read, which could be one. */
function checkReplaceable(file: string): void {
  const advice = "It may hold other data, so it is not replaced: name another file, or move this one away";
  explained(file, advice, () => absentAsNull(() => Deno.statSync(file).isFile && Deno.openSync(file).close()));
  if (!isArchive(file)) return;
  throw new ConfigurationError(
    `${file} is an archive, and is not replaced. Name another file, or continue it with backup --follow.`,
  );
}

/** Returns the node whose local copy has the highest instance number. Throws a `ReadError`. */
async function newestNode(client: PaxosClient, timeoutMs: number): Promise<string> {
  const results = await Promise.allSettled(
    client.nodes.map((node) => readPage(client, { timeoutMs, node, local: true })),
  );
  const pages = results.flatMap((result) => result.status === "fulfilled" ? [result.value] : []);
  if (pages.length > 0) return pages.sort((a, b) => b.instance - a.instance)[0]!.node;
  const errors = results.map((result) => (result as PromiseRejectedResult).reason);
  throw errors.find((error) => !(error instanceof ReadError) || error.failure.outcome === "refused") ??
    new ReadError({ outcome: "unknown", reason: `no node answers: ${client.nodes.join(", ")}` });
}

/**
 * Returns whether a regular file is empty, or a copy of keys of the same cluster that `origin` covers. Reads its
 * header. Protects the last backup of a lost cluster from the scheduled backup of the empty one that has taken its
 * place.
 */
export function isSuperseded(path: string, origin: Origin): boolean {
  if (Deno.statSync(path).size === 0) return true;
  const header = new Map<string, unknown>();
  try {
    using text = decodeChunks(fileInput(path, "the backup", ""));
    const scanner = new JsonScanner(text, path);
    for (const [name] of scanner.members().take(HEADER_FIELDS)) {
      // A header after the values is missed: keeping the file once is cheaper than reading through it.
      if (scanner.peek() === "{") break;
      header.set(name, scanner.value());
    }
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
  }
  const { cluster_id: id, instance, prefix = "" } = Object.fromEntries(header);
  if (!String(prefix).startsWith(origin.prefix ?? "")) return false;
  // Some backups have no cluster ID, but the instance number of a cluster never falls.
  return id === undefined ? typeof instance === "number" && instance <= origin.instance! : id === origin.cluster_id;
}
