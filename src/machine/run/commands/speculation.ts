import type { Entry, Output, Update } from "../../../store/entry.ts";
import { Workspace } from "../workspace.ts";
import { READS_PER_CHANGE, runCommand, withinLimit, writesToEnd } from "./outputs.ts";
import { nameOf } from "../call_names.ts";
import { describeThrown, revealingText } from "../machine_errors.ts";
import { markOf, refusedOutput } from "../../../store/refusals.ts";
import type { CommandPlace } from "../../../store/state_machine.ts";
import { Overlay } from "./overlay.ts";
import { hasEnded } from "../../timers/timer_rows.ts";
import { KeptAnswers } from "./kept_answers.ts";
import { FULL_INSTANCE_WEIGHT, MAX_KEYS } from "../../../store/limits.ts";
import type { MachineNode } from "../runtime_node.ts";
import type { Rollout } from "../../deploys/rollout.ts";
import type { Speculation } from "./command_source.ts";
import { dueWork } from "../../deploys/data_version.ts";
import { invariant } from "../../../paxos/chain/invariant.ts";
import { isMaintenance, isMigration } from "../maintenance_updates.ts";
import { IndexOverlay } from "../../indexes/layers.ts";
import { callOf } from "../call.ts";
import { looksBuiltIn, rowNamedBy } from "../built_ins.ts";

export type PageLimits = Readonly<{ ms: number; writes: number; bytes: number }>;

/** What `hasRoom` leaves free. It covers a shared claim, and the revisions of each row, which outputs lack. */
const SPARE = { bytes: 5000, bytesPerRow: 100, keys: 1000 };

/** Runs commands on an overlay of the store. */
export class KeyedSpeculation implements Speculation {
  readonly #rows: Overlay;
  readonly #indexes: IndexOverlay;
  readonly #answers: KeptAnswers;
  readonly #version: number;
  readonly #switches: boolean;
  #freeBytes: number;
  /** The weight of what the commands have read, as it counts towards a full instance. */
  #weight = 0;

  constructor(
    private readonly state: MachineNode["state"],
    private readonly rollout: Rollout,
    { shortage, updates }: Entry,
    private readonly page: PageLimits,
    idempotencyTtlMs: number,
    private readonly options: Pick<MachineNode["options"], "showsErrors" | "hasSecret"> = {},
  ) {
    const { quota } = state;
    this.#rows = new Overlay(state.store.rows);
    this.#indexes = new IndexOverlay(state.indexes, { peek: (key) => this.#rows.get(key)?.[1] ?? null });
    this.#version = state.dataVersion.version;
    this.#answers = new KeptAnswers(this.#rows, quota, idempotencyTtlMs, state.runner.program);
    this.#switches = rollout.work === "switch" && updates!.some(isMigration);
    this.#freeBytes = shortage ? 0 : Math.max(quota - state.store.bytes, 0);
  }

  get hasRoom(): boolean {
    const { size } = this.#rows;
    return this.#freeBytes >= SPARE.bytes + size * SPARE.bytesPerRow &&
      this.state.store.rows.size + size + SPARE.keys <= MAX_KEYS;
  }

  /** If this entry switches the data's version, other commands stay pending: the switch may let them run. */
  postpones(update: Update): boolean {
    return this.#switches && !isMigration(update);
  }

  /**
   * Ends the entry if the store may refuse these writes, because later commands would have run on writes that never
   * take effect. Also ends it after a migration's page that may remove the blocker, for which later commands of this
   * entry would still be refused.
   */
  endsAfter(update: Update, output: Output | null, bytes: number): boolean {
    if (output?.writes?.some(([, value]) => value !== null)) this.#freeBytes -= bytes;
    const mayOpen = isMigration(update) && this.rollout.blocker !== null;
    if (isMaintenance(update) && rowNamedBy(callOf(update))?.endsEntry) return true;
    return this.#weight >= FULL_INSTANCE_WEIGHT || this.#freeBytes < 0 || mayOpen;
  }

  screen(update: Update): Output | null {
    return update.idempotencyKey === undefined ? null : this.#answers.screen(update);
  }

  run(update: Update, place: CommandPlace, elapsedMs: () => number): Output | null {
    const { timer } = update;
    if (hasEnded(this.#rows, update)) return null;
    this.#assertVersion(update);
    const keys = new Workspace(this.#rows, true);
    const { runner } = this.state;
    keys.prepare(this.#indexes, this.#version);
    keys.hasRoom = this.hasRoom;
    if (isMigration(update)) keys.pageBytes = this.page.bytes;
    // V8 would allocate a function that is assigned directly in the old generation, where it keeps the call's data.
    const endsPage = (writes: number): boolean => elapsedMs() >= this.page.ms || writes >= this.page.writes;
    keys.endsPage = endsPage;
    // A migration or a retry may have changed the timer since it was picked.
    const value = timer && this.#rows.get(timer)?.[1];
    let output: Output;
    try {
      output = withinLimit(
        runCommand(runner.program, keys, value && value !== update.value ? { ...update, value } : update, place),
      );
    } catch (error) {
      const refusal = runner.refusalFor(error, nameOf(callOf(update)));
      const { showsErrors, hasSecret } = this.options;
      const hidesData = hasSecret && !showsErrors && timer === undefined;
      const reason = (showsErrors && revealingText(error)) || (hidesData && markOf(error).redactedText) || refusal.text;
      // Only a timer's refusal gets the full description of the error, because it is stored for an operator. A client
      // must not learn the causes that an error wraps.
      const isExplained = timer !== undefined && refusal.code === "machine";
      output = refusedOutput({ ...refusal, text: isExplained ? describeThrown(error) : reason });
    }
    if (update.idempotencyKey !== undefined) {
      const kept = this.#answers.writesFor(update, output, place.now);
      output = withinLimit({ ...output, writes: [...output.writes ?? [], ...kept] });
    }
    this.#weight += keys.weight / READS_PER_CHANGE;
    const endsTimer = timer !== undefined && output.code !== "unavailable";
    this.#rows.add(output.writes ?? (endsTimer ? writesToEnd(this.#rows, timer, place.now) : []));
    for (const [key] of output.writes ?? []) this.#indexes.mark(key);
    return output;
  }

  /** Asserts C12 of safety.md. Built-in calls are exempt, because they are the means to repair a halted migration. */
  #assertVersion(update: Update): void {
    const data = this.state.dataVersion;
    if (isMigration(update)) invariant(dueWork(data) !== null, "a build migrates only data that needs its steps");
    else if (!isMaintenance(update) && !looksBuiltIn(callOf(update))) {
      invariant(data.blocker === null, "a build runs calls only on data of its own version");
    }
  }
}
