// The time limit can end a scan or a slice anywhere, and then no `catch` or `finally` runs.
import { collection, machine } from "../../../src/machine/machine.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { SortedMap } from "../../../src/common/sorted_map.ts";
import { runWithin } from "../../../src/system/platform/run_within.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { MachineReplica } from "../machine_replica.ts";

const Scores = machine({
  name: "scores",
  collections: { scores: collection<number, number>().index("ranked", (score) => [score]) },
  commands: {
    shuffle({ scores }, [seed, count]: [number, number]) {
      const random = new Random(seed);
      for (let id = 0; id < count; id++) {
        if (random.chance(0.2)) scores.delete(id);
        else scores.set(id, random.below(100));
      }
    },
  },
  queries: {
    indexed: ({ scores }) => `${scores.ranked.count()}: ${scores.ranked.scan()}`,
    sorted: ({ scores }) => `${scores.scan().length}: ${scores.scan().sort(([, a], [, b]) => a - b)}`,
    count: ({ scores }) => scores.ranked.count(),
  },
});

function assertIntact(replica: MachineReplica): void {
  const expected = replica.ask(["sorted"]);
  assertEquals(replica.ask(["indexed"]), expected);
  replica.indexes.finish();
  assertEquals(replica.ask(["indexed"]), expected);
}

/** Lets all later operations on sorted maps throw, so that a `catch` can repair nothing. Returns whether one did. */
function interruptAfter(operations: number, run: () => void): boolean {
  const { get, set, delete: remove, rank } = SortedMap.prototype;
  const originals = { get, set, delete: remove, rank };
  for (const [name, original] of Object.entries(originals)) {
    Reflect.set(SortedMap.prototype, name, function (this: unknown, ...given: unknown[]) {
      if (--operations < 0) throw new Error("interrupted");
      return Reflect.apply(original, this, given);
    });
  }
  try {
    run();
  } catch (error) {
    if (operations >= 0) throw error;
  } finally {
    Object.assign(SortedMap.prototype, originals);
  }
  return operations < 0;
}

Deno.test("an index stays intact wherever a scan of items awaiting indexing is interrupted", () => {
  let operations = 0;
  for (let wasInterrupted = true; wasInterrupted; operations++) {
    const replica = new MachineReplica(new Scores()).migrate();
    replica.do("shuffle", [1, 8]);
    replica.indexes.finish();
    // The interrupted scan then extends the layer of an earlier one.
    replica.do("shuffle", [2, 4]);
    replica.ask(["indexed"]);
    replica.do("shuffle", [3, 6]);
    wasInterrupted = interruptAfter(operations, () => replica.ask(["indexed"]));
    replica.do("shuffle", [2, 4]);
    assertIntact(replica);
  }
  assert(operations > 50, `only ${operations} points were tried`);
});

longTest("an index stays intact when the real time limit interrupts scans and background indexing", () => {
  const random = new Random(1);
  const replica = new MachineReplica(new Scores()).migrate();
  const index = replica.indexes.all[0]!;
  for (let round = 0; round < 20; round++) {
    replica.do("shuffle", [round, 2000]);
    const items = round % 2 === 0 ? index.due(Infinity) : null;
    // The interruption comes 50 ms after the limit.
    const startMs = 51 - 3 * random.unit();
    runWithin(1, (elapsedMs) => {
      while (elapsedMs() < startMs);
      if (items === null) replica.ask(["count"]);
      else index.compute(items, () => true);
    });
    if (items !== null) index.commit(items);
    assertIntact(replica);
  }
});
