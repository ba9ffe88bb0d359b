// Keeps a machine closed while its items are compared and written.
//
// While it is closed, its header is `comparing ID VERSION` until the first write, and `restoring ID VERSION` after
// that. Only in the first phase may it be reopened without finishing, and then with VERSION, which it had before. A
// finished restore opens it with the source's header, from which the nodes migrate. Each transaction requires the
// header to have its ID, so a later restore stops an earlier one.
import type { CallOptions, KvStep, KvWriteOutcome, PaxosClient } from "../client/client.ts";
import { RESTORES } from "../client/calls/writes.ts";
import { headerOf, TIMERS } from "../machine/program.ts";
import { FAILED_PREFIX, MACHINE_PREFIX as key } from "../machine/machine_keys.ts";
import { valueBytes } from "../store/sizes.ts";
import type { StatusResult } from "../protocol/requests.ts";
import { isClosedBy, parseClosedHeader, parseLayout, versionIn } from "../machine/deploys/layout.ts";
import { ACTION_PREFIX } from "../machine/actions/rows.ts";
import { timerOf } from "../machine/timers/timer_calls.ts";
import { withoutVersion } from "../machine/timers/timer_rows.ts";
import {
  headerProblem,
  isBookkeeping,
  isTiedToState,
  layoutProblem,
  machineOf,
  withoutIndexRows,
} from "./machine_header.ts";
import type { Item, Items } from "./item.ts";
import { clusterTime, joinWithStore, orThrow, ReadError, type StoredItem } from "./store_contents.ts";
import { isWorkKey, type RestoredWork, restoredWork } from "./restored_work.ts";

type RunningMachineInfo = Pick<NonNullable<StatusResult["machine"]>, "name" | "version" | "file">;

export interface HoldOptions {
  /** Whether to hold all work, even if the source is from this cluster. */
  readonly holdActions?: boolean;
  /** The ID of the cluster that the source is from. */
  readonly savedBy?: string | undefined;
}

const NO_MERGE = "the state machine has other items, and two states cannot be merged: to replace all of them, " +
  `use paxos restore with --overwrite --delete. With --prefix ${key}, that leaves other keys alone`;

export class MachineRestore implements AsyncDisposable {
  /** Whether this restore, or an unfinished one, may have written items. */
  isPartial = false;
  /** Whether this restore may have closed the machine, and has not opened it. */
  isClosed = false;
  /** The stored bookkeeping that the source lacks, and that must go. */
  staleRows: StoredItem[] = [];
  /** The source as the machine gets it, after `prepare`. */
  work: RestoredWork | undefined;
  #running: RunningMachineInfo = { name: "", version: 0 };
  /** The source's header and layout. */
  #header = "";
  #layout: string | undefined;
  /** The version of the stored items when the machine was last open; 0 if it had no header. */
  #formerVersion = 0;
  #stored: string | null = null;
  readonly #id = crypto.randomUUID().slice(0, 8);

  constructor(
    private readonly client: PaxosClient,
    private readonly call: CallOptions,
    private readonly isDryRun: boolean,
    private readonly warn: (text: string) => void,
    private readonly beforeClosing?: () => void,
  ) {}

  /** Throws a `ReadError` unless the running machine can use a source with this first item under the prefix. */
  check(running: RunningMachineInfo, first: Item, layout?: string): void {
    this.#running = running;
    this.#header = first.value;
    this.#layout = layout;
    const reason = headerProblem({}, first) ?? mismatch(first, layout, running);
    if (reason !== null) throw new ReadError({ outcome: "refused", cause: "refused", reason });
  }

  /**
   * Closes the machine, and returns the items to write instead of the source. Call `check` first. Throws a `ReadError`
   * on failure, or if the items conflict with stored ones, unless it `replaces` those.
   */
  async prepare(source: Items, replaces: boolean, { holdActions, savedBy }: HoldOptions): Promise<Items> {
    const isOwn = savedBy !== undefined && savedBy === this.client.clusterId;
    const { version, file } = this.#running;
    const workNow = async (warn: (text: string) => void): Promise<RestoredWork> =>
      restoredWork(source, {
        now: await clusterTime(this.client, this.call),
        holds: isOwn && !holdActions ? "due" : "all",
        migrates: (file?.version ?? version) > versionIn(this.#header)!,
        salt: isOwn ? undefined : null,
        warn,
      });
    using preview = replaces ? undefined : await workNow(() => {});
    await this.close(preview && withoutIndexRows(preview));
    // Timers and actions can run until the machine is closed, so only now is it known which must be held.
    const items = withoutIndexRows(this.work = await workNow(this.warn));
    if (!replaces) await this.#refuseMerge(items);
    return items;
  }

  /**
   * Returns whether the stored key is replaced without `--overwrite`. An action may differ in its progress and its
   * hold, and an unfinished restore may have written the same timers with other times.
   */
  mayReplace(key: string): boolean {
    return isBookkeeping(key) || key.startsWith(ACTION_PREFIX) || (this.isPartial && isWorkKey(key));
  }

  /**
   * Stops the machine's commands and migrations. Call `check` first. Throws a `ReadError` on failure, or if `added`
   * conflicts with stored items.
   */
  async close(added?: Items): Promise<void> {
    this.#stored = orThrow(await this.client.kv.get(key, this.call)).entry?.text ?? null;
    this.isPartial = this.#stored?.startsWith("restoring") ?? false;
    const recorded = versionIn(this.#stored) ?? parseClosedHeader(this.#stored)?.version;
    this.#formerVersion = this.#stored === null ? 0 : recorded ?? this.#running.version;
    // Check a running machine before closing it, so that a refusal does not stop it. One that a killed restore left in
    // `comparing` is checked later.
    if (added && versionIn(this.#stored) !== null) await this.#refuseMerge(added);
    if (this.isDryRun) return;
    this.beforeClosing?.();
    const sent = await this.#send([], this.#closedHeader(this.isPartial ? "restoring" : "comparing"));
    this.isClosed = sent.outcome !== "not_chosen";
    // The first build of a new cluster writes the header when it takes over, which may be just now.
    if (sent.outcome === "not_chosen" && sent.cause === "condition" && this.#stored === null) return this.close(added);
    if (sent.outcome !== "chosen") {
      throw new ReadError({ outcome: this.isClosed ? "unknown" : "refused", cause: "refused", reason: sent.reason });
    }
  }

  async txn(steps: readonly KvStep[], call: CallOptions = this.call): Promise<KvWriteOutcome> {
    const sent = await this.#send(steps, this.#closedHeader("restoring"), call);
    this.isPartial ||= sent.outcome !== "not_chosen";
    return sent;
  }

  async open(): Promise<KvWriteOutcome> {
    const sent = await this.#openWith(this.#header);
    const saved = versionIn(this.#header)!;
    const { version = saved } = this.#running.file ?? {};
    if (!this.isClosed && version > saved) {
      this.warn(`the nodes will migrate the items from version ${saved} to ${version}: see paxos status`);
    }
    return sent;
  }

  get #formerHeader(): string {
    return headerOf({ name: this.#running.name, version: this.#formerVersion });
  }

  async #openWith(header: string | null): Promise<KvWriteOutcome> {
    const sent = await this.#send([], header);
    this.isClosed = sent.outcome !== "chosen";
    return sent;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.work?.[Symbol.dispose]();
    if (this.isClosed && !this.isPartial) await this.#openWith(this.#formerVersion === 0 ? null : this.#formerHeader);
    if (this.isClosed) this.warn("the state machine refuses commands and queries until a restore of it has finished");
  }

  /**
   * Throws unless the machine's stored items are absent, equal to these, or the part of them that an unfinished restore
   * has written.
   */
  async #refuseMerge(source: Items): Promise<void> {
    this.staleRows = [];
    const mayConvertTimers = this.#header !== this.#formerHeader || isClosedBy(parseLayout(this.#layout).steps, TIMERS);
    const refusal = new ReadError({ outcome: "refused", cause: "refused", reason: NO_MERGE });
    let stored = 0;
    for await (const [old, item] of joinWithStore(source, this.client, { ...this.call, prefix: key })) {
      const isUnfinishedWork = this.isPartial && isWorkKey(old.key) && !isBookkeeping(old.key);
      if (item === undefined && (isTiedToState(old.key) || isUnfinishedWork)) this.staleRows.push(old);
      // A migration would take the argument of this timer for one of the source's version.
      if (item === undefined && mayConvertTimers && isFailureWithArgument(old)) throw refusal;
      if (isBookkeeping(old.key) || isUnfinishedWork) continue;
      const isSame = item !== undefined && (old.value === item.value || old.key.startsWith(ACTION_PREFIX));
      if (old.key !== key && !isSame) throw refusal;
      stored++;
    }
    const missing = Iterator.from(source.items()).filter((item) => item.key.startsWith(key) && !isBookkeeping(item.key))
      .drop(stored);
    if (stored > 1 && !this.isPartial && missing.some(() => true)) throw refusal;
  }

  /**
   * Returns the header of a closed machine. It is padded to the size of the real header, so that a full store can be
   * closed and opened.
   */
  #closedHeader(phase: "comparing" | "restoring"): string {
    return `${phase} ${this.#id} ${this.#formerVersion}`.padEnd(valueBytes(this.#formerHeader) - valueBytes(""));
  }

  async #send(steps: readonly KvStep[], value: string | null, call: CallOptions = this.call): Promise<KvWriteOutcome> {
    const condition = this.#stored === null ? { ifExists: false } : { ifValue: this.#stored };
    const options = { ...call, [RESTORES]: true };
    const step = value === null ? { op: "delete", key } as const : { op: "set", key, value } as const;
    const sent = await this.client.kv.txn([{ ...step, ...condition }, ...steps], options);
    if (sent.outcome === "chosen") this.#stored = value;
    const isFenced = sent.outcome === "not_chosen" && sent.cause === "condition" && sent.failedStep === 0;
    return isFenced ? { ...sent, reason: `another restore or the state machine has changed ${key} meanwhile` } : sent;
  }
}

function isFailureWithArgument({ key, value }: Item): boolean {
  return key.startsWith(FAILED_PREFIX) && withoutVersion(timerOf([key, value], 0).call).length > 1;
}

function mismatch(
  first: Item,
  layoutText: string | undefined,
  { name, version: current, file }: RunningMachineInfo,
): string | null {
  const version = file?.version ?? current;
  const saved = machineOf(first);
  if (saved === null) {
    return `${first.key} belongs to the state machine ${name}, whose keys are restored only as a whole: ` +
      `load all of ${key} from a backup of that machine, or leave those keys out`;
  }
  if (file !== undefined && saved.name === name && saved.version <= version) {
    return layoutProblem("the nodes", file, saved.version, layoutText);
  }
  const advice = saved.name === name && saved.version > version
    ? "deploy that version first"
    : "restore it into a new cluster that runs that version, or use paxos recover --from";
  return `it holds version ${saved.version} of ${saved.name}, and the cluster runs version ${version} of ${name}: ${advice}`;
}
