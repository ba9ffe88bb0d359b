import { keptWeight, largestEntry, leastYoungBytes } from "../../../src/server/host/host_gauge.ts";
import { keptOnDisk } from "../../../src/node/status/headroom.ts";
import { assert, assertEquals } from "../../assert.ts";

const STATE_FILE_BYTES = 2 ** 22;
const disk = (limitBytes: number, segmentBytes = 0) => {
  const ownBytes = STATE_FILE_BYTES + segmentBytes;
  return { freeBytes: limitBytes - ownBytes, ownBytes, stateFileBytes: STATE_FILE_BYTES };
};

Deno.test("after a large overwrite, a small disk still has space for another one", () => {
  const storeBytes = 2_000_000;
  // A disk of 40 MB has 33.5 MB beside the reserve file.
  for (let limitBytes = 33_500_000; limitBytes < 120_000_000; limitBytes += 500_000) {
    const weight = keptWeight(disk(limitBytes), storeBytes) + 3_000_000;
    assert(largestEntry(disk(limitBytes, 2 * weight), storeBytes) > 1_000_000, `${limitBytes} bytes`);
  }
});

Deno.test("segments being deleted count as free space for an entry's segments, but not for a larger state file", () => {
  const limitFor = (segmentBytes: number, deletingBytes: number) =>
    largestEntry(disk(33_500_000, segmentBytes), 2_000_000, deletingBytes);
  assertEquals([limitFor(16e6, 0), limitFor(16e6, 2e6), limitFor(26e6, 20e6)], [550_000, 1_100_000, 550_000]);
});

Deno.test("a node discards little history for a small store, and none on a large disk", () => {
  const small = disk(30_000_000);
  assert(keptWeight(small, 10_000) > 0.99 * keptOnDisk(small, 10_000));
  assertEquals(keptWeight(disk(1e10), 2_000_000), keptWeight(disk(1e10), 0));
  assertEquals(keptWeight(disk(10_000_000), 2_000_000), 0);
});

Deno.test("a V8 new space above its limit does not raise the estimate of the young generation", () => {
  const MIB = 2 ** 20;
  const estimate = (...samples: [size: number, available: number][]) =>
    Math.max(
      ...samples.map(([size, free]) => leastYoungBytes({ space_size: size * MIB, space_available_size: free * MIB })),
    ) / MIB;
  // Deno 2.9 with semi-spaces of 8 MiB, and Node.js 24 with its default of 64 MiB.
  assertEquals(estimate([8, 1.8], [16, 5.2], [22.3, 0], [16, 4], [26.3, 0.2], [16, 0.1]), 24);
  assertEquals(estimate([16, 6.7], [21, 0.1], [64, 31.2], [128, 51.3]), 192);
});
