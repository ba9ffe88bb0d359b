import { isDatabase, notAnArchive } from "../backup/archive/database.ts";
import { exportFormat, readAs } from "../backup/import/formats.ts";
import { type Backup, quotaFor } from "../backup/item.ts";
import { firstMachineItem, headerProblem, machineOf } from "../backup/machine_header.ts";
import { sizeOf } from "../backup/plan.ts";
import { describeMismatch } from "../backup/reader.ts";
import { ConfigurationError } from "../system/platform/errors.ts";
import { DEFAULT_QUOTA_BYTES, itemTooLarge, MAX_KEYS, MAX_QUOTA_BYTES } from "../store/limits.ts";
import { REFUSALS } from "../store/refusals.ts";
import { AT, inputOf } from "./backup/open_input.ts";
import { TaskProgress } from "./shared/progress.ts";
import { verifyArchive } from "./backup/verify_archive.ts";
import { type Command, command, EXIT, JSON_OUTPUT, QUIET } from "./shared/command.ts";
import { counted } from "../system/platform/counted.ts";
import { escapeForTerminal } from "../system/platform/escape.ts";

export const verify: Command = command({
  name: "verify",
  summary: "check a backup or an archive, without a cluster",
  parameters: ["FILE"],
  options: { ...AT, ...JSON_OUTPUT, ...QUIET },
  help: [
    "Reads FILE (`-` for standard input) as `paxos restore` does, compares its checksum if it has one, and says what it holds. It needs " +
    "no configuration. If the values exceed 4 MB, it needs disk space for all values in $TMPDIR.",
    "For an archive, it checks every version, and lists the periods that it has and the gaps between them.",
    "Exit codes: 0 valid, 1 edited or damaged (or $TMPDIR is unusable), 2 unreadable, invalid or not a backup.",
  ],
  examples: { "paxos verify values.json": "before you delete an older backup" },
}, async ({ FILE: file, at, json }, terminal) => {
  using progress = new TaskProgress();
  let hasWarned = false;
  const warn = progress.around((text) => {
    hasWarned = true;
    terminal.note(escapeForTerminal(text));
  });
  const print = progress.around((text) => terminal.print(escapeForTerminal(text)));
  if (isDatabase(file)) return verifyArchive({ file, at, json }, print, { warn, onProgress: progress.report });
  if (at !== undefined) throw notAnArchive(file, "--at");
  const advice = "Name a file that `paxos backup` wrote";
  const input = await inputOf(terminal, file, "the backup", advice);
  using backup = readAs(input, exportFormat, { warn, onProgress: progress.report, acceptsMismatch: true });
  const { peer, origin: { cluster, instance, prefix } } = backup;
  const isIncomplete = peer ? backup.count === 0 : cluster === undefined || instance === undefined;
  if (isIncomplete && backup.isIntact !== false) {
    const lacking = peer ? "keys" : '"cluster", "instance" or "values"';
    throw new ConfigurationError(`${backup.source} is no backup, because it lacks ${lacking}. ${advice}.`);
  }
  const bytes = checkedStoreBytes(backup);
  if (backup.isIntact === false) warn(describeMismatch(backup.source));
  // `backup` never writes a file that makes the reader warn, so a warning means that the file has changed.
  const isDamaged = !peer && hasWarned;
  const [code, verdict] = backup.isIntact
    ? [EXIT.done, "is intact: its checksum matches"]
    : !isDamaged
    ? [EXIT.done, "is valid, but has no checksum, so a changed value or a missing key goes unnoticed"]
    : [EXIT.no, `has changed since it was saved, and ${backup.isIntact === false ? "is refused" : "has no checksum"}`];
  if (json) {
    const origin = { cluster: cluster ?? null, instance_number: instance ?? null, prefix: prefix ?? null };
    const verdicts = { valid: code === EXIT.done, checksum_matches: !!backup.isIntact };
    print(JSON.stringify({ ...verdicts, keys: backup.count, bytes, ...origin }));
    return code;
  }
  print(`${backup.source} ${verdict}`);
  if (isIncomplete) return code;
  print(`holds: ${counted(backup.count, "value")}, ${bytes} bytes in a store`);
  const part = prefix ? `the prefix ${prefix}` : "the whole store";
  print(`from: ${peer ?? `${part} of cluster ${cluster} at instance ${instance}`}`);
  const machine = backup.origin.backup_machine && machineOf(firstMachineItem(backup));
  if (machine) print(`state machine: version ${machine.version} of ${machine.name}`);
  if (bytes > DEFAULT_QUOTA_BYTES) print(`needs: more than the default quota, such as ${quotaFor(bytes) / 1e6} MB`);
  print("checked: the syntax to the end of the file, every key and value, and the limits of any store");
  print(
    "not checked: whether it is recent, and a cluster's quota and existing keys (see restore --dry-run)",
  );
  return code;
});

/** Returns the size in a store. Throws a `ConfigurationError` if no store can take the items. */
function checkedStoreBytes(backup: Backup): number {
  let bytes = 0;
  let problem = backup.count > MAX_KEYS ? REFUSALS.tooManyKeys(backup.count, MAX_KEYS).text : null;
  for (const item of backup.items()) {
    bytes += sizeOf(item);
    problem ??= itemTooLarge(item);
  }
  if (bytes > MAX_QUOTA_BYTES) problem ??= REFUSALS.valuesFull(bytes, MAX_QUOTA_BYTES).text;
  problem ??= headerProblem(backup.origin, firstMachineItem(backup));
  if (problem !== null) throw new ConfigurationError(`No cluster can restore all of ${backup.source}: ${problem}.`);
  return bytes;
}
