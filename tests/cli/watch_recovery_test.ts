// What plain `paxos watch` prints after a gap.
import { watchAcrossRecovery } from "../../src/cli/watch/watch.ts";
import type { GetOutcome, WatchEvent } from "../../src/client/client.ts";
import { assertEquals } from "../assert.ts";

const update = (instanceNumber: number, value: string | null): WatchEvent => ({
  kind: "update",
  instanceNumber,
  value,
});
const gap = (from: number, to: number): WatchEvent => ({ kind: "gap", from, to });
const FAR = 30_000_000;

function watched(events: WatchEvent[], value: string | null, instanceNumber: number | null, from?: number) {
  const client = {
    async *watch() {
      yield* events;
    },
    get: () => Promise.resolve({ outcome: "value", value, instanceNumber } as GetOutcome),
  };
  const { signal } = new AbortController();
  return Array.fromAsync(watchAcrossRecovery(client, { signal, ...(from !== undefined && { from }) }));
}

Deno.test("watch prints the current value, or its absence, after the gap of a replaced cluster", async () => {
  const events = [update(9, "lost"), gap(0, FAR)];
  assertEquals(await watched(events, "kept", 5), [...events, update(5, "kept")]);
  assertEquals(await watched(events, null, null), [...events, update(FAR, null)]);
});

Deno.test("watch prints no extra value after an ordinary gap, in a replay, or if an update follows", async () => {
  for (const to of [2000, FAR]) assertEquals(await watched([gap(3, to)], "x", 5), [gap(3, to)]);
  assertEquals(await watched([gap(0, FAR)], "x", 5, 0), [gap(0, FAR)]);
  const events = [gap(0, FAR), update(FAR + 1, "new")];
  assertEquals(await watched(events, "new", FAR + 1), events);
});
