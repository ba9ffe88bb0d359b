// Converts a vote that release 0.9 has saved. Another node may have applied it under that release, and acknowledged
// it, so the result must have the same effect on all that a checksum covers. It depends only on the vote and on the
// state of its instance, so every node computes the same.
import { MACHINE_PREFIX } from "../machine/machine_keys.ts";
import { runsInFullStore } from "../machine/run/built_ins.ts";
import { callOf, isCommand } from "../machine/run/call.ts";
import { refusalOfWrite, UNLIMITED } from "../machine/run/commands/commits.ts";
import { writesToEnd } from "../machine/run/commands/outputs.ts";
import { MachineData } from "../machine/run/machine_data.ts";
import type { MachineState } from "../machine/run/machine_state.ts";
import { isMigration } from "../machine/run/maintenance_updates.ts";
import { DROPPED_KEY, droppedIn, failedRow, KEPT_PREFIX } from "../machine/timers/timer_rows.ts";
import type { Acceptor, AcceptorState } from "../paxos/instance/acceptor.ts";
import type { ClientUpdate } from "../protocol/requests.ts";
import { isInstanceFull } from "../store/apply.ts";
import { ChainState } from "../store/chain_state.ts";
import { unmetExpectation } from "../store/conditions.ts";
import type { Entry } from "../store/entry.ts";
import { ALL_VALUES, IDEMPOTENCY_PREFIX, MAX_KEYS } from "../store/limits.ts";
import { isLong, keepResult } from "../store/long_results.ts";
import { Members } from "../store/members.ts";
import type { Commit, Invocation, Operation, Policy, Put, Transaction, Write } from "../store/operations.ts";
import { causeOfCode, type Refusal, type RefusalCode, REFUSALS } from "../store/refusals.ts";
import { isRenewal, POSITIONS, revisionAt, type Step } from "../store/steps.ts";
import { runSteps, writeKey } from "../store/transactions.ts";
import { OldLimits, type Origin, type SpaceLimit } from "./old_limits.ts";

/** `timer` is the key of a timer's row, or `MAINTENANCE_KEY`. The session is then a placeholder. */
export type OldUpdate = ClientUpdate & Readonly<{ timer?: string; token?: string }>;

export interface OldOutput {
  readonly writes?: readonly Write[];
  readonly result?: string;
  readonly refusal?: string;
  readonly code?: RefusalCode;
  readonly data?: string;
  readonly lacksRoom?: boolean;
  readonly isCut?: boolean;
  readonly folded?: readonly string[];
}

export interface OldEntry extends Omit<Entry, "operations"> {
  readonly updates?: readonly OldUpdate[];
  /** By position. A duplicate has `null`. */
  readonly outputs?: readonly (OldOutput | null)[];
  readonly shortage?: SpaceLimit;
}

const MAINTENANCE_KEY = `${MACHINE_PREFIX}.upkeep`;
/** A transaction that checks a key with this prefix stood for a write that no quorum had space for. */
const NO_SPACE_PREFIX = "\0short";
/** A session keeps the text of a refusal, and its size decides when sessions are evicted. */
const OUTDATED_RESTORE = "migrations have changed the state machine's version: restore it with paxos 0.7 or later";
/** For what 0.9 has let pass, so that today's limits cannot refuse it. */
const PASSED: Policy = { ...UNLIMITED, reserveKeys: MAX_KEYS, overwritesElections: true };

const ORIGINALS = new WeakMap<Entry, OldEntry>();

/** Returns the vote with operations, for the state before its instance. That state is not changed. */
export function convertVote(vote: OldEntry, state: MachineState, instanceNumber: number): Entry {
  const { updates, outputs = [], shortage: _, ...rest } = vote;
  if (updates === undefined) return rest;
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

/**
 * Applies the updates to a copy of the state under the rules of 0.9. Each becomes an operation whose outcome is fixed:
 * a refusal, or writes without limits.
 */
class Trial {
  readonly operations: Operation[] = [];
  readonly #state = new ChainState(new Members([]));
  readonly #data: MachineData | null;
  readonly #limits: OldLimits;
  #position = -1;

  constructor(state: MachineState, private readonly instanceNumber: number, { idleUpTo, now = 0, shortage }: OldEntry) {
    const { program, runs } = state;
    this.#state.restore(state.save());
    this.#state.sessions.limits = state.sessions.limits;
    this.#state.apply({ now, ...(idleUpTo !== undefined && { idleUpTo }) }, instanceNumber);
    const { store, quota } = this.#state;
    this.#data = program && new MachineData(store, program, () => runs!.version);
    this.#limits = new OldLimits(store, quota, program !== null, shortage);
  }

  get #revision(): number {
    return revisionAt(this.instanceNumber, this.#position);
  }

  /** Returns whether the entry goes on. */
  add(update: OldUpdate, output: OldOutput | null): boolean {
    const { sessions, store } = this.#state;
    const skips = update.batch?.length ?? output?.folded?.length ?? 0;
    this.#position += 1 + skips;
    if (this.#position >= POSITIONS - 1 || isInstanceFull(store)) return false;
    const isNew = update.timer !== undefined || sessions.screen(update, this.instanceNumber) === null;
    if (this.#data === null || !isCommand(update)) {
      this.operations.push(this.#write(update, isNew));
      return true;
    }
    // A new command without an output stayed pending, with all after it.
    if (isNew && output === null) return false;
    const call = invocationOf(update);
    // The combined calls shared the last of their positions, so the parts before it are empty.
    const partEnds = Array<number>(skips).fill(0);
    const base: Commit = { kind: "commit", call, writes: [], partEnds, ...(output?.isCut && { isCut: true }) };
    const commit = isNew ? this.#call(base, output!) : { ...base, failure: REFUSALS.duplicate() };
    this.operations.push("session" in call ? { ...commit, session: call.session } : commit);
    if (isNew && "session" in call) this.#record(update, commit.failure, commit.result);
    // The later commands have run on top of these writes. If the store refuses them, the code is its own.
    return !output?.writes?.length || (isNew && commit.failure?.code === failureOf(output)?.code);
  }

  #record({ session }: OldUpdate, refusal: Refusal | null | undefined, result?: string): void {
    const applied = { kind: "applied", revision: this.#revision, ...(result !== undefined && { result }) } as const;
    this.#state.sessions.record(session, this.instanceNumber, refusal ? { kind: "refused", ...refusal } : applied);
  }

  #write(update: OldUpdate, isNew: boolean): Operation {
    const { session, quota, steps, restores = false, key = "", value, expect, expectInstance } = update;
    const conditions = {
      ...(expect !== undefined && { expect }),
      ...(expectInstance !== undefined && { expectInstance }),
    };
    const write: Put | Transaction = steps === undefined
      ? { kind: "put", session, key, value, ...conditions, policy: PASSED }
      : { kind: "transaction", session, steps, restores, policy: PASSED };
    const usesLease = steps?.some((step) => step.op === "set" && (step.lease ?? step.ifLease) !== undefined);
    const origin = { kind: usesLease ? "lock" : "client" } as const;
    const refusal = isNew ? this.#limits.attempt(write, this.#revision, origin, () => this.#change(write)) : null;
    if (isNew) this.#record(update, refusal);
    // A full session table admits a renewal by its steps, and took the empty ones of a quota change for one.
    if (quota !== undefined) return { kind: "quota", session, bytes: quota, ...(steps && { steps }) };
    if (refusal === null || isRenewal(steps)) return write;
    if (!restores || this.#data === null) return { kind: "rejection", session, refusal };
    // A refused restore counted as a change of the machine's data, as every commit does.
    return { kind: "commit", session, call: { kind: "command", session, text: "" }, writes: [], failure: refusal };
  }

  /** Makes a client's changes provisionally. Returns why they are refused, or `null`. */
  #change(write: Put | Transaction): Refusal | null {
    const { store } = this.#state;
    const scope = { store, revision: this.#revision, policy: PASSED };
    if (write.kind === "put") {
      return this.#refusalOfKey(write.key) ?? unmetExpectation(write, store) ?? writeKey(scope, write.key, write.value);
    }
    for (const [at, step] of write.steps.entries()) {
      const refusal = this.#refusalOfStep(write, step);
      // The conditions of a refused step came first. Its failure must name its place in the whole transaction.
      const failure = runSteps(scope, [refusal === null ? step : { ...step, op: "check" } as Step]) ?? refusal;
      if (failure?.code === "step") {
        const code = step.op === "check" && step.key.startsWith(NO_SPACE_PREFIX) ? "shortage" : "step";
        return { code, text: failure.text.replace("steps[0]", `steps[${at}]`) };
      }
      if (failure !== null) return failure;
    }
    return null;
  }

  #refusalOfKey(key: string): Refusal | null {
    if (key === ALL_VALUES) return REFUSALS.reservedKey(key);
    return this.#data !== null && key.startsWith(MACHINE_PREFIX) ? REFUSALS.machineKey(key) : null;
  }

  #refusalOfStep(write: Transaction, step: Step): Refusal | null {
    if (step.op !== "set" && step.op !== "delete") return null;
    if (write.restores) {
      const refusal = this.#data && refusalOfWrite({ ...write, steps: [step] }, this.#data);
      return refusal && { ...refusal, text: OUTDATED_RESTORE };
    }
    if (step.op === "set" || !step.prefix) return this.#refusalOfKey(step.key);
    // Deleting a prefix was refused only if it had keys of the machine.
    const [row] = this.#state.store.rows.withPrefix(MACHINE_PREFIX.startsWith(step.key) ? MACHINE_PREFIX : step.key);
    if (this.#data === null || row === undefined) return null;
    return row[0] === MACHINE_PREFIX ? REFUSALS.machinePrefix(MACHINE_PREFIX) : this.#refusalOfKey(row[0]);
  }

  /** Completes the empty commit of a new call. */
  #call(base: Commit, given: OldOutput): Commit {
    const { writes = [], result, lacksRoom, folded } = given;
    const { call } = base;
    const hasEnded = call.kind === "timer" && this.#state.store.rows.get(call.key) === undefined;
    if (hasEnded || this.#data!.version().isRestoring) return { ...base, failure: REFUSALS.restoring() };
    const failure = failureOf(given);
    // What timers write is charged to no token.
    const token = folded === undefined && "token" in call && { token: call.token! };
    const output = { writes, ...token, ...(failure && { failure }), ...(result !== undefined && { result }) };
    const origin = this.#originOf(call, writes, failure === undefined);
    const commit = failure && writes.length === 0 ? { ...base, failure } : this.#commit(base, output, origin);
    if (call.kind !== "timer" || commit.failure === undefined) return commit;
    const { code } = commit.failure;
    const isRetried = failure ? lacksRoom || code === "unavailable" : causeOfCode(code) === "no_room";
    return isRetried ? commit : this.#endTimer(base, call.key, commit.failure, origin);
  }

  #originOf(call: Invocation, writes: readonly Write[], succeeds: boolean): Origin {
    if (call.kind === "maintenance") return { kind: isMigration(call) ? "page" : "exempt" };
    const hasKey = call.kind === "command" && call.idempotencyKey !== undefined;
    const answers = hasKey ? writes.filter(([key]) => key.startsWith(IDEMPOTENCY_PREFIX)) : [];
    const keepsOnlyAnswer = hasKey && answers.length === writes.length;
    if (call.kind !== "batch" && !keepsOnlyAnswer && runsInFullStore(callOf(call))) return { kind: "exempt" };
    const added = answers.filter(([key]) => this.#state.store.rows.get(key) === undefined);
    return { kind: "command", answerRows: succeeds ? added.length : 0 };
  }

  /** A record that did not fit was only counted, unless it had the result of an action. */
  #endTimer(base: Commit, key: string, failure: Refusal, origin: Origin): Commit {
    const { now, store: { rows } } = this.#state;
    const ending = writesToEnd(rows, key, now);
    const record = failedRow(rows.get(key)!, now, failure.text);
    const recorded = this.#commit(base, { writes: [...ending, record], failure }, origin);
    if (recorded.writes.length > 0 || record[0].startsWith(KEPT_PREFIX)) return recorded;
    const count: Write = [DROPPED_KEY, String(droppedIn(rows.get(DROPPED_KEY)?.[1]) + 1)];
    return this.#commit(base, { writes: [...ending, count], failure }, { kind: "exempt" });
  }

  /** Returns the commit with this output, or with the store's refusal of it. */
  #commit(base: Commit, output: Partial<Commit> & Pick<Commit, "writes">, origin: Origin): Commit {
    const { store } = this.#state;
    const { call } = base;
    const { result } = output;
    let { writes } = output;
    const addsHeader = this.#data!.version().isEmpty && writes.some(([, value]) => value !== null) &&
      !writes.some(([key]) => key === MACHINE_PREFIX);
    if (addsHeader) writes = [...writes, [MACHINE_PREFIX, this.#data!.firstHeader]];
    const commit = { ...base, ...output, writes, policy: PASSED };
    const failure = this.#limits.attempt(commit, this.#revision, origin, () => {
      for (const [key, value] of writes) store.write(key, value, this.#revision);
      if ("session" in call && isLong(result)) keepResult(store, call.session[1], result, this.#revision);
      return null;
    });
    return failure === null ? commit : { ...base, failure };
  }
}

function failureOf({ refusal, code = "machine", data }: OldOutput): Refusal | undefined {
  return refusal === undefined ? undefined : { code, text: refusal, ...(data && { data }) };
}

function invocationOf({ session, value, timer, token, idempotencyKey, batch }: OldUpdate): Invocation {
  const text = value ?? "";
  if (timer !== undefined) {
    return timer === MAINTENANCE_KEY ? { kind: "maintenance", text } : { kind: "timer", key: timer, text };
  }
  const caller = { session, ...(token !== undefined && { token }) };
  if (batch !== undefined) return { kind: "batch", commands: batch, ...caller };
  return { kind: "command", text, ...caller, ...(idempotencyKey !== undefined && { idempotencyKey }) };
}
