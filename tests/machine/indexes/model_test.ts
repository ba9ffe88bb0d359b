// Compares an index with a full scan, while everything that can change it happens in random order.
import { collection, each, machine, type MigrationStep, walk } from "../../../src/machine/machine.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { Overlay } from "../../../src/machine/run/commands/overlay.ts";
import { IndexOverlay } from "../../../src/machine/indexes/layers.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../../src/machine/machine_keys.ts";
import { ReadSet } from "../../../src/machine/run/queries/read_set.ts";
import type { Write } from "../../../src/store/operations.ts";
import { Contents } from "../../../src/store/rows/contents.ts";
import { isBefore } from "../../../src/common/key_order.ts";
import { assertEquals, assertThrows } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { MachineReplica } from "../machine_replica.ts";

/** In ascending order. A value whose position is beyond them is left out of the index. */
const PARTS = ["", false, true, -1e30, -0.5, 0, 0.25, 7, "a!"];
const positionOf = (value: number) => value % (PARTS.length + 1);

type Selection = { low: number; high: number; limit: number; reverse: boolean };
type Action = Selection | [id: number, value: number | null];
type Step = { kind: "each" | "walk"; adds: number };

const inIndex = ({ low, high }: Selection) => ({ from: [PARTS[low]!], before: [PARTS[high]!] }) as const;
const inCollection = ({ low, high }: Selection) => ({ from: 2 * low, before: 2 * high });

/** Unless it `converts`, the build's `each` leaves all items as they are, so its pages do not write them. */
function machineWith(versions: readonly Step[][], converts = true) {
  const declare = ({ kind, adds }: Step): MigrationStep =>
    kind === "each"
      ? each("items", (value: number) => converts ? value + adds : value)
      : walk<number>("items", ({ items }, [id, value]) => value % 4 ? items!.set(id, value + adds) : items!.delete(id));
  const keyOf = (value: number) => positionOf(value) < PARTS.length ? [PARTS[positionOf(value)]!] as const : null;
  const Machine = machine({
    name: "model",
    versions: Object.fromEntries(versions.map((steps, count) => [count + 2, { data: steps.map(declare), calls: {} }])),
    collections: { items: collection<number, number>().index("byPart", keyOf) },
    commands: {
      // The comparison is in the command, so that it covers the writes that nobody else can see yet.
      act({ items }, actions: Action[]) {
        for (const action of actions) {
          if (Array.isArray(action)) {
            if (action[1] === null) items.delete(action[0]);
            else items.set(action[0], action[1]);
            continue;
          }
          const { low, high, limit, reverse } = action;
          const expected = items.scan().filter(([, value]) => positionOf(value) >= low && positionOf(value) < high);
          expected.sort(([, a], [, b]) => positionOf(a) - positionOf(b));
          if (reverse) expected.reverse();
          assertEquals(
            items.byPart.scan({ ...inIndex(action), limit, reverse }).join(" "),
            expected.slice(0, limit).join(" "),
          );
          assertEquals(items.byPart.count(inIndex(action)), expected.length);
          assertEquals(items.count(inCollection(action)), items.scan(inCollection(action)).length);
        }
      },
    },
    queries: {
      page: ({ items }, given: Selection) =>
        items.byPart.scan({ ...inIndex(given), limit: given.limit, reverse: given.reverse }).map(([id]) => id).join(),
      entries: ({ items }, given: Selection) => items.byPart.count(inIndex(given)),
      items: ({ items }, given: Selection) => items.count(inCollection(given)),
    },
  });
  return new Machine();
}

class Model {
  readonly #versions: Step[][] = [];
  #serving = new MachineReplica(machineWith([])).migrate();
  /** A node with the next version, which computes its index before the switch. */
  #waiting: MachineReplica | null = null;
  #backup = this.#serving.rows;
  /** The queries that no change has invalidated. */
  #live: { call: unknown[]; answer: unknown; reads: ReadSet }[] = [];

  constructor(private readonly random: Random, private readonly seen: Set<string>) {}

  turn(): void {
    const { random } = this;
    this.#deploy();
    if (random.chance(0.01)) this.#transfer();
    if (random.chance(0.05)) this.#backup = this.#serving.rows;
    if (random.chance(0.02)) this.#restore();
    const { blocker, layout } = this.#serving.data();
    if (blocker?.kind === "closed") this.seen.add("walk");
    if (blocker !== null || (layout.steps.length > 0 && random.chance(0.2))) this.#page();
    if (random.chance(0.4)) this.#invalidate(this.#serving.slice(1 + random.below(15)));
    if (this.#serving.data().blocker !== null) return;
    if (this.#serving.indexes.outage === "building") {
      assertThrows(() => this.#serving.ask(["entries", this.#selection()]), Error, "is being filled");
      this.#apply(this.#serving.run(["act", [this.#write()]]));
      this.seen.add("write while indexing");
    } else {
      this.#checkLiveQueries();
      this.#runEntry();
    }
  }

  #selection(): Selection {
    const { random } = this;
    return { low: random.below(5), high: 3 + random.below(6), limit: random.below(8), reverse: random.chance(0.5) };
  }

  #write(): Action {
    return [this.random.below(18) - 1, this.random.chance(0.25) ? null : this.random.below(40)];
  }

  #apply(writes: readonly Write[], ending: "commit" | "rollBack" = "commit"): void {
    for (const replica of [this.#serving, this.#waiting]) replica?.apply(writes, ending);
    if (ending === "commit") this.#invalidate(writes.map(([key]) => key));
    else this.seen.add("rollback");
  }

  /** Follows `LiveQueries.changed`. */
  #invalidate(keys: readonly string[]): void {
    const isAffected = ({ keys, ranges }: ReadSet, key: string) =>
      key === MACHINE_PREFIX || (key !== LAYOUT_KEY && keys.has(key)) ||
      ranges.some(({ start, end }) => !isBefore(key, start) && isBefore(key, end));
    this.#live = this.#live.filter(({ reads }) => !keys.some((key) => isAffected(reads, key)));
  }

  #deploy(): void {
    const { random } = this;
    if (this.#waiting === null && random.chance(0.03)) {
      const step = (): Step => ({ kind: random.chance(0.25) ? "walk" : "each", adds: random.below(4) });
      this.#versions.push(Array.from({ length: random.below(3) }, step));
      this.#waiting = new MachineReplica(machineWith(this.#versions), this.#serving.rows);
    }
    this.#waiting?.slice(3);
    if (this.#waiting?.indexes.outage !== null || random.chance(0.7)) return;
    this.#serving = this.#waiting;
    this.#waiting = null;
    this.#page();
    this.seen.add("switch");
  }

  #page(): void {
    const { indexes, indexes: { outage }, program, rows } = this.#serving;
    let proposer = this.#serving;
    if (this.random.chance(0.3)) {
      proposer = new MachineReplica(machineWith(this.#versions.slice(0, program.model.version - 1), false), rows);
      this.seen.add("page of another build");
    }
    this.#apply(proposer.page(() => this.random.chance(0.2)));
    if (outage === null) assertEquals(indexes.outage, null, "a page has taken the index offline");
  }

  /** The serving node misses a write, and gets it with a copy of the store. */
  #transfer(): void {
    const { store, rows } = this.#serving;
    const writes = this.#serving.data().blocker === null ? this.#serving.run(["act", [this.#write()]]) : [];
    store.contents = new Contents();
    store.rows.load(rows);
    this.#apply(writes);
    this.#live = [];
    this.seen.add("transfer");
  }

  #restore(): void {
    this.#apply([[MACHINE_PREFIX, `restoring 0123abcd ${this.#serving.data().version}`]]);
    // A node that catches up may apply the whole restore before it looks at its indexes.
    if (this.random.chance(0.5)) this.#serving.slice(1);
    const wanted = new Map<string, string | null>(this.#serving.rows.map(([key]) => [key, null]));
    for (const [key, value] of this.#backup) wanted.set(key, value);
    this.#apply([...wanted].filter(([key, value]) => this.#serving.store.rows.get(key)?.[1] !== value));
    this.seen.add("restore");
  }

  #checkLiveQueries(): void {
    // Until then, a slice has yet to report the change.
    if (this.#serving.indexes.all[0]!.backlog === 0) {
      for (const { call, answer } of this.#live) {
        assertEquals(this.#serving.ask(call), answer, `${JSON.stringify(call)} has missed a change`);
        this.seen.add(`live ${call[0]}`);
      }
    }
    const call = [this.random.pick(["page", "entries", "items"]), this.#selection()];
    const reads = new ReadSet();
    this.#live = [...this.#live.slice(-8), { call, reads, answer: this.#serving.ask(call, reads) }];
  }

  /** Runs commands on top of each other, as `KeyedSpeculation` does. The entry may lose, or be rolled back. */
  #runEntry(): void {
    const { random } = this;
    const rows = new Overlay(this.#serving.store.rows);
    const indexes = new IndexOverlay(this.#serving.indexes, this.#serving.workspace(rows));
    const outputs = Array.from({ length: random.below(4) }, () => {
      const actions = Array.from(
        { length: random.below(5) },
        () => random.chance(0.5) ? this.#selection() : this.#write(),
      );
      const writes = this.#serving.run(["act", actions], Object.assign(this.#serving.workspace(rows), { indexes }));
      rows.add(writes);
      for (const [key] of writes) indexes.mark(key);
      return writes;
    });
    if (this.#serving.data().layout.steps.length > 0) this.seen.add("entry during a conversion");
    if (random.chance(0.8)) this.#apply(outputs.flat(), random.chance(0.15) ? "rollBack" : "commit");
  }
}

sampledTest("index scans, counts and live queries agree with a full scan, whatever happens while indexing", (scale) => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= scale(3, 60); seed++) {
    const model = new Model(new Random(seed), seen);
    try {
      for (let turn = 0; turn < 250; turn++) model.turn();
    } catch (cause) {
      throw new Error(`seed ${seed} has failed`, { cause });
    }
  }
  assertEquals([...seen].sort(), [
    "entry during a conversion",
    "live entries",
    "live items",
    "live page",
    "page of another build",
    "restore",
    "rollback",
    "switch",
    "transfer",
    "walk",
    "write while indexing",
  ]);
});
