import { invariant } from "../../../paxos/chain/invariant.ts";
import { FULL_INSTANCE_WEIGHT, MAX_KEYS } from "../../../store/limits.ts";
import type { Output, SingleCall } from "../../../store/operations.ts";
import { markOf, type Refusal } from "../../../store/refusals.ts";
import type { CommandPlace } from "../../../store/state_machine.ts";
import { dueWork } from "../../deploys/data_version.ts";
import type { Rollout } from "../../deploys/rollout.ts";
import { IndexOverlay } from "../../indexes/layers.ts";
import { looksBuiltIn } from "../built_ins.ts";
import { callOf } from "../call.ts";
import { nameOf } from "../call_names.ts";
import {
  describeBuiltInError,
  describeThrown,
  describeWithoutValues,
  refusalOf,
  revealingText,
} from "../machine_errors.ts";
import { isMigration } from "../maintenance_updates.ts";
import type { MachineNode } from "../runtime_node.ts";
import { Workspace } from "../workspace.ts";
import { KeptAnswers } from "./kept_answers.ts";
import { failed, runCommand, withinLimit, writesToEnd } from "./outputs.ts";
import { Overlay } from "./overlay.ts";

export type PageLimits = Readonly<{ ms: number; writes: number; bytes: number }>;

/** What is known about an entry before its calls run. */
interface Outlook {
  /** Its cluster time. */
  readonly now: number;
  /** Whether it has a migration's page. */
  readonly migrates: boolean;
  /** Whether no quorum has disk space or memory to spare. */
  readonly lacksSpace: boolean;
  readonly idempotencyTtlMs: () => number;
  readonly pageLimits: () => PageLimits;
  /** Returns the refusal for an error that a deploy explains. */
  readonly refusalInDeploy: (error: unknown) => Refusal | null;
}

/** What `hasSpace` leaves free. It covers a shared claim, and the revisions of each row, which outputs lack. */
const SPARE = { bytes: 5000, bytesPerRow: 100, keys: 1000 };
/** The weight of a read is divided by this before it counts towards a full instance, because reads are cheaper. */
const READS_PER_CHANGE = 10;

/**
 * Runs the calls of an entry that is not chosen yet, each on the writes of those before it. It may be interrupted
 * anywhere, and must not be used afterwards.
 */
export class Speculation {
  readonly #rows: Overlay;
  readonly #indexes: IndexOverlay;
  /** Created for the first command with an idempotency key. */
  #keptAnswers: KeptAnswers | undefined;
  readonly #version: number;
  readonly #switches: boolean;
  #freeBytes: number;
  /** The weight of what the calls have read, as it counts towards a full instance. */
  #weight = 0;

  constructor(
    private readonly node: MachineNode,
    private readonly rollout: Rollout,
    private readonly outlook: Outlook,
  ) {
    const { quota, store, indexes, dataVersion } = node.state;
    this.#rows = new Overlay(store.rows);
    this.#indexes = new IndexOverlay(indexes, { peek: (key) => this.#rows.get(key)?.[1] ?? null });
    this.#version = dataVersion.version;
    this.#switches = outlook.migrates && rollout.work === "switch";
    this.#freeBytes = outlook.lacksSpace ? 0 : Math.max(quota - store.bytes, 0);
  }

  get #answers(): KeptAnswers {
    const { node: { state: { store, program } }, outlook: { now, idempotencyTtlMs } } = this;
    return this.#keptAnswers ??= new KeptAnswers(this.#rows, store.rows, program, now, idempotencyTtlMs());
  }

  /** Whether the store is sure to take the writes so far, and a few more. */
  get hasSpace(): boolean {
    const { size } = this.#rows;
    return this.#freeBytes >= SPARE.bytes + size * SPARE.bytesPerRow &&
      this.node.state.store.rows.size + size + SPARE.keys <= MAX_KEYS;
  }

  /**
   * Returns whether this entry leaves a call out: a timer that has run or was cancelled, or any command beside a
   * switch, which may let it run. A switch itself waits until its build has checked the latest writes.
   */
  leavesOut(call: SingleCall): boolean {
    if (this.#switches) return !isMigration(call) || this.rollout.trial.hasBacklog;
    return call.kind === "timer" && this.#rows.get(call.key) === undefined;
  }

  /**
   * Counts an output of this size, and returns whether the entry must end. It does if the store may refuse these
   * writes, because later calls would have run on writes that never take effect. It also ends after a migration's page
   * that may remove the blocker, for which later commands of this entry would still be refused.
   */
  endsAfter(call: SingleCall, { writes }: Output, bytes: number): boolean {
    if (writes.some(([, value]) => value !== null)) this.#freeBytes -= bytes;
    if (isMigration(call) && this.rollout.blocker !== null) return true;
    return this.#weight >= FULL_INSTANCE_WEIGHT || this.#freeBytes < 0;
  }

  /** Returns the output of a command that must not run because of its idempotency key; otherwise `null`. */
  keptOutput(call: SingleCall): Output | null {
    return call.kind === "command" && call.idempotencyKey !== undefined ? this.#answers.screen(callOf(call)) : null;
  }

  /** `elapsedMs` measures this call. */
  run(call: SingleCall, place: CommandPlace, elapsedMs: () => number): Output {
    this.#assertVersion(call);
    const keys = new Workspace(this.#rows, true).prepare(this.#indexes, this.#version);
    keys.hasSpace = this.hasSpace;
    if (call.kind === "maintenance") this.#limitPage(keys, call, elapsedMs);
    // A migration or a retry may have changed the timer since it was picked.
    const text = call.kind === "timer" ? this.#rows.get(call.key)![1] : call.text;
    let output: Output;
    try {
      const current = text === call.text ? call : { ...call, text };
      output = withinLimit(runCommand(this.node.state.program, keys, current, place), call, place);
    } catch (error) {
      output = failed(this.outlook.refusalInDeploy(error) ?? this.#refusalFor(error, call));
    }
    if (call.kind === "command" && call.idempotencyKey !== undefined) {
      const kept = this.#answers.writeFor(callOf(call), output);
      if (kept !== null) output = withinLimit({ ...output, writes: [...output.writes, kept] }, call, place);
    }
    this.#weight += keys.weight / READS_PER_CHANGE;
    const endsTimer = call.kind === "timer" && output.failure !== undefined && output.failure.code !== "unavailable";
    this.#rows.add(endsTimer ? writesToEnd(this.#rows, call.key, place.now) : output.writes);
    for (const [key] of output.writes) this.#indexes.mark(key);
    return output;
  }

  #limitPage(keys: Workspace, call: SingleCall, elapsedMs: () => number): void {
    const page = this.outlook.pageLimits();
    if (isMigration(call)) keys.pageBytes = page.bytes;
    // V8 would allocate a function that is assigned directly in the old generation, where it keeps the call's data.
    const endsPage = (writes: number): boolean => elapsedMs() >= page.ms || writes >= page.writes;
    keys.endsPage = endsPage;
    keys.storedVerdictOn = this.rollout.trial.verdictOn;
  }

  /** Returns the refusal of a call that has thrown, and logs a bug in the machine's code. */
  #refusalFor(error: unknown, call: SingleCall): Refusal {
    const { instanceNumber, out, options: { showsErrors, hasSecret } } = this.node;
    const refusal = refusalOf(error);
    const name = nameOf(callOf(call));
    // A `CallError` hides the reason of a bug, so the library's own errors, as for a misfit, belong in the log too.
    const mistake = markOf(error).code === "machine_failed" ? `${name}: ${refusal.text}` : describeBuiltInError(error);
    if (mistake !== null) {
      const subject = `the state machine has made a mistake in instance ${instanceNumber}`;
      const redactedText = `${subject}: ${name}: ${describeWithoutValues(error)}`;
      out.put({ kind: "trouble", text: `${subject}: ${mistake}`, redactedText });
    }
    // Only an operator sees the refusal of a timer, so that one gets the full description of the error. A client must
    // not learn the causes that an error wraps.
    const hasClient = call.kind === "command";
    if (!hasClient && refusal.code === "machine") return { ...refusal, text: describeThrown(error) };
    const hidesData = hasSecret && !showsErrors && hasClient;
    const text = (showsErrors && revealingText(error)) || (hidesData && markOf(error).redactedText) || refusal.text;
    return { ...refusal, text };
  }

  /**
   * Asserts C12 and C17 of safety.md. Built-in calls are exempt, because they are the means to repair a halted
   * migration.
   */
  #assertVersion(call: SingleCall): void {
    const data = this.node.state.dataVersion;
    if (isMigration(call)) invariant(dueWork(data) !== null, "a build migrates only data that needs its steps");
    else if (call.kind !== "maintenance" && !looksBuiltIn(callOf(call))) {
      invariant(data.blocker === null, "a build runs calls only on data that records it and its version");
    }
  }
}
