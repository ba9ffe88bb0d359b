import { FollowingNode } from "../../../src/mod.ts";
import type { NodeOptions } from "../../../src/node/ports.ts";
import { Replay, replay } from "../../../src/sim/shrink/replay.ts";
import { shrink } from "../../../src/sim/shrink/shrink.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import { MAX_ROUND_TRIP_MS, MAX_TIMEOUT_MS } from "../../../src/sim/storms/timeout_allowance.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { scheduleOf } from "../shrink/schedule_builder.ts";

/** Nodes that estimate this round trip on any network. */
function estimating(roundTripMs: number): Subject {
  class FixedEstimateNode extends FollowingNode {
    constructor(options: NodeOptions) {
      super(options);
      Object.defineProperty(this.membership.heartbeats.roundTrips, "quorumMs", { value: roundTripMs });
    }
  }
  return { nodeClass: FixedEstimateNode };
}

/** A planted bug: no storm explains this estimate. */
const INFLATED = estimating(2000);
const CALM = scheduleOf([], "liveness");
const PARTITION = scheduleOf([{ kind: "cut", from: "A", to: "C" }, { kind: "cut", from: "C", to: "A" }], "liveness", 0);

Deno.test("an inflated timeout does not excuse slow writes in a partial partition, also after shrinking", () => {
  const tooSlow = /not enough for \d+ writes of each client/;
  assertEquals(replay(PARTITION, {}).violation, null);
  assertMatch(replay(PARTITION, INFLATED).violation?.message ?? "", tooSlow);
  const { schedule } = shrink(PARTITION, INFLATED)!;
  assertMatch(replay(schedule, INFLATED).violation?.message ?? "", tooSlow);
});

Deno.test("an inflated retransmission timeout does not make a storm skip its leader-crash drill", () => {
  assertEquals(replay(CALM, { faults: ["store"] }).violation, null);
  const { violation } = replay(CALM, { ...INFLATED, faults: ["store"] });
  assertEquals(violation?.rule, "watchers soon hear of an acknowledged write");
});

Deno.test("the leader-crash drill passes with the round-trip estimates that a storm can leave behind", () => {
  for (const roundTripMs of [40, 50, 60, 66]) {
    assertEquals(replay(CALM, { ...estimating(roundTripMs), faults: ["store"] }).violation, null, `${roundTripMs} ms`);
  }
});

Deno.test("the simulator's cap equals the longest timeout that round-trip samples cause in a correct node", () => {
  const { hosts } = new Replay({ ...CALM, shortcuts: [] }, {}).world;
  const node = hosts.get("A")!.node!;
  const hello = hosts.get("B")!.node!.membership.heartbeats.helloTo("A");
  let longestMs = 0;
  let roundTripMs = 0;
  for (let sampleMs = 0; sampleMs <= 10 * MAX_TIMEOUT_MS; sampleMs++) {
    node.membership.heartbeats.roundTrips.sample("B", { ...hello, echoMs: node.env.now() - sampleMs });
    longestMs = Math.max(longestMs, node.resendMs);
    roundTripMs = Math.max(roundTripMs, node.membership.heartbeats.roundTrips.quorumMs);
  }
  assertEquals([longestMs, roundTripMs], [MAX_TIMEOUT_MS, MAX_ROUND_TRIP_MS]);
});
