import { LAYOUT_KEY, MACHINE_PREFIX } from "../machine_keys.ts";
import type { Contents } from "../../store/rows/contents.ts";
import { isBefore } from "../../common/key_order.ts";
import type { Row } from "../../store/steps.ts";
import type { Store } from "../../store/store.ts";
import type { DataVersion } from "../deploys/data_version.ts";
import { blockerOf, isClosedBy, type PendingStep, stepsAhead } from "../deploys/layout.ts";
import { type IndexFunction, type IndexOutage, type Program, TIMERS } from "../program.ts";
import { ALL_KEYS, type IndexEntries, type IndexSource, itemKeyOf, keysOf } from "./layers.ts";
import { MAX_MISFITS } from "./misfit_counts.ts";
import { DerivedIndex } from "./derived_index.ts";

/** A scan waits if more items are marked, as on a node that has just caught up. No command writes this many. */
const MAX_BACKLOG = 100_000;

/**
 * The indexes that a node computes from its own build. They are neither saved nor replicated. This class finds the
 * items whose entries may have changed, through a write, a page of a migration, a transfer or a restore.
 *
 * @internal
 */
export class DerivedIndexes implements IndexSource {
  /** Whether the checks may skip written items, because only this node's build has written them, with `set`. */
  #trustsWrites = false;
  #tasks: readonly DerivedIndex[] = [];
  #all: readonly DerivedIndex[] = [];
  /** What the indexes were last brought in line with. */
  #seen: Readonly<{ contents: Contents; data: DataVersion; conversions: readonly PendingStep[] }> | null = null;

  constructor(
    private readonly store: Store,
    private readonly program: Program,
    private readonly dataVersion: () => DataVersion,
  ) {}

  /** The indexes, without the checks. The list is empty while this node's build cannot use the data. */
  get all(): readonly DerivedIndex[] {
    return this.tasks.length === 0 ? this.tasks : this.#all;
  }

  /** The indexes and the checks of schemas. */
  get tasks(): readonly DerivedIndex[] {
    if (this.program.indexes.length > 0 || this.program.checks.length > 0) this.#followStore();
    return this.#tasks;
  }

  get bytes(): number {
    return this.#all.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Why some index cannot be read now; `null` if all can. */
  get outage(): IndexOutage | null {
    let outage: IndexOutage | null = null;
    for (const index of this.tasks) {
      if (index.isCheck) continue;
      if (index.halt === null && isBehind(index)) return "building";
      if (index.failure !== null) outage = "failed";
    }
    return outage;
  }

  open(definition: IndexFunction): IndexEntries | IndexOutage {
    if (definition === ALL_KEYS) return keysOf(this.store.rows);
    const index = this.all.find((index) => index.definition === definition);
    if (index?.halt) return "failed";
    return index === undefined || isBehind(index) ? "building" : index.open();
  }

  /** Does all the work at once, for a machine without a node. */
  finish(indexes: readonly DerivedIndex[] = this.all): void {
    for (const index of indexes) {
      do {
        // Small batches let a check pause at its limit.
        const items = index.due(index.isCheck ? MAX_MISFITS : Infinity);
        index.compute(items, () => true);
        index.commit(items);
      } while (index.hasWork);
    }
  }

  /** Call this when a call has exceeded its limit. Returns the index that it was bringing up to date, if any. */
  takeInterrupted(): IndexFunction | null {
    const index = this.#all.find(({ isComputing }) => isComputing);
    if (index === undefined) return null;
    index.isComputing = false;
    index.isLagging = index.backlog > 0;
    return index.definition;
  }

  readonly #mark = ([key]: Row): void => {
    // A restore or a migration begins with one of these rows, and writes items without `set`.
    if (key === MACHINE_PREFIX || key === LAYOUT_KEY) this.#trustsWrites = false;
    for (const index of this.#tasks) {
      const item = itemKeyOf(index.definition, key);
      if (item !== null) index.mark(item, this.#trustsWrites);
    }
  };

  /** Brings the indexes in line with the store. It sets `#seen` last, so that it can be interrupted and repeated. */
  #followStore(): void {
    const { contents } = this.store;
    const data = this.dataVersion();
    const seen = this.#seen;
    if (contents === seen?.contents && data === seen.data) return;
    this.#trustsWrites = false;
    const steps = this.#stepsAhead(data);
    const conversions = steps?.filter(({ kind }) => kind === "each") ?? [];
    const isProgress = contents === seen?.contents && this.#tasks.length > 0 &&
      conversions.every((step) => seen.conversions.some((old) => continues(step, old)));
    if (steps === null) this.#tasks = [];
    else if (!isProgress) this.#tasks = this.#create(contents);
    else for (const old of seen.conversions) this.#markPassed(old, conversions.find(({ id }) => id === old.id));
    if (data.isEmpty || (data.version === this.program.model.version && (data.isOwn || steps?.length === 0))) {
      this.#tasks = this.#tasks.filter(({ definition }) => !definition.isForMigration);
    }
    this.#all = this.#tasks.filter(({ isCheck }) => !isCheck);
    // An `eachTimer` closes the machine, but changes no item, so it is no reason to delay a comparison with the build.
    const ofItems = steps?.filter(({ kind }) => kind !== "eachTimer");
    for (const index of this.#tasks) {
      // The names of the checks of timers and actions start with a dot.
      const collection = index.definition.name.split(".")[0] || TIMERS;
      index.awaitsMigration = isClosedBy(index.findsMisfits ? ofItems! : steps!, collection);
      index.awaitsWalk = steps!.some(({ kind, target, uses = [target] }) =>
        kind === "walk" && uses.includes(collection)
      );
      index.convertedBy = conversions.findLast(({ target }) => target === collection)?.version;
    }
    contents.rowListeners.add(this.#mark);
    this.#trustsWrites = data.isOwn && steps?.length === 0;
    this.#seen = { contents, data, conversions };
  }

  #create({ rows }: Contents): DerivedIndex[] {
    const { indexes, checks } = this.program;
    return [...indexes, ...checks].map((definition) => new DerivedIndex(definition, rows, checks.includes(definition)));
  }

  /** Returns `null` if no steps lead from the data to the build. */
  #stepsAhead({ version, layout, isEmpty, isRestoring }: DataVersion): readonly PendingStep[] | null {
    if (isEmpty) return [];
    const { model } = this.program;
    const kind = blockerOf(model, version, layout)?.kind;
    return isRestoring || kind === "older" || kind === "mistake" ? null : stepsAhead(layout, version, model);
  }

  /**
   * Marks the items that a conversion has passed since `old`. A page does not write the items that the proposer's
   * conversion leaves unchanged, but this node's conversion may differ, and it has indexed its own result.
   */
  #markPassed(old: PendingStep, rest: PendingStep | undefined): void {
    const prefix = `${MACHINE_PREFIX}${old.target}/`;
    if (!this.#tasks.some(({ definition }) => definition.prefix === prefix)) return;
    const mark = (first = "", last?: string): void => {
      for (const row of this.store.rows.from(prefix + first)) {
        const [key] = row;
        if (!key.startsWith(prefix) || (last !== undefined && isBefore(prefix + last, key))) return;
        this.#mark(row);
      }
    };
    if (rest === undefined) return mark(old.after, old.last);
    if (rest.after !== old.after) mark(old.after, rest.after);
    if (rest.last !== old.last) mark(rest.last);
  }
}

function isBehind({ isPopulating, isLagging, backlog }: DerivedIndex): boolean {
  return isPopulating || isLagging || backlog > MAX_BACKLOG;
}

/** Returns whether a step is the remainder of an `old` one after zero or more pages. */
function continues({ id, after = "", last }: PendingStep, old: PendingStep): boolean {
  return id === old.id && last === (old.last ?? last) && !isBefore(after, old.after ?? "");
}
