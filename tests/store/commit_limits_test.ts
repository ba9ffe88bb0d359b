// The limits of the store apply to a commit as its proposer's policy says.
import { collection, machine } from "../../src/machine/machine.ts";
import { Commits } from "../../src/machine/run/commands/commits.ts";
import { MachineState } from "../../src/machine/run/machine_state.ts";
import { migrationCall } from "../../src/machine/run/maintenance_updates.ts";
import { DEFAULT_QUOTA_BYTES, MAX_CHANGE_BYTES, MAX_KEYS, MAX_LEASE_BYTES } from "../../src/store/limits.ts";
import { Members } from "../../src/store/members.ts";
import type { Invocation, Write } from "../../src/store/operations.ts";
import { assert, assertEquals } from "../assert.ts";

const Notes = machine({ name: "notes", collections: { notes: collection<string, string>() }, commands: {} });
const [FIRST, SECOND, THIRD] = ["a", "b", "c"].map((key) => `_machine/notes/${key}`) as [string, string, string];

class Replica {
  readonly state = new MachineState(new Members([]), new Notes());
  #instanceNumber = 0;

  constructor(quota = DEFAULT_QUOTA_BYTES) {
    this.state.restore({ ...this.state.save(), quota });
    this.write("command", [[THIRD, "1"]]);
  }

  /** Returns `applied`, or the code of the refusal. */
  write(kind: "command" | "page", writes: Write[], result = "1"): string {
    const { state } = this;
    const at = ++this.#instanceNumber;
    const call: Invocation = kind === "page" ? migrationCall(1) : { kind, text: '["write"]', session: [0, "s", at] };
    const commit = new Commits(state.data!, state.quota, 5).add(call, { writes, result });
    const outcome = state.apply({ operations: [commit] }, at)[0]!;
    return outcome.kind === "refused" ? outcome.code : outcome.kind;
  }

  /** Makes a table count items that it does not hold, because filling it would take seconds. */
  inflate(name: "rows" | "leases", count: number, bytes: number): this {
    const table = this.state.store[name];
    const get = () => count + Reflect.get(Object.getPrototypeOf(table), "size", table);
    Object.defineProperty(table, "size", { get });
    table.finishWrites(table.bytes + bytes);
    return this;
  }
}

for (const [kind, share] of [["command", 1], ["page", 0.95]] as const) {
  Deno.test(`a ${kind} may fill ${100 * share} % of the quota`, () => {
    const replica = new Replica(4000);
    let largest = 0;
    const outcomes = Array.from({ length: 100 }, (_, step) => {
      replica.write("command", [[FIRST, null]]);
      // These characters take six bytes each in JSON.
      const outcome = replica.write(kind, [[FIRST, "\u0001".repeat(570 + step)]]);
      largest = Math.max(largest, replica.state.store.bytes);
      return outcome;
    });
    assertEquals([...new Set(outcomes)], ["applied", "values_full"]);
    assert(largest <= share * 4000 && largest > share * 4000 - 6, `${largest} bytes`);
  });

  Deno.test(`a ${kind} may fill ${100 * share} % of the limit on keys`, () => {
    const write = (freeKeys: number, ...more: Write[]) => {
      const replica = new Replica();
      const count = share * MAX_KEYS - freeKeys - replica.state.store.rows.size;
      return replica.inflate("rows", count, 10 * count).write(kind, [[FIRST, "1"], [SECOND, "1"], ...more]);
    };
    assertEquals([write(2), write(1), write(1, [THIRD, null])], ["applied", "too_many_keys", "applied"]);
  });
}

Deno.test("the changes of a commit are limited in size", () => {
  const write = (fewer: number) =>
    new Replica().write("command", [[FIRST, "\u0001".repeat(MAX_CHANGE_BYTES / 6 - fewer)]]);
  assertEquals([10, 0].map(write), ["applied", "too_large"]);
});

Deno.test("a long result is refused when the space for leases is full, although the command's writes would fit", () => {
  const replica = new Replica().inflate("leases", 1, 0.75 * MAX_LEASE_BYTES - 3000);
  const write = (length: number) => replica.write("command", [[FIRST, "1"]], "1".repeat(length));
  assertEquals([1, 2000, 4000].map(write), ["applied", "applied", "results_full"]);
});
