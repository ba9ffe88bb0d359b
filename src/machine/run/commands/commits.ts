// Turns what a proposer has run into operations. It decides here all that is particular to state machines, so that
// replicas need to know nothing of them.
import { causeOfCode, type Refusal, REFUSALS } from "../../../store/refusals.ts";
import type { Draft } from "../../../common/draft.ts";
import { COMMAND_RESERVE_BYTES, IDEMPOTENCY_PREFIX, MAX_CHANGE_BYTES, MAX_KEYS } from "../../../store/limits.ts";
import { growthOfResult } from "../../../store/long_results.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../machine_keys.ts";
import {
  type Commit,
  type Invocation,
  type Operation,
  type Output,
  type Policy,
  stepsOf,
  type Write,
} from "../../../store/operations.ts";
import { storedBytes } from "../../../store/rows/row.ts";
import type { Step } from "../../../store/steps.ts";
import { parseClosedHeader, versionIn } from "../../deploys/layout.ts";
import { failedRow } from "../../timers/timer_rows.ts";
import { runsInFullStore } from "../built_ins.ts";
import { callOf } from "../call.ts";
import type { MachineData } from "../machine_data.ts";
import { isMigration } from "../maintenance_updates.ts";
import type { Rows } from "../workspace.ts";
import { failed, writesToEnd } from "./outputs.ts";
import { Overlay } from "./overlay.ts";

/**
 * The share of the store that a migration may fill, so that commands and other writes go on while it waits for space.
 */
const MAX_PAGE_SHARE = 0.95;
/** Space beyond the quota, so that a migration can record its version and its cursor in a full store. */
const LAYOUT_BYTES = 2000;
/** For calls that add little: a build's record, two rows for each recurrence, or a few bytes to each retried timer. */
export const UNLIMITED: Policy = { reserveBytes: 2 ** 50 };
/** No entry adds more than this, so further from the quota a command needs no reserve. */
const MAX_ENTRY_GROWTH = 3 * MAX_CHANGE_BYTES;

/** Says that no quorum has disk space or memory to spare. */
export interface SpaceLimit {
  /** What a call gets if it adds keys, or grows them beyond `maxBytes`. */
  readonly refusal: Refusal;
  readonly maxBytes: number;
  /** A long result must fit in this size of all leases, or in what its command frees. */
  readonly maxLeaseBytes: number;
}

/** Makes the commits of one entry, in order. */
export class Commits {
  readonly #overlay: Overlay;
  /** The writes that the overlay lacks. Most commits read no rows. */
  readonly #pending: (readonly Write[])[] = [];
  #hasHeader: boolean;

  constructor(
    private readonly data: MachineData,
    private readonly quota: number,
    private readonly now: number,
    private readonly limit: SpaceLimit | null = null,
  ) {
    this.#overlay = new Overlay(data.store.rows);
    this.#hasHeader = !data.version().isEmpty;
  }

  /** The rows after the commits so far. */
  get #rows(): Rows {
    for (const writes of this.#pending.splice(0)) this.#overlay.add(writes);
    return this.#overlay;
  }

  /** Returns the commit of a call. If that has a failure which the output lacks, no call may follow it. */
  add(call: Invocation, output: Output): Commit {
    const commit: Draft<Commit> = { kind: "commit", call, ...output };
    if (call.kind === "command" || call.kind === "batch") {
      commit.session = call.session;
      if (call.token !== undefined) commit.token = call.token;
    }
    const endsTimer = call.kind === "timer" && output.failure !== undefined && isFinal(output.failure);
    if (endsTimer) commit.writes = this.#recordFailure(call.key, output.failure!);
    if (!this.#hasHeader) this.#addHeader(commit);
    // The records of failed timers must not use up the reserve of the commands that empty a full store.
    const policy = endsTimer ? undefined : this.#policyOf(commit);
    const refusal = policy === UNLIMITED ? null : this.#lackOfSpace(commit);
    if (refusal !== null) return this.add(call, failed(refusal));
    if (policy !== undefined) commit.policy = policy;
    this.#pending.push(commit.writes);
    return commit;
  }

  /** If the store refuses these writes, the timer stays and waits for space. */
  #recordFailure(key: string, { text }: Refusal): Write[] {
    const rows = this.#rows;
    return [...writesToEnd(rows, key, this.now), failedRow(rows.get(key)!, this.now, text)];
  }

  #addHeader(commit: Draft<Commit>): void {
    const { writes, partEnds } = commit;
    this.#hasHeader = writes.some(([, value]) => value !== null);
    if (!this.#hasHeader || writes.some(([key]) => key === MACHINE_PREFIX)) return;
    // The header belongs to the first command that writes, so that no revision has items without it.
    commit.writes = [[MACHINE_PREFIX, this.data.firstHeader], ...writes];
    if (partEnds !== undefined) commit.partEnds = partEnds.map((end) => end === 0 ? 0 : end + 1);
  }

  #policyOf({ call, writes, failure }: Commit): Policy | undefined {
    if (writes.length === 0) return undefined;
    if (call.kind === "maintenance") return isMigration(call) ? this.#policyOfPage(writes) : UNLIMITED;
    const hasKey = call.kind === "command" && call.idempotencyKey !== undefined;
    const others = hasKey ? writes.filter(([key]) => !key.startsWith(IDEMPOTENCY_PREFIX)) : writes;
    if (call.kind !== "batch" && others.length > 0 && runsInFullStore(callOf(call))) return UNLIMITED;
    if (this.data.store.bytes + MAX_ENTRY_GROWTH < this.quota) return undefined;
    // A command that adds no key gets a reserve, because freeing space often takes a step that grows an item, such as
    // claiming a job. Its kept answer does not count, but must leave some of the reserve to commands without a key.
    const { keys } = this.#growthOf(writes);
    const answers = failure === undefined && hasKey ? keys - this.#growthOf(others).keys : 0;
    return keys > answers
      ? undefined
      : { reserveBytes: answers > 0 ? COMMAND_RESERVE_BYTES / 2 : COMMAND_RESERVE_BYTES };
  }

  #policyOfPage(writes: readonly Write[]): Policy {
    // Until a new build has taken over, it cannot even run the commands that would free space.
    if (writes.every(([key]) => key === LAYOUT_KEY)) return UNLIMITED;
    const mayGrow = { reserveBytes: COMMAND_RESERVE_BYTES + LAYOUT_BYTES };
    const { store: { bytes, rows } } = this.data;
    const maxBytes = Math.floor(MAX_PAGE_SHARE * this.quota);
    const maxKeys = MAX_PAGE_SHARE * MAX_KEYS;
    // An entry has fewer changes than bytes.
    if (bytes + MAX_ENTRY_GROWTH < maxBytes && rows.size + MAX_CHANGE_BYTES / 10 < maxKeys) return mayGrow;
    const items = writes.filter(([key]) => key !== MACHINE_PREFIX && key !== LAYOUT_KEY);
    if (this.#growthOf(items).bytes <= 0) return mayGrow;
    return { reserveBytes: maxBytes - this.quota, reserveKeys: maxKeys - MAX_KEYS };
  }

  #lackOfSpace({ session, writes, result }: Commit): Refusal | null {
    const { limit, data: { store, store: { rows, leases } } } = this;
    if (limit === null) return null;
    const { bytes, keys } = this.#growthOf(writes);
    if (bytes > 0 && (keys > 0 || rows.bytes + bytes > limit.maxBytes)) return limit.refusal;
    const resultBytes = session === undefined ? 0 : growthOfResult(store, session[1], result);
    const isTooLong = resultBytes > 0 && bytes + resultBytes > 0 && leases.bytes + resultBytes > limit.maxLeaseBytes;
    return isTooLong ? REFUSALS.resultsFull() : null;
  }

  #growthOf(writes: readonly Write[]): Readonly<{ bytes: number; keys: number }> {
    const rows = this.#rows;
    let bytes = 0;
    let keys = 0;
    // Of a batch's writes to one key, only the last stays.
    for (const [key, value] of new Map(writes)) {
      const old = rows.get(key)?.[1];
      bytes += (value === null ? 0 : storedBytes(key, value)) - (old === undefined ? 0 : storedBytes(key, old));
      keys += Number(value !== null) - Number(old !== undefined);
    }
    return { bytes, keys };
  }
}

/** Whether a failure ends its timer. Otherwise the timer is tried again later. */
export function isFinal({ code }: Refusal): boolean {
  return code !== "unavailable" && code !== "restoring" && causeOfCode(code) !== "no_room";
}

/** Returns why a client may not make this write beside a state machine, or `null`. */
export function refusalOfWrite(write: Operation, data: MachineData): Refusal | null {
  if (write.kind === "put" && write.key === "") {
    return write.value === null ? REFUSALS.deletesCommand(data.program.names.commands) : REFUSALS.conditionalCommand();
  }
  for (const step of stepsOf(write)) {
    const refusal = write.kind === "transaction" && write.restores ? refusalOfRestore(step, data) : refusalOfStep(step);
    if (refusal !== null) return refusal;
  }
  return null;
}

function refusalOfStep(step: Step): Refusal | null {
  if (step.op !== "set" && step.op !== "delete") return null;
  const coversAll = step.op === "delete" && step.prefix && MACHINE_PREFIX.startsWith(step.key);
  if (coversAll) return REFUSALS.machinePrefix(MACHINE_PREFIX);
  return step.key.startsWith(MACHINE_PREFIX) ? REFUSALS.machineKey(step.key) : null;
}

/**
 * A restore that closes the machine without recording the data's version reopens it with the first one. If the two
 * differ, the items would be migrated again.
 */
function refusalOfRestore(step: Step, data: MachineData): Refusal | null {
  const closed = step.op === "set" && step.key === MACHINE_PREFIX ? parseClosedHeader(step.value) : null;
  const losesVersion = closed !== null && closed.version === undefined &&
    data.version().version !== versionIn(data.firstHeader);
  return losesVersion ? REFUSALS.outdatedRestore() : null;
}
