import { fromJson } from "../../node/state/json.ts";
import {
  closesMachine,
  type Layout,
  LAYOUT_KEY,
  type PendingStep,
  versionIn,
} from "../../node/machine/replicated/layout.ts";
import { headerOf, type Keys, MACHINE_PREFIX } from "../../node/machine/replicated/program.ts";
import { isRecurrenceKey } from "../../node/machine/replicated/recurrences.ts";
import { timerOf } from "../../node/machine/replicated/timer_calls.ts";
import { ALL_TIMERS } from "../../node/machine/replicated/timer_rows.ts";
import { describeThrown } from "../../node/state/machine_errors.ts";
import type { CommandPlace } from "../../node/state/state_machine.ts";
import type { Moment } from "../definition.ts";
import { momentAt, synchronous } from "../handlers.ts";
import type { Catalog } from "../keyed/catalog.ts";
import { StoredCollection } from "../keyed/collection.ts";
import type { Timers } from "../keyed/definition.ts";
import { Indexes } from "../keyed/indexes.ts";
import { Items } from "../keyed/items.ts";
import { decodeKey } from "../keyed/key_encoding.ts";
import { scanRange } from "../keyed/range.ts";
import { timerCall, timersOf } from "../keyed/timers.ts";
import type { DeclaredBuild } from "./build.ts";
import { ConvertingItems, covers } from "./converting_items.ts";
import { collectionOf, switched, withSource, withUnfilled } from "./plan.ts";

type Visitor = (id: string, text: string, isFirst: boolean) => void;

/**
 * One transaction of a migration. It writes the items together with the cursor, so each is converted exactly once. The
 * switch shares a transaction with the first page, so a migration that fails at once can still be rolled back.
 */
export class Page {
  readonly #build: DeclaredBuild;
  readonly #moment: Moment;
  readonly #timers: Timers;
  #layout: Layout;
  #calls = 0;
  /** The row that is being handled. */
  #key: string | null = null;

  constructor(private readonly catalog: Catalog, private readonly keys: Keys, place: CommandPlace) {
    this.#build = catalog.build!;
    this.#layout = catalog.layoutIn(keys);
    this.#moment = momentAt(place);
    this.#timers = timersOf(keys, catalog.definition.commands, place);
  }

  run(): void {
    const { keys, catalog: { definition: { name } } } = this;
    const { version, indexes } = this.#build;
    const from = versionIn(keys.get(MACHINE_PREFIX));
    if (from !== version) {
      this.#layout = from === null ? { indexes, unfilled: [], steps: [] } : switched(this.#layout, from, this.#build);
      keys.set(MACHINE_PREFIX, headerOf({ name, version }));
    }
    for (let step = this.#layout.steps[0]; step !== undefined; step = this.#layout.steps[0]) {
      try {
        this.#record(step, this.#advance(step.kind === "index" ? withSource(step, this.catalog) : step));
      } catch (error) {
        const where = this.#key === null ? `migration ${step.version}` : `the migration of ${this.#key}`;
        throw new Error(`${where} has failed: ${describeThrown(error)}`, { cause: error });
      }
      if (keys.isPageFull()) break;
    }
    const { steps } = this.#layout;
    const bounded = steps.some(closesMachine) ? steps : steps.map((step) => this.#withLastKey(step));
    keys.set(LAYOUT_KEY, JSON.stringify({ ...this.#layout, steps: bounded }));
  }

  /** Without a last key, commands could add items faster than the step reaches them. */
  #withLastKey(step: PendingStep): PendingStep {
    if (step.last !== undefined) return step;
    const { prefix } = new Items(this.keys, step.target);
    const [row] = scanRange(this.keys, prefix, { reverse: true, limit: 1 });
    return { ...step, last: row?.[0].slice(prefix.length) ?? "" };
  }

  /** Returns what is left of the step. */
  #advance(step: PendingStep): PendingStep | null {
    const { keys } = this;
    this.#key = null;
    if (step.kind === "run") {
      this.#call(step, this.#collections(), this.#nextMoment(), this.#timers);
      return null;
    }
    const prefix = step.kind === "eachTimer" ? ALL_TIMERS : new Items(keys, step.target).prefix;
    const within = (key: string): boolean => key.startsWith(prefix) && covers(step, key.slice(prefix.length));
    const visit = this.#visitorOf(step);
    let { after, done = 0 } = step;
    do {
      const [row] = keys.scan(after === undefined ? prefix : `${prefix}${after}\0`, within, 1);
      if (row === undefined) return null;
      const isFirst = this.#key === null;
      this.#key = row[0];
      after = row[0].slice(prefix.length);
      visit(after, row[1], isFirst);
      done++;
    } while (!keys.isPageFull());
    return { ...step, after, done };
  }

  #record({ kind, target }: PendingStep, rest: PendingStep | null): void {
    const { indexes, unfilled, steps } = this.#layout;
    this.#layout = {
      indexes,
      unfilled: kind === "index" && rest === null ? unfilled.filter((name) => collectionOf(name) !== target) : unfilled,
      steps: rest === null ? steps.slice(1) : steps.with(0, rest),
    };
  }

  #visitorOf(step: PendingStep): Visitor {
    const { keys, catalog } = this;
    const { kind, target } = step;
    if (kind === "eachTimer") return (id, text) => this.#convertTimer(step, ALL_TIMERS + id, text);
    if (kind === "walk") {
      const collections = this.#collections(target);
      return (id, text) =>
        this.#call(step, collections, [decodeKey(id), fromJson(text)], this.#nextMoment(), this.#timers);
    }
    const { steps } = this.#layout;
    const declared = catalog.collections.get(target) ?? [];
    const remaining = new ConvertingItems(keys, target, this.#build, steps.slice(1));
    const indexes = new Indexes(remaining, declared);
    if (kind === "index") {
      return (id, text) => {
        for (const { fullName } of indexes.refresh(id, remaining.converted(id, text))) {
          const { unfilled } = this.#layout;
          if (!unfilled.includes(fullName)) this.#layout = { ...this.#layout, unfilled: [...unfilled, fullName] };
        }
      };
    }
    const items = new ConvertingItems(keys, target, this.#build, steps);
    const isIndexed = declared.length > 0 && !steps.some(closesMachine);
    return (id, text, isFirst) => {
      const stored = items.advance(id, text, isFirst);
      // The conversion may have been corrected since the index was computed.
      if (isIndexed) indexes.refresh(id, remaining.converted(id, stored));
    };
  }

  #convertTimer(step: PendingStep, key: string, text: string): void {
    const { call: [name, argument], state } = timerOf([key, text], 0);
    if (name !== step.target || isRecurrenceKey(key)) return;
    const converted = this.#call(step, argument);
    if (converted === undefined && argument !== undefined) {
      throw new Error("the conversion has returned nothing: return the new argument");
    }
    const call = timerCall(name, converted, [name]);
    this.keys.set(key, state === "failed" ? JSON.stringify({ ...fromJson<object>(text), call: fromJson(call) }) : call);
  }

  #call({ id }: PendingStep, ...given: unknown[]): unknown {
    return synchronous("its function", this.#build.steps.find((step) => step.id === id)!.run(...given), "migration");
  }

  /** Each call gets an ID of its own, because it may use that as a key. */
  #nextMoment(): Moment {
    return { ...this.#moment, id: `${this.#moment.id}.${this.#calls++}` };
  }

  /** The collections have no indexes, because those functions expect the items of the newest version. */
  #collections(walked?: string): Record<string, StoredCollection> {
    const written = new Set<string>();
    const open = (items: Items): StoredCollection =>
      new StoredCollection(items, (id, text) => {
        if (items.name === walked && text !== null && items.keyOf(id) !== this.#key) {
          throw new Error(
            `walk cannot set other keys of ${walked}, which it might visit again: use another collection`,
          );
        }
        new Indexes(items).write(id, text);
        if (!written.has(items.name)) this.#layout = withUnfilled(this.#layout, this.#build.version, items.name);
        written.add(items.name);
      });
    const names = [...this.catalog.collections.keys()];
    return Object.fromEntries(names.map((name) => [name, open(new Items(this.keys, name))]));
  }
}
