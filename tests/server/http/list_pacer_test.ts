// How a streamed list shares the node with other requests, in virtual time. A timer takes 1 ms there.
import { streamList } from "../../../src/server/consul/streams.ts";
import { MAX_OWED_PAUSES } from "../../../src/server/http/list_pacer.ts";
import { createShares } from "../../../src/server/http/shares.ts";
import { SLICE_ITEMS, TURN_MS } from "../../../src/server/http/slices.ts";
import { assertEquals } from "../../assert.ts";
import { Scheduler } from "../../support/scheduler.ts";
import { fullAccess } from "./access.ts";
import { received } from "./messages.ts";

const SLICES = 24;
const SLICES_PER_TURN = 4;

interface Traffic {
  /** The messages that reach the sockets during a slice. The node sees them when the list yields. */
  readonly during?: (slice: number) => number;
  /** The messages that reading a page causes. */
  readonly perPage?: number;
}

/** Lists two pages. Returns the slices before which other work could run, and those before which time has passed. */
async function list({ during = () => 0, perPage = 0 }: Traffic): Promise<{ yields: number[]; pauses: number[] }> {
  using scheduler = new Scheduler(1);
  const items = [...Array(SLICES * SLICE_ITEMS).keys()];
  const yields = new Set<number>();
  const pauses: number[] = [];
  let arrivals = 0;
  let slice = 0;
  let lastEndMs = Infinity;
  async function* pages() {
    for (const half of [items.slice(0, items.length / 2), items.slice(items.length / 2)]) {
      scheduler.schedule(0, () => arrivals += perPage);
      yield { outcome: "value", revision: 1, node: "A", half } as const;
    }
  }
  const show = (shown: number[]) => {
    if (scheduler.nowMs > lastEndMs) pauses.push(slice);
    lastEndMs = scheduler.nowMs += TURN_MS / SLICES_PER_TURN;
    const messages = during(slice++);
    scheduler.schedule(0, () => {
      arrivals += messages;
      if (slice < SLICES) yields.add(slice);
    });
    return shown;
  };
  const access = fullAccess({
    shares: createShares("A", { add() {} }),
    quorum: { isCutOff: false },
    stopping: new AbortController().signal,
    arrivals: { total: () => arrivals, perRead: () => perPage },
  } as never);
  const source = { pages: pages(), itemsOf: ({ half }: { half: number[] }) => half, show, indexOf: () => 1 };
  const text = await scheduler.run(streamList(access, source).then((response) => received(response).text()));
  assertEquals(text, JSON.stringify(items));
  return { yields: [...yields], pauses };
}

Deno.test("without other traffic, a streamed list yields periodically, and never pauses", async () => {
  const { yields, pauses } = await list({});
  assertEquals(yields, [4, 8, 12, 16, 20]);
  assertEquals(pauses, []);
});

Deno.test("a streamed list does not pause for the messages of its own reads", async () => {
  assertEquals((await list({ perPage: 2 })).pauses, []);
});

Deno.test("beside steady requests, a streamed list pauses before each slice after its first turn", async () => {
  assertEquals((await list({ during: () => 1 })).pauses, [...Array(SLICES).keys()].slice(SLICES_PER_TURN));
});

Deno.test("a streamed list pauses before three slices after other traffic, and then speeds up again", async () => {
  assertEquals((await list({ during: (slice) => slice === 1 ? 1 : 0 })).pauses, [4, 5, 6]);
});

Deno.test("a burst of messages slows a streamed list down only briefly", async () => {
  const { pauses } = await list({ during: (slice) => slice === 1 ? 1000 : 0 });
  // One more pause precedes the read of the second page.
  assertEquals(pauses.length + 1, MAX_OWED_PAUSES);
});
