// Keeps a keyed machine closed while its items are compared and written.
//
// While it is closed, its header is `comparing ID` until the first write, and `restoring ID` after that. Only in the
// first phase may it be reopened without finishing. Each transaction requires the header to have its ID, so a later
// restore stops an earlier one.
import type { CallOptions, KvStep, KvWriteOutcome, PaxosClient } from "../client.ts";
import { RESTORES } from "../calls/writes.ts";
import { headerOf, MACHINE_PREFIX as key } from "../../node/state/keyed/program.ts";
import { valueBytes } from "../../node/state/sizes.ts";
import type { RunningMachine } from "../../node/state/state_machine.ts";
import type { Item, Items } from "./item.ts";
import { headerProblem, isBookkeeping, machineOf } from "./machine_header.ts";
import { orThrow, pairedWith, ReadError, type StoredItem } from "./store_contents.ts";
import { isRecurrenceKey } from "../../node/state/keyed/recurrences.ts";

const NO_MERGE = "the state machine has other items, and two states cannot be merged: to replace all of them, " +
  `use paxos restore with --overwrite --delete. With --prefix ${key}, that leaves other keys alone`;

export class MachineRestore implements AsyncDisposable {
  /** Whether this restore, or an unfinished one, may have written items. */
  isPartial = false;
  /** Whether this restore may have closed the machine, and has not opened it. */
  isClosed = false;
  /** The stored rows of recurrences that the source lacks. Beside its own, they would cause a second run. */
  staleRecurrences: StoredItem[] = [];
  #header = "";
  #stored: string | null = null;
  readonly #id = crypto.randomUUID().slice(0, 8);

  constructor(
    private readonly client: PaxosClient,
    private readonly call: CallOptions,
    private readonly isDryRun: boolean,
    private readonly warn: (text: string) => void,
    private readonly beforeClosing?: () => void,
  ) {}

  /** Throws a `ReadError` unless the source's first item under the prefix is the running machine's header. */
  check(running: RunningMachine, first: Item): void {
    this.#header = headerOf(running);
    const reason = headerProblem({}, first) ?? mismatch(first, running);
    if (reason !== null) throw new ReadError({ outcome: "refused", cause: "refused", reason });
  }

  /**
   * Stops the machine's commands and upgrades. Call `check` first. Throws a `ReadError` on failure, or if `added`
   * conflicts with stored items.
   */
  async close(added?: Items): Promise<void> {
    this.#stored = orThrow(await this.client.kv.get(key, this.call)).entry?.text ?? null;
    this.isPartial = this.#stored?.startsWith("restoring") ?? false;
    // Check a running machine before closing it, so that a refusal does not stop it. One that a killed restore left in
    // `comparing` is checked later.
    if (added && (this.isDryRun || this.#stored === this.#header)) await this.#refuseMerge(added);
    if (this.isDryRun) return;
    this.beforeClosing?.();
    const sent = await this.#send([], this.#closedHeader(this.isPartial ? "restoring" : "comparing"));
    this.isClosed = sent.outcome !== "not_chosen";
    if (sent.outcome !== "chosen") {
      throw new ReadError({ outcome: this.isClosed ? "unknown" : "refused", cause: "refused", reason: sent.reason });
    }
    if (added) await this.#refuseMerge(added);
  }

  async txn(steps: readonly KvStep[]): Promise<KvWriteOutcome> {
    const sent = await this.#send(steps, this.#closedHeader("restoring"));
    this.isPartial ||= sent.outcome !== "not_chosen";
    return sent;
  }

  async open(): Promise<KvWriteOutcome> {
    const sent = await this.#send([], this.#header);
    this.isClosed = sent.outcome !== "chosen";
    return sent;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.isClosed && !this.isPartial) await this.open();
    if (this.isClosed) this.warn("the state machine refuses commands and queries until a restore of it has finished");
  }

  /**
   * Throws unless the machine's stored items are absent, equal to these, or the part of them that an unfinished restore
   * has written.
   */
  async #refuseMerge(source: Items): Promise<void> {
    this.staleRecurrences = [];
    const refusal = new ReadError({ outcome: "refused", cause: "refused", reason: NO_MERGE });
    let stored = 0;
    for await (const [old, item] of pairedWith(source, this.client, { ...this.call, prefix: key })) {
      if (isRecurrenceKey(old.key) && item === undefined) this.staleRecurrences.push(old);
      if (isBookkeeping(old.key)) continue;
      if (old.key !== key && old.value !== item?.value) throw refusal;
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
    return `${phase} ${this.#id}`.padEnd(valueBytes(this.#header) - valueBytes(""));
  }

  async #send(steps: readonly KvStep[], value: string): Promise<KvWriteOutcome> {
    const condition = this.#stored === null ? { ifExists: false } : { ifValue: this.#stored };
    const options = { ...this.call, [RESTORES]: true };
    const sent = await this.client.kv.txn([{ op: "set", key, value, ...condition }, ...steps], options);
    if (sent.outcome === "chosen") this.#stored = value;
    const isFenced = sent.outcome === "not_chosen" && sent.cause === "condition" && sent.failedStep === 0;
    return isFenced ? { ...sent, reason: `another restore or the state machine has changed ${key} meanwhile` } : sent;
  }
}

function mismatch(first: Item, { name, version }: RunningMachine): string | null {
  const saved = machineOf(first);
  if (saved === null) {
    return `${first.key} belongs to the state machine ${name}, whose keys are restored only as a whole: ` +
      `load all of ${key} from a backup of that machine, or leave those keys out`;
  }
  if (first.value === headerOf({ name, version })) return null;
  const advice = saved.name === name && saved.version > version
    ? "upgrade the machine first"
    : "restore it into a new cluster that runs that version, or use paxos recover --from";
  return `it holds version ${saved.version} of ${saved.name}, and the cluster runs version ${version} of ${name}: ${advice}`;
}
