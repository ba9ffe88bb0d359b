// What `restore --collection` does.
import { aligned } from "../../backup/aligned.ts";
import { readArchive } from "../../backup/archive/database.ts";
import { describePoint, PointFinder } from "../../backup/archive/points.ts";
import type { ArchivedBackup } from "../../backup/archive/reader.ts";
import {
  changesAfter,
  decide,
  describeDifference,
  type MergeOptions,
  sourcesOfFields,
  type Texts,
} from "../../backup/collection_changes.ts";
import { Reverter } from "../../backup/collection_restore.ts";
import type { Backup, Item, Origin } from "../../backup/item.ts";
import { firstMachineItem, machineOf } from "../../backup/machine_header.ts";
import type { Change } from "../../backup/plan.ts";
import { orThrow, ReadError } from "../../backup/store_contents.ts";
import { copyStore, InconsistentCopy } from "../../backup/store_copy.ts";
import type { CallOptions, PaxosClient } from "../../client/client.ts";
import { attempt } from "../../common/error_text.ts";
import { fromJson } from "../../common/json.ts";
import { parseLayout } from "../../machine/deploys/layout.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { prefixOfCollection } from "../../machine/run/key_counts.ts";
import { membersOf, type Reversion } from "../../machine/run/revert.ts";
import { revisionAt } from "../../store/steps.ts";
import { counted } from "../../system/platform/counted.ts";
import { ConfigurationError, UsageError } from "../../system/platform/errors.ts";
import { sleep } from "../../system/platform/steady_timers.ts";
import { type Given, refuseSeveral, timeoutMs } from "../shared/arguments.ts";
import { withClient } from "../shared/cluster.ts";
import type { Terminal } from "../shared/terminal.ts";
import type { LOAD_OPTIONS, LoadCommand } from "./load_command.ts";

export const COLLECTION_OPTIONS = {
  "collection NAME": "restore only this collection of the state machine, which goes on serving",
  "fields NAMES": "with --collection: put back only these fields, separated by commas",
  "until POINT": "with --collection and an archive: keep what was changed after this point",
  "wrong JSON": "with one field: replace only this value, with the last other one since the point",
} as const;

const POLL_MS = 200;

type Options = Given<{ options: typeof COLLECTION_OPTIONS & typeof LOAD_OPTIONS }> & { readonly delete: boolean };

/** Checks the options, before the file is read. Returns `null` without `--collection`. */
export function mergeOptionsOf(given: Options): MergeOptions | null {
  const { collection: name, overwrite } = given;
  if (name === undefined) {
    const other = (["fields", "until", "wrong"] as const).find((option) => given[option] !== undefined);
    if (other !== undefined) throw new UsageError(`--${other} needs --collection`);
    return null;
  }
  if (prefixOfCollection(name) === MACHINE_PREFIX) throw new UsageError(`"${name}" is no name of a collection`);
  refuseSeveral({ "--fields": given.fields, "--delete": given.delete });
  const fields = given.fields?.split(",").map((field) => field.trim());
  if (fields?.includes("")) throw new UsageError("--fields has an empty name: write it like price,currency");
  const wrong = attempt(() => JSON.stringify(fromJson(given.wrong ?? "")));
  if (given.wrong !== undefined && (fields?.length !== 1 || wrong === undefined)) {
    throw new UsageError("--wrong needs one name in --fields, and JSON such as 0, null or '\"text\"'");
  }
  return { collection: name, fields, wrong, overwrite, delete: given.delete };
}

/** `until` is the end of the mistake, if it is not the present. Returns the exit code. */
export async function restoreCollection(
  [earlier, until]: readonly [Backup | ArchivedBackup, ArchivedBackup | null],
  options: MergeOptions,
  given: Options,
  load: LoadCommand,
  terminal: Terminal,
): Promise<number> {
  const prefix = prefixOfCollection(options.collection);
  const call = { timeoutMs: timeoutMs(given.timeout) };
  const itemsOf = (source: Pick<Backup, "items">) =>
    Iterator.from(source.items()).filter(({ key }) => key.startsWith(prefix));
  const report = load.report({ subject: "the collection", verb: "restored" });
  const changeOf = ({ key, from, to }: Reversion): Change => {
    return [to === null ? "delete" : from === null ? "create" : "replace", { key, value: "" }];
  };
  const code = await withClient(terminal, given, async (client) => {
    let hasSent = false;
    try {
      const header = await checkedHeader(client, call, until ? [earlier, until] : [earlier], given.force);
      using stored = await copyStore(client, { ...call, prefix }, { onProgress: load.onProgress, retrying: load.warn });
      const archived = "point" in earlier ? earlier : null;
      if (archived && (until !== null || options.wrong !== undefined) && !given.force) {
        await awaitVersions(archived, stored.origin, call.timeoutMs);
      }
      using correct = archived && options.fields && sourcesOfFields(archived, until, options);
      using later = until && changesAfter(until, options);
      checkNames([earlier, stored].map((source) => () => itemsOf(source)), options.collection, options.fields ?? []);
      const reverter = new Reverter(client, header, call, {
        reverted: (item) => report.settled(changeOf(item)),
        kept: ({ key }) => report.keep(key),
        refused: ({ key }, reason) => report.refuse(key, reason),
      });
      let done = 0;
      const sources = [correct ?? earlier, stored, ...until && later ? [until, later] : []];
      for (const [key, before, now, mistaken = now, changedAgain] of aligned(...sources.map(itemsOf))) {
        load.onProgress("restoring", done++, null);
        const texts: Texts = [before?.value ?? null, mistaken?.value ?? null, now?.value ?? null];
        const decision = decide(key, texts, changedAgain?.value, options);
        if (decision === "later") report.keep(key);
        else if (typeof decision === "string") report.settled([decision, { key, value: "" }]);
        else if (given["dry-run"]) report.settled(changeOf(decision), describeDifference(decision));
        else {
          hasSent = true;
          await reverter.add(decision, texts[2]);
        }
      }
      await reverter.flush();
    } catch (error) {
      if (error instanceof InconsistentCopy) {
        return report.stopped({ outcome: "unknown", reason: error.message }, false);
      }
      if (!(error instanceof ReadError)) throw error;
      return report.stopped(error.failure, hasSent);
    }
    const { kept } = report;
    if (kept > 0) {
      load.warn(`${counted(kept, "item")} created, deleted or changed later ${kept > 1 ? "are" : "is"} kept`);
    }
    report.summarize();
    return report.code;
  }, { taskTimeoutMs: call.timeoutMs });
  return load.finish(code, report);
}

/** Returns the cluster's header, unless the items of a backup may have another meaning than the stored ones. */
async function checkedHeader(
  client: PaxosClient,
  call: CallOptions,
  backups: Backup[],
  force: boolean,
): Promise<string> {
  const read = async (key: string) => orThrow(await client.kv.get(key, call)).entry?.text ?? "";
  const header = await read(MACHINE_PREFIX);
  const running = machineOf({ key: MACHINE_PREFIX, value: header });
  if (running === null || parseLayout(await read(LAYOUT_KEY)).steps.length > 0) {
    const reason = "--collection needs a state machine without an unfinished migration or restore: see paxos status";
    throw new ReadError({ outcome: "refused", cause: "refused", reason });
  }
  for (const backup of backups) {
    const saved = machineOf(firstMachineItem(backup));
    if (saved?.name !== running.name) {
      throw new ConfigurationError(
        `${backup.source} does not hold the machine ${running.name}. Name its backup, archive, or an export of all of ${MACHINE_PREFIX}.`,
      );
    }
    const layout = Iterator.from(backup.items()).find(({ key }) => key === LAYOUT_KEY)?.value;
    if (force || (saved.version === running.version && parseLayout(layout).steps.length === 0)) continue;
    throw new ConfigurationError(
      `A migration lies between ${backup.source} (version ${saved.version}) and the cluster (version ${running.version}), ` +
        "and --collection converts nothing. If the restored fields mean the same in both, add --force. Otherwise, " +
        "write a script with `load`.",
    );
  }
  return header;
}

/** Waits until the archive has every version from its point to the copy. A missing one may be a write to keep. */
async function awaitVersions({ source, point }: ArchivedBackup, copy: Origin, timeoutMs: number): Promise<void> {
  for (const endMs = performance.now() + timeoutMs;; await sleep(POLL_MS)) {
    const { id, cluster_id, last } = readArchive(source, (file) => new PointFinder(file, () => {}).periods.at(-1)!);
    const isUnbroken = id === point.period && cluster_id === copy.cluster_id;
    if (isUnbroken && last.last_revision >= revisionAt(copy.instance!) - 1) return;
    if (isUnbroken && performance.now() < endMs) continue;
    const [problem, advice] = isUnbroken
      ? [`ends at ${describePoint(last)}`, "Start its follower, or add"]
      : ["has a gap after that point, or is of another cluster", "Add"];
    throw new ConfigurationError(
      `${source} ${problem}, so it may lack writes that must be kept. ${advice} --force to go by the versions that it has.`,
    );
  }
}

/** A misspelt name would otherwise look like a success with nothing to do. */
function checkNames(sources: (() => IteratorObject<Item>)[], name: string, fields: readonly string[]): void {
  const has = (test: (item: Item) => unknown): boolean => sources.some((items) => items().some(test));
  if (!has(() => true)) {
    throw new ConfigurationError(
      `Neither the file nor the cluster has items of ${name}. See the names in paxos machine.`,
    );
  }
  const unknown = fields.find((field) => !has(({ value }) => membersOf(value)?.has(field)));
  if (unknown === undefined) return;
  throw new ConfigurationError(
    `No item of ${name} has the field ${unknown}, in the file or in the cluster. Name fields at the top level of an item.`,
  );
}
