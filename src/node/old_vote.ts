// Converts a vote that release 0.9 has saved. Another node may have applied it under that release, and acknowledged
// it, so the result must have the same effect on all that a checksum covers. It depends only on the vote and on the
// state of its instance, so every node computes the same.
import { FAILED_PREFIX, MACHINE_PREFIX } from "../machine/machine_keys.ts";
import { isCommand } from "../machine/run/call.ts";
import { Commits, isFinal, refusalOfWrite, type SpaceLimit, UNLIMITED } from "../machine/run/commands/commits.ts";
import { writesToEnd } from "../machine/run/commands/outputs.ts";
import { MachineData } from "../machine/run/machine_data.ts";
import type { MachineState } from "../machine/run/machine_state.ts";
import { DROPPED_KEY, droppedIn, failedRow, KEPT_PREFIX } from "../machine/timers/timer_rows.ts";
import type { Acceptor, AcceptorState } from "../paxos/instance/acceptor.ts";
import type { ClientUpdate } from "../protocol/requests.ts";
import { ChainState } from "../store/chain_state.ts";
import type { Entry } from "../store/entry.ts";
import { MAX_KEYS } from "../store/limits.ts";
import { Members } from "../store/members.ts";
import type {
  Commit,
  DueTimer,
  Invocation,
  Operation,
  OperationResult,
  Output,
  Policy,
  Put,
  Transaction,
  Write,
} from "../store/operations.ts";
import { type Refusal, type RefusalCode, REFUSALS } from "../store/refusals.ts";
import { rowBytes, storedBytes } from "../store/rows/row.ts";
import type { Row, Step } from "../store/steps.ts";
import { LOCK_POLICY } from "./execution/updates.ts";

/** `timer` is the key of a timer's row, or `MAINTENANCE_KEY`. The session is then a placeholder. */
export type OldUpdate = ClientUpdate & Readonly<{ timer?: string; token?: string }>;

export interface OldOutput {
  readonly writes?: readonly Write[];
  readonly result?: string;
  readonly refusal?: string;
  readonly code?: RefusalCode;
  readonly data?: string;
  readonly lacksRoom?: boolean;
  readonly folded?: readonly string[];
}

export interface OldEntry extends Omit<Entry, "operations"> {
  readonly updates?: readonly OldUpdate[];
  /** By position. A duplicate has `null`. */
  readonly outputs?: readonly (OldOutput | null)[];
  readonly shortage?: Readonly<{ result: string; maxBytes: number; maxLeaseBytes: number }>;
}

const MAINTENANCE_KEY = `${MACHINE_PREFIX}.upkeep`;
/** A transaction that checks a key with this prefix stood for a write that no quorum had space for. */
const NO_SPACE_PREFIX = "\0short";
/** Failed timers counted as free space, up to this share of the store's limits. */
const RECLAIMABLE_SHARE = 1 / 10;

const ORIGINALS = new WeakMap<Entry, OldEntry>();

/** Returns the vote with operations, for the state before its instance. That state is not changed. */
export function convertVote(vote: OldEntry, state: MachineState, instanceNumber: number): Entry {
  const { updates, outputs = [], shortage: _, ...rest } = vote;
  if (updates === undefined) return vote;
  const trial = new Trial(state, instanceNumber, vote);
  for (const [at, update] of updates.entries()) if (!trial.add(update, outputs[at] ?? null)) break;
  const entry = { ...rest, operations: trial.operations };
  ORIGINALS.set(entry, vote);
  return entry;
}

/** Converts the vote of a restored acceptor, if the previous release may have saved it. */
export function upgradeAcceptor(acceptor: Acceptor<Entry>, state: MachineState, instanceNumber: number): void {
  if (!state.awaitsUpgrade || acceptor.acceptedValue === null) return;
  acceptor.acceptedValue = convertVote(acceptor.acceptedValue, state, instanceNumber);
}

/** Keeps a converted vote in the form in which it was saved, so that a node without a quorum can go back to 0.9. */
export function storedAcceptor(acceptor: AcceptorState<Entry>): AcceptorState<Entry> {
  const original = acceptor.acceptedValue && ORIGINALS.get(acceptor.acceptedValue);
  return original ? { ...acceptor, acceptedValue: original } : acceptor;
}

/** Applies the operations to a copy of the state as it makes them, because each depends on the earlier ones. */
class Trial {
  readonly operations: Operation[] = [];
  readonly #state = new ChainState(new Members([]));
  readonly #data: MachineData | null;
  readonly #limit: SpaceLimit | null;
  readonly #failedTimers = { bytes: 0, keys: 0 };

  constructor(state: MachineState, private readonly instanceNumber: number, { idleUpTo, now = 0, shortage }: OldEntry) {
    const { program, runs } = state;
    this.#state.restore(state.save());
    this.#state.sessions.limits = state.sessions.limits;
    this.#state.apply({ now, ...(idleUpTo !== undefined && { idleUpTo }) }, instanceNumber);
    const { store } = this.#state;
    this.#data = program && new MachineData(store, program, () => runs!.version);
    this.#limit = shortage ? { ...shortage, refusal: { code: "shortage", text: shortage.result } } : null;
    const count = (row: Row, sign: number): void => {
      if (program === null || !row[0].startsWith(FAILED_PREFIX)) return;
      this.#failedTimers.bytes += sign * rowBytes(row);
      this.#failedTimers.keys += sign;
    };
    for (const row of store.rows.withPrefix(FAILED_PREFIX)) count(row, 1);
    store.contents.rowListeners.add(count);
  }

  /** Returns whether the entry goes on. */
  add(update: OldUpdate, output: OldOutput | null): boolean {
    const { session, quota } = update;
    // The quota changes only after the entry.
    if (quota !== undefined) this.operations.push({ kind: "quota", session, bytes: quota });
    else if (this.#data === null || !isCommand(update)) this.#addWrite(update);
    else return this.#addCall(callOf(update), output, this.#data);
    return true;
  }

  #addWrite({ session, steps, restores = false, key = "", value, expect, expectInstance }: OldUpdate): void {
    const conditions = {
      ...(expect !== undefined && { expect }),
      ...(expectInstance !== undefined && { expectInstance }),
    };
    const write: Put | Transaction = steps === undefined
      ? { kind: "put", session, key, value, ...conditions }
      : { kind: "transaction", session, steps, restores };
    const refusal = this.#refusalOf(write);
    // A refused restore counted as a change of the machine's data, as every commit does.
    const call = { kind: "command", session, text: "" } as const;
    if (refusal !== null && restores) this.#push({ kind: "commit", session, call, writes: [], failure: refusal });
    else if (refusal !== null) this.#push({ kind: "rejection", session, refusal });
    else {
      const usesLease = steps?.some((step) => step.op === "set" && (step.lease ?? step.ifLease) !== undefined);
      const policy = this.#withReclaimable(usesLease ? LOCK_POLICY : {}, steps?.flatMap(writeOf) ?? []);
      const result = this.#push({ ...write, policy: { ...policy, overwritesElections: true } });
      const first = steps?.[0];
      if (result.kind !== "refused" || first?.op !== "check" || !first.key.startsWith(NO_SPACE_PREFIX)) return;
      this.operations.splice(-1, 1, { kind: "rejection", session, refusal: { code: "shortage", text: result.text } });
    }
  }

  /** Deleting a prefix was refused only if it had keys of the machine. */
  #refusalOf(write: Put | Transaction): Refusal | null {
    if (this.#data === null) return null;
    const { rows } = this.#state.store;
    const isHarmless = (step: Step): boolean => {
      if (step.op !== "delete" || !step.prefix) return false;
      const [row] = rows.withPrefix(step.key.length > MACHINE_PREFIX.length ? step.key : MACHINE_PREFIX);
      return row === undefined;
    };
    const checked = write.kind === "put" ? write : { ...write, steps: write.steps.filter((step) => !isHarmless(step)) };
    return refusalOfWrite(checked, this.#data);
  }

  #addCall(call: Invocation, given: OldOutput | null, data: MachineData): boolean {
    const { sessions, store: { rows } } = this.#state;
    const isKnown = "session" in call && sessions.resultOf(call, this.instanceNumber) !== null;
    // A new command without an output stayed pending, with all after it.
    if (given === null && !isKnown) return false;
    const output = given === null ? { writes: [], failure: REFUSALS.duplicate() } : outputOf(given);
    const hasEnded = call.kind === "timer" && rows.get(call.key) === undefined;
    if (hasEnded || data.version().isRestoring) {
      this.#push({ ...this.#commitOf(call, { ...output, writes: [], failure: REFUSALS.restoring() }), writes: [] });
      return output.writes.length === 0;
    }
    if (call.kind === "timer" && output.failure !== undefined && isFinal(output.failure)) {
      this.#addFailedTimer(call, output.failure);
      return true;
    }
    const commit = this.#commitOf(call, output);
    const result = this.#push(commit);
    if (call.kind === "timer" && commit.failure === undefined && result.kind === "refused" && isFinal(result)) {
      this.operations.pop();
      this.#addFailedTimer(call, { code: result.code, text: result.text });
      return false;
    }
    // If the store has refused the commit, applying it ends the entry anyway.
    return commit.failure === output.failure || output.writes.length === 0;
  }

  /** A record that did not fit was only counted, unless it had the result of an action. */
  #addFailedTimer(call: DueTimer, failure: Refusal): void {
    const { now, store: { rows } } = this.#state;
    const ending = writesToEnd(rows, call.key, now);
    const record = failedRow(rows.get(call.key)!, now, failure.text);
    const recorded = this.#commitOf(call, { writes: [...ending, record] });
    const isRecorded = this.#push(recorded).kind === "applied";
    this.operations.pop();
    if (isRecorded) return void this.operations.push({ ...recorded, failure });
    const count: Write = [DROPPED_KEY, String(droppedIn(rows.get(DROPPED_KEY)?.[1]) + 1)];
    const writes = record[0].startsWith(KEPT_PREFIX) ? [] : [...ending, count];
    this.#push({ kind: "commit", call, writes, failure, policy: this.#withReclaimable(UNLIMITED, []) });
  }

  #commitOf(call: Invocation, output: Output): Commit {
    const { token, ...commit } = new Commits(this.#data!, this.#state.quota, this.#state.now, this.#limit).add(
      call,
      output,
    );
    // A token was charged only for what was committed.
    const isCharged = token !== undefined && (commit.failure === undefined || commit.writes.length > 0);
    const skips = output.folded?.length ?? commit.skips ?? 0;
    return {
      ...commit,
      ...(isCharged && { token }),
      skips,
      policy: this.#withReclaimable(commit.policy ?? {}, commit.writes),
    };
  }

  /** Adds the space of the timers that have failed once these writes are made. */
  #withReclaimable({ reserveBytes = 0, reserveKeys = 0 }: Policy, writes: readonly Write[]): Policy {
    const { quota, store: { rows } } = this.#state;
    let { bytes, keys } = this.#failedTimers;
    for (
      const [key, value] of new Map(this.#data === null ? [] : writes.filter(([key]) => key.startsWith(FAILED_PREFIX)))
    ) {
      const old = rows.get(key);
      bytes += (value === null ? 0 : storedBytes(key, value)) - (old === undefined ? 0 : rowBytes(old));
      keys += Number(value !== null) - Number(old !== undefined);
    }
    return {
      reserveBytes: reserveBytes + Math.min(bytes, Math.floor(RECLAIMABLE_SHARE * quota)),
      reserveKeys: reserveKeys + Math.min(keys, RECLAIMABLE_SHARE * MAX_KEYS),
    };
  }

  #push(operation: Operation): OperationResult {
    this.operations.push(operation);
    const tried = operation.kind === "commit" ? { ...operation, skips: 0 } : operation;
    return this.#state.apply({ operations: [tried] }, this.instanceNumber)[0]!;
  }
}

function callOf({ session, value, timer, token, idempotencyKey, batch }: OldUpdate): Invocation {
  const text = value ?? "";
  if (timer !== undefined) {
    return timer === MAINTENANCE_KEY ? { kind: "maintenance", text } : { kind: "timer", key: timer, text };
  }
  const caller = { session, ...(token !== undefined && { token }) };
  if (batch !== undefined) return { kind: "batch", series: "old", commands: batch, ...caller };
  return { kind: "command", text, ...caller, ...(idempotencyKey !== undefined && { idempotencyKey }) };
}

function outputOf({ writes = [], result, refusal, code = "machine", data, lacksRoom, folded }: OldOutput): Output {
  if (refusal === undefined) return { writes, ...(result !== undefined && { result }), ...(folded && { folded }) };
  return { writes, failure: { code: lacksRoom ? "shortage" : code, text: refusal, ...(data && { data }) } };
}

function writeOf(step: Step): Write[] {
  return step.op === "set" ? [[step.key, step.value]] : step.op === "delete" && !step.prefix ? [[step.key, null]] : [];
}
