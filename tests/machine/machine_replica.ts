// The store and indexes of one node, for tests that decide when each call, page and slice runs.
import { Call } from "../../src/machine/run/call.ts";
import { type DataVersion, dataVersionReader } from "../../src/machine/deploys/data_version.ts";
import { DerivedIndexes } from "../../src/machine/indexes/derived_indexes.ts";
import { watchedKey } from "../../src/machine/indexes/reader.ts";
import { type Program, programOf } from "../../src/machine/program.ts";
import type { ReadSet } from "../../src/machine/run/queries/read_set.ts";
import { type Rows, Workspace } from "../../src/machine/run/workspace.ts";
import type { Write } from "../../src/store/operations.ts";
import type { Row } from "../../src/store/steps.ts";
import { Store } from "../../src/store/store.ts";
import { assert } from "../assert.ts";
import type { AnyMachine } from "./machines.ts";

const PLACE = { instanceNumber: 1, position: 0, now: 0 };

export class MachineReplica {
  readonly store = new Store();
  readonly program: Program;
  readonly data: () => DataVersion;
  readonly indexes: DerivedIndexes;

  constructor(machine: AnyMachine, rows: readonly Row[] = []) {
    this.program = programOf(machine)!;
    this.store.rows.load(rows);
    this.data = dataVersionReader(this.store, () => 1, this.program);
    this.indexes = new DerivedIndexes(this.store, this.program, this.data);
  }

  get rows(): readonly Row[] {
    return this.store.rows.list;
  }

  workspace(rows: Rows = this.store.rows, isWritable = true, maxWeight?: number): Workspace {
    const keys = new Workspace(rows, isWritable, maxWeight);
    keys.indexes = this.indexes;
    return keys;
  }

  apply(writes: readonly Write[], ending: "commit" | "rollBack" = "commit"): void {
    for (const [key, value] of writes) this.store.write(key, value, 1);
    this.store.rows[ending]();
  }

  /** Returns the writes of a command, without applying them. */
  run(call: unknown[], keys = this.workspace()): Write[] {
    keys.run(
      this.program,
      new Call("command", JSON.stringify(call)),
      () => this.program.command(keys, { kind: "command", session: [0, "", 0], text: JSON.stringify(call) }, PLACE),
    );
    return keys.writes;
  }

  do(...call: unknown[]): void {
    this.apply(this.run(call));
  }

  ask(call: unknown[], reads?: ReadSet): unknown {
    const keys = this.workspace();
    keys.reads = reads;
    const query = new Call("query", JSON.stringify(call));
    return JSON.parse(keys.run(this.program, query, () => this.program.query(keys, query.text, PLACE)) ?? "null");
  }

  /** Returns the writes of the next page, without applying them. */
  page(endsPage?: () => boolean): Write[] {
    const keys = this.workspace();
    keys.endsPage = endsPage;
    this.program.migrate(keys, PLACE);
    return keys.writes;
  }

  /** Switches to the build's version, and runs all pages. */
  migrate(): this {
    let pages = 0;
    do {
      assert(pages++ < 1000, "the migration does not end");
      this.apply(this.page());
    } while (this.data().layout.steps.length > 0);
    return this;
  }

  /** Computes this many items of each index, out of more that are due. Returns what live queries would be told. */
  slice(size: number): string[] {
    return this.indexes.all.flatMap((index) => {
      const items = index.due(size + 2);
      index.compute(items, (position) => position < size);
      return index.commit(items).map((entry) => watchedKey(index.definition, entry));
    });
  }
}
