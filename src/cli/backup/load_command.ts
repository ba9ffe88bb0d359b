// What `restore` and `kv import` do once they have read their input.
import { RestoreRange } from "../../backup/closed_range.ts";
import type { Items, Origin, ReadOptions } from "../../backup/item.ts";
import { INTERRUPTED, Loader, needsBatches } from "../../backup/load.ts";
import { MachineRestore } from "../../backup/machine_restore.ts";
import { type Plan, planWrites, WRITES } from "../../backup/plan.ts";
import { ReadError, refuseUnlessForced } from "../../backup/store_contents.ts";
import type { PaxosClient } from "../../client/client.ts";
import { type Answer, answersOf, askNodes } from "../../client/diagnosis/reports.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";
import { describePrefix } from "../../store/refusals.ts";
import { counted } from "../../system/platform/counted.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { escapeForTerminal, escapeLine } from "../../system/platform/escape.ts";
import { sleep } from "../../system/platform/steady_timers.ts";
import { advancePastBackup, describeHolds, HOLD_ACTIONS } from "./repeats.ts";
import { type Given, timeoutMs } from "../shared/arguments.ts";
import { TASK_TIMEOUT, withClient } from "../shared/cluster.ts";
import { CONNECTION, EXIT, QUIET } from "../shared/command.ts";
import { onStopSignal } from "../shared/signals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { type Deletion, type DeletionOptions, warnOfReplacedLists } from "./deletion.ts";
import { LoadReport, type Wording } from "./load_report.ts";
import { TaskProgress } from "../shared/progress.ts";

export const LOAD_OPTIONS = {
  force:
    "go on despite doubtful deletions, items that do not fit the state machine, nodes that seem too small, or fencing tokens that may repeat",
  overwrite: "also replace values that are different in the cluster",
  ...HOLD_ACTIONS,
  "dry-run": "list the changes, and write nothing",
  json: "print the numbers of changed keys as one JSON object, instead of their names",
  ...QUIET,
  ...TASK_TIMEOUT,
  ...CONNECTION,
} as const;

export const LOAD_EXIT_CODES =
  "Exit codes: 0 done, 1 some keys have different values, do not fit the state machine, or exceed the quota or the nodes' capacity, 2 the input is invalid or cannot be used with --delete, 3 some outcomes are unknown.";

export interface Load extends Wording {
  readonly source: Items;
  readonly deletion: Deletion | null;
  readonly origin: Origin;
  readonly isIntact?: boolean | undefined;
  /** Printed if the cluster has every item afterwards. */
  readonly success?: (items: number) => string;
}

export class LoadCommand implements ReadOptions, Disposable {
  readonly #progress = new TaskProgress();
  readonly #timeoutMs: number;
  readonly onProgress = this.#progress.report;
  readonly warn = this.#progress.around((text) => this.terminal.note(escapeForTerminal(text)));
  readonly #print = this.#progress.around((text) => {
    if (!this.given.json) this.terminal.print(escapeLine(text, this.terminal.isInteractive));
  });

  constructor(
    private readonly given: Given<{ options: typeof LOAD_OPTIONS }> & { readonly prefix: string | undefined },
    private readonly terminal: Terminal,
  ) {
    this.#timeoutMs = timeoutMs(given.timeout);
    // An unset shell variable would widen --delete to the whole store.
    if (given.prefix === "") throw new UsageError("--prefix is empty: name a prefix, or leave the option out");
  }

  deletionOptions(command: DeletionOptions["command"]): DeletionOptions {
    return { command, force: this.given.force };
  }

  /** Compares, writes and reports. Returns the exit code. */
  async run({ source, origin, isIntact, success, deletion, ...wording }: Load): Promise<number> {
    const { terminal, onProgress, warn, given: { overwrite, "dry-run": isDryRun, "hold-actions": holdActions } } = this;
    const call = { timeoutMs: this.#timeoutMs, ...EVEN_IF_CLOSED };
    const options = { ...call, overwrite, ...(deletion && { deletePrefix: deletion.prefix }) };
    const report = this.report(wording);
    const code = await withClient(terminal, this.given, async (client, { configuration }) => {
      // Until the first write, a signal may end the process. After it, the command must report, and reopen a machine
      // that it has only compared.
      using listeners = new DisposableStack();
      const stop = new AbortController();
      const catchSignals = () => listeners.defer(onStopSignal(() => stop.abort()));
      const onCompared: typeof onProgress = (...progress) => {
        if (stop.signal.aborted) throw new ReadError(INTERRUPTED);
        onProgress(...progress);
      };
      await using machine = new MachineRestore(client, call, isDryRun, warn, catchSignals);
      const refuse = (reason: string): number => report.stopped({ outcome: "refused", reason }, false);
      try {
        const onForced = this.given.force ? (problem: string) => warn(`warning: ${problem}`) : undefined;
        const more = { holdActions, savedBy: origin.cluster_id, isIntact, onForced };
        await using range = await RestoreRange.of(client, source, options, warn);
        options.overwrite = range.overwrite;
        using plans = new DisposableStack();
        const compare = async (items: Items): Promise<Plan> =>
          plans.use(await planWrites(client, items, { ...options, ...more }, onCompared, machine));
        let plan = await compare(source);
        if (plan.problem !== null) return refuse(plan.problem);
        await deletion?.review(plan, () => isOwnBackup(origin, client, configuration.cluster));
        if (deletion === null && source.lists?.length) warnOfReplacedLists(plan, warn);
        const closes = !isDryRun && (needsBatches(plan) || range.takesOver);
        if (closes) {
          catchSignals();
          await range.close(plan);
          if (await range.hasChangedSince(plan)) {
            plan = await compare(plan.source);
            if (plan.problem !== null) return refuse(plan.problem);
            await range.close(plan);
          }
        }
        report.work = machine.work;
        for (const line of describeHolds(report.work, this.given.config, isDryRun)) warn(line);
        const { writes, counts: { same, expiring } } = plan;
        report.unchanged += same;
        let objection: string | null = null;
        if (isDryRun) {
          for (const change of plan.select(...WRITES)) report.settled(change);
        } else {
          this.#progress.clear();
          // An import has no instance, but a machine's items may hold IDs of its commands, so the instance number must
          // advance for them too.
          const { instance = machine.isClosed ? 0 : undefined, cluster_id: clusterId } = origin;
          const cause = machine.isClosed || wording.verb === "restored"
            ? await advancePastBackup(client, { instance, clusterId }, terminal, options.timeoutMs)
            : null;
          if (cause !== null) {
            if (machine.isClosed) {
              return refuse(`the IDs of the state machine's commands could repeat, because ${cause}`);
            }
            const problem = `fencing tokens and ETags may repeat those of the old cluster, because ${cause}`;
            refuseUnlessForced(problem, "Correct that, or add --force if no client has kept any", onForced);
          }
          if (closes) {
            warn(
              `writing ${counted(writes, "key")} in batches. Until that is finished, the nodes refuse ` +
                `${describePrefix(range.prefix!)}. If this is interrupted, repeat it`,
            );
          }
          catchSignals();
          const restoresMachine = machine.isClosed;
          const failure = await new Loader(
            client,
            options,
            {
              settled(change) {
                report.settled(change);
                onProgress("writing", report.changes, writes);
              },
            },
            machine.isClosed ? machine : undefined,
            closes ? range : undefined,
          ).run(plan, stop.signal);
          if (failure !== null) return report.stopped(failure, true);
          if (restoresMachine && !await awaitRestoredIndexes(client, stop.signal)) {
            warn("some nodes may still be building their indexes: see paxos status");
          }
          if (restoresMachine) objection = await objectionOfAll(client);
        }
        for (const change of plan.select("conflict", "held")) report.settled(change);
        const option = deletion === null ? "--overwrite" : "--delete";
        if (expiring > 0) warn(`${option} keeps expiring keys, because backups omit them: ${counted(expiring, "key")}`);
        if (plan.items < (machine.work ?? source).count) {
          warn("the file's index rows are left out, because the nodes compute their own");
        }
        if (plan.spared > 0) warn(`${option} keeps the state machine's keys, because ${wording.subject} has none`);
        const isComplete = report.code === EXIT.done && report.kept === 0 && !isDryRun;
        report.kept += expiring + plan.spared;
        report.summarize();
        if (objection !== null) {
          warn(`the items are written, but ${objection}`);
          return EXIT.no;
        }
        if (isComplete && success !== undefined) this.#print(success(source.count));
        return report.code;
      } catch (error) {
        if (!(error instanceof ReadError)) throw error;
        return report.stopped(error.failure, false);
      }
    }, { taskTimeoutMs: options.timeoutMs });
    return this.finish(code, report);
  }

  report(wording: Wording): LoadReport {
    return new LoadReport(wording, this.given["dry-run"], this.terminal.isInteractive, this.#print, this.warn);
  }

  /** Prints the report for `--json`, and returns the exit code. */
  finish(code: number, report: LoadReport): number {
    this.#progress.clear();
    if (this.given.json) this.terminal.print(JSON.stringify({ complete: code === EXIT.done, ...report.toJson() }));
    return code;
  }

  [Symbol.dispose](): void {
    this.#progress[Symbol.dispose]();
  }
}

const STATUS_MS = 1000;

/**
 * Returns whether the backup is of the cluster that has answered the client, or of one that a recovery has replaced
 * with it. The name counts only without an ID, because staging and production often share a default one.
 */
async function isOwnBackup(origin: Origin, client: PaxosClient, clusterName: string): Promise<boolean> {
  const { cluster = clusterName, cluster_id: id } = origin;
  if (id === undefined) return cluster === clusterName;
  if (id === client.clusterId) return true;
  const answers = answersOf(await askNodes(client, { timeoutMs: STATUS_MS, reach: false }));
  return answers.some(({ predecessors = [] }) => predecessors.some(([replaced]) => replaced === id));
}

/** A node that builds indexes still answers within this time. */
const INDEX_STATUS_MS = 2000;
const POLL_MS = 100;
const MAX_WAIT_MS = 120_000;

/**
 * Waits until the nodes have built the indexes of a restored machine, and their build has taken over, so that a script
 * can go on to use it. Returns false if it has not seen them finish.
 */
export async function awaitRestoredIndexes(client: PaxosClient, signal: AbortSignal): Promise<boolean> {
  const untilMs = performance.now() + MAX_WAIT_MS;
  const ask = async (names?: readonly string[]): Promise<Answer[]> =>
    answersOf(await askNodes(client, { timeoutMs: INDEX_STATUS_MS, reach: false }, names));
  // A node that is silent from the start is taken to be down.
  let answers = await ask();
  let hasLostNode = answers.length === 0;
  while (answers.some(isUnfinished)) {
    if (signal.aborted || performance.now() >= untilMs) return false;
    await sleep(POLL_MS);
    const names = answers.filter(isUnfinished).map(({ name }) => name);
    answers = await ask(names);
    hasLostNode ||= answers.length < names.length;
  }
  return !hasLostNode;
}

/** After the backup of another build or version, the check of the items and the switch follow the indexes. */
function isUnfinished({ troubles }: Answer): boolean {
  return troubles.some(({ code }) => code === "restoring" || code === "checking_items" || code === "switch_due");
}

/** Returns why no node's build may take over the restored items, if so. */
async function objectionOfAll(client: PaxosClient): Promise<string | null> {
  const answers = answersOf(await askNodes(client, { timeoutMs: INDEX_STATUS_MS, reach: false }));
  const found = answers.map(({ troubles }) => troubles.find(({ code }) => code === "unfit_file"));
  return found.includes(undefined) ? null : found[0]?.text ?? null;
}
