// The estimates of memory and disk space, and what the log makes of them.
import type { StoreUsage } from "../../../src/protocol/requests.ts";
import { CapacityMonitor } from "../../../src/server/host/capacity_monitor.ts";
import { capacityOf, type HostLimits, shortagesOf } from "../../../src/node/status/capacity.ts";
import { spareInHeap, spareInMemory, spareOnDisk } from "../../../src/node/status/headroom.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";

const MB = 1e6;
const UNKNOWN: HostLimits = { heapBytes: null, memoryBytes: null, diskBytes: null };

function usageOf(bytes: number, keys = Math.ceil(bytes / 310)): StoreUsage {
  return { bytes, keys, maxBytes: 256 * MB, quota: 256 * MB, leases: 0, leaseBytes: 0, maxLeaseBytes: 1 };
}

function levelOf(usage: StoreUsage, host: Partial<HostLimits>): string {
  return capacityOf(usage, undefined, { ...UNKNOWN, ...host }).map(({ level }) => level).join();
}

Deno.test("a small host gets a notice while its store is empty, and a warning before a resource runs out", () => {
  for (const limit of [64 * MB, 150 * MB, 400 * MB]) {
    for (const resource of ["heapBytes", "memoryBytes", "diskBytes"]) {
      assertEquals(levelOf(usageOf(0), { [resource]: limit }), "notice");
    }
  }
  const [report] = capacityOf(usageOf(60 * MB), undefined, { ...UNKNOWN, memoryBytes: 400 * MB });
  assertEquals([report!.level, report!.neededBytes < report!.limitBytes], ["warning", true]);
  assertEquals(levelOf(usageOf(100 * MB), { diskBytes: 550 * MB }), "warning");
  assertEquals(levelOf(usageOf(256 * MB), { memoryBytes: 2000 * MB, diskBytes: 2000 * MB }), "ok,ok");
  assertEquals(levelOf(usageOf(100 * MB), {}), "");
});

Deno.test("too little memory for a small quota under load is a notice, and a warning once it has run out", () => {
  const small = (bytes: number, quota: number) => ({ ...usageOf(bytes * MB), maxBytes: quota * MB, quota: quota * MB });
  const shortageOf = (usage: StoreUsage, limit: number) =>
    shortagesOf("A", capacityOf(usage, undefined, { ...UNKNOWN, memoryBytes: limit * MB }))[0]!;
  assertMatch(shortageOf(small(0, 16), 211).text, /211 MB of memory, and would need about 240 MB/);
  assertEquals(shortageOf(small(0, 4), 170).next, "give A more memory");
  assertEquals(levelOf(small(16, 16), { memoryBytes: 240 * MB, heapBytes: 200 * MB }), "ok,ok");
  assertEquals(levelOf(small(36, 36), { memoryBytes: 287 * MB }), "notice");
  assertEquals(levelOf(small(8, 16), { memoryBytes: 211 * MB, spare: { memory: 0 } }), "warning");
});

Deno.test("small keys need more memory than large ones of the same total size", () => {
  assertEquals(levelOf(usageOf(10 * MB, 2000), { memoryBytes: 950 * MB }), "ok");
  assertEquals(levelOf(usageOf(10 * MB, 200_000), { memoryBytes: 950 * MB }), "notice");
});

Deno.test("indexes count towards the heap and the memory, grow with the store, and need no disk space", () => {
  const usage = usageOf(64 * MB);
  const reportOf = (limit: string, indexBytes: number) =>
    capacityOf({ ...usage, indexBytes }, undefined, { ...UNKNOWN, [limit]: 2000 * MB })[0]!;
  for (const limit of ["heapBytes", "memoryBytes"]) {
    const plain = reportOf(limit, 0);
    const indexed = reportOf(limit, 50 * MB);
    assert(indexed.neededBytes >= plain.neededBytes + 50 * MB, limit);
    assert(indexed.neededAtQuotaBytes >= plain.neededAtQuotaBytes + 200 * MB, limit);
    assertEquals(plain.level, "ok");
    assertEquals(reportOf(limit, 1500 * MB).level, "warning");
  }
  assertEquals(reportOf("diskBytes", 50 * MB), reportOf("diskBytes", 0));
});

Deno.test("an empty node gets a warning if the store that it is receiving nearly fills its heap", () => {
  const { quota: _, ...empty } = usageOf(0);
  const transfer = { from: "B", keys: 0, bytes: 0, totalKeys: 1e6, totalBytes: 310 * MB, instancesBehind: 0 };
  const shortages = shortagesOf(
    "A",
    capacityOf(empty, transfer, { ...UNKNOWN, heapBytes: 500 * MB, memoryBytes: 600 * MB }),
  );
  assertEquals(shortages.map(({ resource, isNear }) => [resource, isNear]), [["heap", true]]);
  assertMatch(shortages[0]!.next, /--max-old-space-size=1024 .*the executable's limit is fixed/);
});

Deno.test("the log names each shortage once, even if the store hovers at its threshold", () => {
  const kinds: string[] = [];
  const probe = () => ({ ...UNKNOWN, memoryBytes: 400 * MB });
  const monitor = new CapacityMonitor("A", probe, ({ kind }) => kinds.push(kind), () => 0);
  const check = (...sizes: number[]) => sizes.forEach((size) => monitor.check({ usage: usageOf(size * MB) }));
  check(0, 1, 110, 1, 110, 225);
  assertEquals(kinds, ["notice", "trouble"]);
  check(235, 225, 235);
  assertEquals(kinds, ["notice", "trouble", "trouble"]);
});

Deno.test("only the executable's own pages are excluded from a small host's memory use", () => {
  const mayGrow = (other: number, live: number) =>
    spareInMemory(331 * MB, other * MB, { liveBytes: live * MB, weight: 60 * MB }, 60 * MB) > 0;
  assertEquals([mayGrow(100, 120), mayGrow(100, 130), mayGrow(0, 170)], [true, false, false]);
});

Deno.test("a node never plans to use more memory than its limit, even if none of it is the executable's", () => {
  for (const limit of [128, 200, 256, 331, 1000]) {
    const sample = { liveBytes: (limit - 59) / 1.8 * MB, weight: limit / 8 * MB };
    assert(spareInMemory(limit * MB, 60 * MB, sample, sample.weight) < 0, `${limit} MB`);
  }
});

Deno.test("the live heap decides whether a store may grow, and a small store may on any host", () => {
  const mayGrow = (heap: number, memory: number, live: number, weight: number) => {
    const sample = { liveBytes: live * MB, weight: weight * MB };
    return [
      spareInHeap(heap * MB, sample, weight * MB) > 0,
      spareInMemory(memory * MB, 100 * MB, sample, weight * MB) > 0,
    ];
  };
  assertEquals(mayGrow(620, 870, 345, 256), [true, true]);
  assertEquals(mayGrow(620, 870, 425, 200), [false, false]);
  assertEquals(mayGrow(64, 128, 40, 1), [true, true]);
  assertEquals(spareOnDisk({ freeBytes: 5 * MB, ownBytes: 15 * MB }, MB, 1000, 1000) > 0, true);
});

/** Returns the space for growth on a disk of this size, whose reserve file takes a fifth, or 32 MB. */
function spareOn(diskBytes: number, bytes: number, keyBytes: number, longest = keyBytes): number {
  const limit = diskBytes - Math.min(diskBytes / 5, 32 * MB);
  const ownBytes = 3 * bytes;
  return spareOnDisk(
    { freeBytes: limit - ownBytes, ownBytes },
    bytes,
    bytes / keyBytes,
    longest,
  );
}

Deno.test("a disk of 7 times the quota has space for a full store", () => {
  for (const [keyBytes, from] of [[70, 12], [310, 5], [50_000, 5], [MB, 20]] as const) {
    for (let quota = from * MB; quota <= 1000 * MB; quota += MB) {
      assertEquals(spareOn(7 * quota, quota, keyBytes) > 0, true, `a quota of ${quota} with keys of ${keyBytes} bytes`);
    }
  }
});

Deno.test("an empty store on a 56 MB disk reports over 8 MB of space for small values", () => {
  assertEquals(spareOn(56 * MB, 0, 310) > 8 * MB, true);
});

Deno.test("a tiny disk, or one with large values, refuses growth to keep space for overwrites", () => {
  assertEquals([spareOn(10 * MB, MB, 2000) > 0, spareOn(42 * MB, 3 * MB, MB) > 0], [false, false]);
  assertEquals([310, MB].map((longest) => spareOn(56 * MB, 6 * MB, 310, longest) > 0), [true, false]);
});

Deno.test("the disk estimate of a small quota includes the state file and the history", () => {
  assertEquals(levelOf({ ...usageOf(0), maxBytes: MB, quota: MB }, { diskBytes: 20 * MB }), "notice");
});

Deno.test("the warning for a small disk states the free space, and advises no quota if none would fit", () => {
  const host = { ...UNKNOWN, diskBytes: 42 * MB, freeDiskBytes: 15 * MB, spare: { disk: 0 } };
  const { text, next } = shortagesOf("A", capacityOf(usageOf(3 * MB), undefined, host))[0]!;
  assertMatch(text, /\(15 MB free\), and would need about \S+ GB at the quota$/);
  assertEquals(next, "free disk space on the host of A, or delete keys");
});
