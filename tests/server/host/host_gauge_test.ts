import { leastYoungBytes } from "../../../src/server/host/host_gauge.ts";
import { assertEquals } from "../../assert.ts";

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
