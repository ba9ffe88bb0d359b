import type { Entry, Output, Update, Write } from "../../../store/entry.ts";
import { COMMAND_RESERVE_BYTES, MAX_KEYS, MAX_LEASE_BYTES } from "../../../store/limits.ts";
import { causeOfCode, type Outcome, type Refusal, RefusalError, REFUSALS, refused } from "../../../store/refusals.ts";
import type { Command, CommandPlace } from "../../../store/state_machine.ts";
import { DirectWriter } from "../../../store/direct_writer.ts";
import type { Row, Step } from "../../../store/steps.ts";
import { rowBytes } from "../../../store/rows/row.ts";
import type { Store } from "../../../store/store.ts";
import type { Reclaimable, StoreLimits, StoreSize } from "../../../store/writer.ts";
import { chargeChanges } from "./command_bytes.ts";
import { isLong, keepResult } from "../../../store/long_results.ts";
import { writesToEnd } from "./outputs.ts";
import { callOf, isCommand } from "../call.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../../store/machine_keys.ts";
import type { Program } from "../../program.ts";
import { isMaintenance, isMigration, timerKeyOf } from "../maintenance_updates.ts";
import { runsInFullStore } from "../built_ins.ts";
import { parseClosedHeader, versionIn } from "../../deploys/layout.ts";
import { countDropped, failedRow, hasEnded, KEPT_PREFIX, reclaimableIn } from "../../timers/timer_rows.ts";
import { IDEMPOTENCY_PREFIX } from "./kept_answers.ts";
import { APPLIED } from "../../../store/transactions.ts";
import { arePlainWrites, commitPlainWrites } from "../../../store/plain_writes.ts";
import { invariant } from "../../../paxos/chain/invariant.ts";
import { KeyedStore } from "../keyed_store.ts";

/**
 * Long results are stored as leases. They are refused once the leases fill this share of their limit, so that results
 * cannot take the room that locks need.
 */
const MAX_RESULT_SHARE = 0.75;
/**
 * The share of the store that a migration may fill, so that commands and other writes go on while it waits for room.
 */
const MAX_PAGE_SHARE = 0.95;
/** Extra room beyond the quota, so that a migration can record its version and its cursor in a full store. */
const LAYOUT_BYTES = 2000;

/**
 * The store's writer of a node with a machine. It turns each command into a transaction, and refuses plain
 * writes to the machine's keys, except those of a restore.
 */
export class CommandWriter extends DirectWriter {
  /** Set if the current entry says that no quorum has disk space or memory to spare. */
  shortage: Entry["shortage"];
  readonly keyed: KeyedStore;
  override readonly takesCommands = true;
  /**
   * Who makes the current changes. A `page` is one batch of a migration. An `exempt` call may exceed the quota: it is
   * other maintenance, or a built-in command with `inFullStore`. A `failure` is the record of a failed timer.
   */
  #origin: "client" | "restore" | "command" | "exempt" | "page" | "failure" = "client";
  #token: string | undefined;
  #resultGrowth = 0;
  /** How many rows the current command adds to keep its result for an idempotency key. */
  #answerRows = 0;
  #layoutBytesBefore = 0;

  /** `header` is the one for data that has none. */
  constructor(store: Store, limits: StoreLimits, program: Program, readonly header: string) {
    super(store, limits);
    this.keyed = new KeyedStore(store, program, header);
  }

  /** Applies an update. A command needs the output that its proposer has `given`, because replicas run no user code. */
  override apply(update: Update, place: CommandPlace, revision: number, given?: Output): Outcome {
    this.#origin = isCommand(update) ? "command" : update.restores ? "restore" : "client";
    // What timers write is charged to no token.
    this.#token = given?.folded ? undefined : update.token;
    if (this.#origin !== "command") return super.apply(update, place, revision);
    invariant(given !== undefined, "a command is applied only with its output");
    const { header } = this.store.contents.machine;
    // The header may have any version, because the proposer has checked that against its file.
    if (header !== undefined && versionIn(header) === null) return refused(REFUSALS.restoring());
    const timer = timerKeyOf(update);
    if (hasEnded(this.store.rows, update)) return { applied: false };
    if (isMigration(update)) this.#origin = "page";
    else if (isMaintenance(update) || runsInFullStore(callOf(update))) this.#origin = "exempt";
    if (this.#origin === "page") this.#layoutBytesBefore = this.#layoutBytes;
    const { writes = [], result, refusal, code, data } = given;
    // An `exempt` command that only stores its answer for an idempotency key gets the limits of an ordinary command.
    const keepsOnlyAnswer = update.idempotencyKey !== undefined &&
      writes.every(([key]) => key.startsWith(IDEMPOTENCY_PREFIX));
    if (keepsOnlyAnswer) this.#origin = "command";
    this.#resultGrowth = isLong(result) ? keepResult(this.store, update.session[1], result, revision) : 0;
    this.#answerRows = update.idempotencyKey === undefined || refusal !== undefined
      ? 0
      : writes.filter(([key]) => key.startsWith(IDEMPOTENCY_PREFIX) && this.row(key) === undefined).length;
    if (refusal !== undefined && writes.length > 0) {
      const kept = this.#commit(writes, header, place, revision);
      if (!kept.applied) return kept;
    }
    const outcome = refusal === undefined
      ? this.#commit(writes, header, place, revision)
      : { applied: false, result: refusal, ...(code && { code }), ...(data && { data }) };
    if (outcome.applied) return result === undefined ? outcome : { applied: true, result };
    const lacksRoom = refusal === undefined ? causeOfCode(outcome.code) === "no_room" : given.lacksRoom;
    if (timer !== undefined && !lacksRoom && code !== "unavailable") {
      this.#failTimer(timer, outcome.result ?? "", place, revision);
    }
    return outcome;
  }

  /** Ends a timer whose command has failed. If the failure cannot be stored, the timer stays and waits for room. */
  #failTimer(timer: string, error: string, place: CommandPlace, revision: number): void {
    const { rows } = this.store;
    const ending = writesToEnd(rows, timer, place.now);
    const endWith = (...record: Write[]): boolean =>
      this.#commit([...ending, ...record], this.store.contents.machine.header, place, revision).applied;
    const failed = failedRow(rows.get(timer)!, place.now, error);
    // Such records must not use up the reserve of the commands that empty a full store.
    if (!this.limits.usesOldRules) this.#origin = "failure";
    if (endWith(failed) || !this.limits.usesOldRules || failed[0].startsWith(KEPT_PREFIX)) return;
    this.#origin = "exempt";
    if (!endWith(countDropped(this.keyed.open(true)))) endWith();
  }

  get #layoutBytes(): number {
    const rows = [this.row(MACHINE_PREFIX), this.row(LAYOUT_KEY)];
    return rows.reduce((sum, row) => sum + (row === undefined ? 0 : rowBytes(row)), 0);
  }

  #commitIfPlain(writes: readonly Write[], revision: number): boolean {
    const { store, store: { rows: { bytes } }, limits: { quota } } = this;
    if (this.shortage || !arePlainWrites(store, writes, quota, MAX_PAGE_SHARE)) return false;
    this.keyed.isCommitting = true;
    this.#chargeToken(bytes, commitPlainWrites(store, writes, revision));
    this.keyed.isCommitting = false;
    return true;
  }

  #commit(writes: readonly Write[], header: string | undefined, place: CommandPlace, revision: number): Outcome {
    if (header !== undefined && this.#commitIfPlain(writes, revision)) return APPLIED;
    const steps = writes.map(([key, value]): Step =>
      value === null ? { op: "delete", key } : { op: "set", key, value }
    );
    const setsHeader = header === undefined && steps.some(({ op }) => op === "set") &&
      !writes.some(([key]) => key === MACHINE_PREFIX);
    if (setsHeader) steps.push({ op: "set", key: MACHINE_PREFIX, value: this.header });
    this.keyed.isCommitting = true;
    try {
      return super.apply({ value: null, steps }, place, revision);
    } finally {
      this.keyed.isCommitting = false;
    }
  }

  /**
   * Refuses a prefix that covers the machine's keys before checking its size. A client that was told "too large" would
   * go on to delete the prefix in batches.
   */
  override keys(prefix: string): Iterable<string> {
    const isGuarded = this.#origin === "client" && MACHINE_PREFIX.startsWith(prefix) && this.row(MACHINE_PREFIX);
    if (isGuarded) throw new RefusalError(REFUSALS.machinePrefix(MACHINE_PREFIX));
    return super.keys(prefix);
  }

  /**
   * Returns whether a restore's write would lose the data's version. A restore that closes the machine without
   * recording that version reopens it with that of `header`. If the two differ, the items would be migrated again.
   */
  #losesVersion({ key, value }: Command): boolean {
    const closed = key === MACHINE_PREFIX ? parseClosedHeader(value) : null;
    return closed !== null && closed.version === undefined &&
      this.keyed.dataVersion().version !== versionIn(this.header);
  }

  override refusal(command: Command): Refusal | null {
    if (this.#origin === "restore" && this.#losesVersion(command)) return REFUSALS.outdatedRestore();
    const isGuarded = this.#origin === "client" && command.key?.startsWith(MACHINE_PREFIX);
    return isGuarded ? REFUSALS.machineKey(command.key!) : super.refusal(command);
  }

  /**
   * Returns how far the current changes may exceed the quota. A command that adds no key gets a reserve, because
   * freeing space often takes a step that grows an item, such as claiming a job. Exempt calls need no limit, because
   * they add little: maintenance adds two rows for each recurrence, and `.timers.retry` a few bytes to
   * each row.
   */
  reserveBytes(before: StoreSize): number {
    if (this.#origin === "exempt") return Infinity;
    if (this.#origin === "page") return COMMAND_RESERVE_BYTES + LAYOUT_BYTES;
    if (this.#origin !== "command" || this.store.rows.size - this.#answerRows > before.keys) return 0;
    // Kept answers must leave some of the reserve to commands without a key.
    return this.#answerRows > 0 ? COMMAND_RESERVE_BYTES / 2 : COMMAND_RESERVE_BYTES;
  }

  reclaimable(): Reclaimable | undefined {
    return this.limits.usesOldRules ? reclaimableIn(this.store.contents, this.limits) : undefined;
  }

  /** This is the last check before the commit, so changes that pass it are charged to their token. */
  objection(before: StoreSize): Refusal | null {
    const refusal = this.#lackOfRoom(before);
    if (refusal === null && this.#origin !== "client") this.#chargeToken(before.rowBytes);
    return refusal;
  }

  #chargeToken(bytesBefore: number, replaced?: Iterable<readonly [string, Row | undefined]>): void {
    const { store, store: { commandBytes, rows } } = this;
    if ((this.#token ?? commandBytes) === undefined) return;
    store.commandBytes = chargeChanges(commandBytes ?? [], rows, this.#token ?? "", rows.bytes - bytesBefore, replaced);
  }

  #lackOfRoom(before: StoreSize): Refusal | null {
    if (this.#origin === "client" || this.#origin === "restore" || this.#origin === "exempt") return null;
    const { shortage, store: { rows, leases } } = this;
    const rowGrowth = rows.bytes - before.rowBytes;
    const resultGrowth = this.#resultGrowth;
    if (shortage && rowGrowth > 0 && (rows.size > before.keys || rows.bytes > shortage.maxBytes)) {
      return { code: "shortage", text: shortage.result };
    }
    if (this.#origin === "page" && rowGrowth > this.#layoutBytes - this.#layoutBytesBefore) {
      const maxBytes = Math.floor(MAX_PAGE_SHARE * this.limits.quota);
      const reclaimable = this.reclaimable();
      const bytes = this.store.bytes - (reclaimable?.bytes ?? 0);
      const keys = rows.size - (reclaimable?.keys ?? 0);
      if (bytes > maxBytes) return REFUSALS.valuesFull(bytes, maxBytes);
      if (rows.size > before.keys && keys > MAX_PAGE_SHARE * MAX_KEYS) {
        return REFUSALS.tooManyKeys(keys, MAX_PAGE_SHARE * MAX_KEYS);
      }
    }
    const isFull = leases.bytes > MAX_RESULT_SHARE * MAX_LEASE_BYTES ||
      (shortage && rowGrowth + resultGrowth > 0 && leases.bytes > shortage.maxLeaseBytes);
    return isFull && resultGrowth > 0 ? REFUSALS.resultsFull() : null;
  }
}
