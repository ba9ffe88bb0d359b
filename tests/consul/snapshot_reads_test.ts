import { readTogether } from "../../src/consul/snapshot_reads.ts";
import { Random } from "../../src/machine/random.ts";
import { revisionAt } from "../../src/state/steps.ts";
import { assertEquals } from "../assert.ts";

Deno.test("a read transaction never sees half of a write that falls between its reads", async () => {
  const random = new Random(1);
  let [instanceNumber, writtenAt] = [1, 0];
  // Every write changes all keys.
  const get = (key: string) => {
    if (random.chance(0.3)) writtenAt = instanceNumber++;
    const entries = [{ key, bytes: new Uint8Array(), revision: revisionAt(writtenAt) }];
    return Promise.resolve({
      outcome: "value",
      entries,
      revision: revisionAt(writtenAt),
      nodeInstanceNumber: instanceNumber,
    });
  };
  const ranges = [..."abc"].map((key) => ({ key, prefix: false, keysOnly: false }));
  for (let round = 0; round < 100; round++) {
    const { entries, revision } = await readTogether({ kv: { get } as never }, ranges);
    assertEquals(entries.map(([entry]) => entry!.revision), [revision, revision, revision]);
  }
});
