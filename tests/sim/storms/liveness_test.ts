import { definitionOf } from "../../../src/cli/sim/machine_definition.ts";
import { FollowingNode } from "../../../src/mod.ts";
import type { PeerMessage } from "../../../src/protocol/messages.ts";
import { linksExcept } from "../../../src/sim/faults/connections.ts";
import { isConnected } from "../../../src/sim/faults/losses.ts";
import { Replay, replay } from "../../../src/sim/shrink/replay.ts";
import { Storm, type Subject } from "../../../src/sim/storms/storm.ts";
import { assert, assertEquals } from "../../assert.ts";
import Conveyor from "../../machine/examples/conveyor.ts";
import { longTest } from "../../permissions.ts";
import { scheduleOf, type Step, write } from "../shrink/schedule_builder.ts";

/** Proposes one update at a time, like a node with the tiny entries of `--faults log`. */
class UnbatchedNode extends FollowingNode {
  override nextEntry() {
    const entry = super.nextEntry();
    return entry?.updates ? { ...entry, updates: entry.updates.slice(0, 1) } : entry;
  }
}

/** Welcomes a joining node and sends it the state, but never makes it a member. */
class NeverAdmitsNode extends FollowingNode {
  override nextEntry() {
    const entry = super.nextEntry();
    if (!entry?.members?.some(({ name }) => name === "D")) return entry;
    return entry.updates?.length ? { updates: entry.updates } : null;
  }
}

/** Delivers the datagrams that each step causes, and then checks liveness. D and E are not initial members. */
function worldAfter(steps: readonly Step[], nodeClass: typeof FollowingNode) {
  const base = scheduleOf(steps, "liveness");
  const newcomers = ["D", "E"].map((name, at) => ({ ...base.hosts[0]!, name, seed: 3 + at, joins: true }));
  const played = new Replay({ ...base, hosts: [...base.hosts, ...newcomers], shortcuts: ["saves"] }, { nodeClass });
  for (const event of base.events) {
    assert(played.step(event), `${JSON.stringify(event.act)} is not possible`);
    const next = () => played.undelivered.find(({ sentBy }) => sentBy === event.id);
    for (let letter = next(); letter !== undefined; letter = next()) {
      played.step({ ...event, act: { kind: "deliver", letter, again: false } });
    }
  }
  played.finish();
  assert(played.world.isCut("A", "D"), "the partition must last");
  return played.world;
}

const cutFromD = (...names: string[]) => names.map((from): Step => ({ kind: "cut", from, to: "D" }));

/** Restarts a node with a configuration that lists only itself and one other node. */
const joinThrough = (node: string, other: string): Step[] => [
  { kind: "crash", node },
  { kind: "configure", node, founders: [other, node] },
];

/** D gets the member list from A, and is cut off from all in it. Then E is admitted. */
const D_REACHES_ONLY_E: Step[] = [
  ...joinThrough("D", "A"),
  ...cutFromD("A", "B", "C"),
  ...joinThrough("E", "A"),
  "E:join",
  // The checker counts E as a member only once its disk records that.
  write(0, "A", "x"),
];

const REACHABLE: Record<string, Step[]> = {
  "member list": [...joinThrough("D", "A"), ...cutFromD("A")],
  "configuration": [...D_REACHES_ONLY_E, ...joinThrough("D", "E")],
};

for (const [list, steps] of Object.entries(REACHABLE)) {
  Deno.test(`a node must join during a lasting partition if it reaches a member in its ${list}`, () => {
    assertEquals(worldAfter(steps, FollowingNode).violation, null);
    assertEquals(worldAfter(steps, NeverAdmitsNode).violation?.kind, "liveness");
  });
}

/**
 * Node D reaches only A, and hears of no proposal. So only a periodic sync request can tell it the last decision. The
 * first request between the two is sent in the given interval.
 */
function violationIfFirstSyncIn(interval: number) {
  class LateSyncNode extends FollowingNode {
    #intervals = 0;

    override pickSyncPeer() {
      return this.name === "D" && ++this.#intervals >= interval ? "A" : undefined;
    }

    override receive(from: string, message: PeerMessage) {
      if (this.name !== "D" || !("proposalId" in message)) super.receive(from, message);
    }
  }
  const names = [..."ABCDEFG"];
  const cuts = linksExcept(names, (name) => name === "A").map(([from, to]): Step => ({ kind: "cut", from, to }));
  const schedule = scheduleOf(cuts, "liveness", 0);
  const hosts = names.map((name, seed) => ({ ...schedule.hosts[0]!, name, seed }));
  return replay({ ...schedule, hosts, shortcuts: ["saves"] }, { nodeClass: LateSyncNode }).violation?.message;
}

longTest(
  "a node that reaches one of six peers may take two rounds of sync requests to catch up, but not forever",
  () => {
    assertEquals(violationIfFirstSyncIn(11), undefined);
    assertEquals(violationIfFirstSyncIn(Infinity), "30 s after the last fault the nodes still differ");
  },
);

Deno.test("a node is not expected to join if it reaches only a member that is in neither of its lists", () => {
  const mute = [..."ABC"].map((to): Step => ({ kind: "cut", from: "D", to }));
  const world = worldAfter([...D_REACHES_ONLY_E, ...mute], FollowingNode);
  assertEquals(world.violation, null);
  const membersAt = (name: string) => world.hosts.get(name)!.node!.state.members.names.join("");
  assertEquals([membersAt("D"), membersAt("E")], ["ABC", "ABCE"]);
  const { joins, node } = world.hosts.get("D")!;
  assert(joins && node!.instanceNumber > 0 && !node!.membership.voter.wasMember && isConnected(world, "D", "E"));
});

longTest("processing a storm's queued writes does not count as a livelock", () => {
  // They must fit in one entry, or the queue is sorted by deadline, and the check's own writes overtake them.
  const steps = Array.from({ length: 600 }, (_, index): Step[] => {
    const requestId = `+${index}`;
    const update = { key: "x/1", value: requestId, session: [1, requestId, 1] } as const;
    return [
      { kind: "request", node: "A", request: { operation: "propose", requestId, timeoutMs: 30_000, update } },
      "application>A requests",
    ];
  }).flat();
  const schedule = scheduleOf(steps, "liveness", 0);
  const hosts = [..."ABCDEFG"].map((name, seed) => ({ ...schedule.hosts[0]!, name, seed }));
  const { violation, events } = replay({ ...schedule, hosts, shortcuts: [] }, {
    nodeClass: UnbatchedNode,
  });
  assertEquals(violation, null);
  assert(events - steps.length > 10_000, `only ${events} events`);
});

longTest("recording a new address for each of eleven nodes does not count as a livelock", () => {
  const names = [..."ABCDEFGHIJK"];
  const steps = (["crash", "move"] as const).flatMap((kind) => names.map((node): Step => ({ kind, node })));
  const schedule = scheduleOf(steps, "liveness", 0);
  const hosts = names.map((name, seed) => ({ ...schedule.hosts[0]!, name, seed }));
  const { violation, events } = replay({ ...schedule, hosts, shortcuts: [] }, {});
  assertEquals(violation, null);
  assert(events - steps.length > 10_000, `only ${events} events`);
});

/** Gets one empty entry after another chosen, and never a client's write. */
class StarvingNode extends FollowingNode {
  override nextEntry() {
    return super.nextEntry() && {};
  }
}

longTest("a cluster that keeps deciding must still answer its clients", () => {
  const schedule = scheduleOf([], "liveness", 0);
  const { violation } = replay({ ...schedule, shortcuts: ["saves"] }, { nodeClass: StarvingNode });
  assertEquals(violation?.message, "30 s after the last fault a client has not seen a new value chosen");
});

/** Node C handles a message only once its peers are two instances further. */
class TrailingNode extends FollowingNode {
  readonly #held: [from: string, message: PeerMessage, instanceNumber: number][] = [];

  override receive(from: string, message: PeerMessage) {
    const { instanceNumber } = message as { instanceNumber?: number };
    if (this.name !== "C" || instanceNumber === undefined) return super.receive(from, message);
    this.#held.push([from, message, instanceNumber]);
    while (this.#held[0]![2] + 2 <= instanceNumber) {
      const [sender, held] = this.#held.shift()!;
      super.receive(sender, held);
    }
  }
}

longTest("a node may trail a leader that never rests, but not one that does", () => {
  const cluster = { nodes: 3, nodeClass: TrailingNode, stormMs: 2000, founded: true, bare: true, losesForGood: false };
  const violationOf = (subject: Subject) => new Storm({ seed: 1, forks: [] }, subject).run().violation;
  const { sample, check } = definitionOf(new Conveyor());
  assertEquals(violationOf({ ...cluster, createMachine: () => new Conveyor(), sample, check }), null);
  assertEquals(violationOf(cluster)?.kind, "liveness");
});

longTest("a node catches up over a slow link although a node of an earlier cluster acknowledges for it", () => {
  const { maxSessions: _, ...schedule } = scheduleOf([{ kind: "stray", node: "C", instanceNumber: 1 }], "liveness");
  assertEquals(replay({ ...schedule, shortcuts: ["saves"] }, { faults: ["links"] }).violation, null);
});
