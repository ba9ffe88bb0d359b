import { NODES } from "../exercise_chain.ts";
import { forParts, type Goal } from "../goal.ts";
import { BASIC } from "../parts.ts";
import { crash, delay, isolate, lose, planOf, request, requests, seeded } from "../plan.ts";
import type { Run } from "../run.ts";
import { describeTime } from "../wording.ts";
import {
  findLaggingNode,
  findLateAnswer,
  finishes,
  messagesPerDecision,
  MINUTE_MS,
  needlessMessages,
  safe,
  sentSince,
  slowest,
  tally,
} from "./shared.ts";

/** C is away until then, and misses a decision. */
const RETURN_MS = 1000;
const MISSED = request(0, "A", 100);
const IDLE_FROM_MS = 20_000;

const snapshots = (run: Run, fromMs: number) => sentSince(run, fromMs).filter(({ type }) => type === "snapshot");

/** Shared by the goals in which a node must catch up without a client's help. */
const CATCHING_UP = {
  isOver: (run: Run) => run.nowMs >= RETURN_MS && run.lagging.length === 0,
  problem: findLaggingNode,
  cost: { of: (run: Run) => findLaggingNode(run) ? Infinity : run.nowMs - RETURN_MS, describe: describeTime },
};

export const SYNCHRONIZATION_GOALS: readonly Goal[] = forParts(BASIC, [
  safe(500, "A node may move on only with the state of the instances that it skips."),
  finishes("A node that is behind cannot vote. Who could have noticed, and what if that message is lost too?"),
  {
    name: "recovers in time",
    rule: "a restarted node catches up in 200 ms, even if one peer is down",
    hint: "After a restart, do not wait for the sync interval.",
    plans: () =>
      ["A", "B"].map((down) => planOf(RETURN_MS + 200, [MISSED, crash("C", 50, RETURN_MS - 50), crash(down, 500)])),
    ...CATCHING_UP,
  },
  {
    name: "heals when idle",
    rule: "after a partition, a node catches up in 2 min although nobody writes",
    hint: "Nothing tells a node that a partition has ended, and the peer that it prefers may be down.",
    *plans() {
      for (const away of NODES.toReversed()) {
        for (const down of NODES.filter((name) => name !== away)) {
          const steps = [{ ...MISSED, node: down }, isolate(away, 50, RETURN_MS - 50), crash(down, 500)];
          yield* seeded(5, () => planOf(RETURN_MS + 2 * MINUTE_MS, steps));
        }
      }
    },
    ...CATCHING_UP,
  },
  {
    name: "helps a proposer",
    rule: "a client waits at most 500 ms for a node that is behind",
    hint: "The messages of Paxos show who is behind, long before the next sync interval.",
    *plans() {
      for (const node of ["A", "C"]) {
        const steps = [MISSED, isolate("C", 50, RETURN_MS - 50), crash("B", 500), request(1, node, RETURN_MS + 100)];
        yield* seeded(5, () => planOf(30_000, steps));
      }
    },
    problem: (run) => findLateAnswer(run, 500),
    cost: { of: slowest, describe: describeTime },
  },
  {
    name: "quiet when idle",
    rule: "at most 100 messages a minute, and no snapshot",
    hint:
      "A position is small, and a snapshot is large. Send the first rarely, and the second only to a node that needs it.",
    plans: () => [planOf(IDLE_FROM_MS + MINUTE_MS, [MISSED, lose("accept", "A", "C")])],
    problem(run) {
      const sent = sentSince(run, IDLE_FROM_MS);
      const large = snapshots(run, IDLE_FROM_MS);
      if (sent.length <= 100 && large.length === 0) return null;
      return needlessMessages(`An idle minute had ${tally(sent)}.`, large.length > 0 ? large : sent, 0);
    },
    cost: { of: (run) => sentSince(run, IDLE_FROM_MS).length, describe: (count) => `${count} a minute` },
  },
  {
    name: "few snapshots",
    rule: "a node that gets many signs of being behind causes at most 4 snapshots",
    hint: "A snapshot takes a round trip to arrive. Until then, more signs are no reason to ask or send again.",
    plans() {
      // The messages of five instances are held back, and reach C together.
      const held = ["prepare", "accept", "accepted"].flatMap((type) =>
        [0, 1, 2, 3, 4].map((nth) => delay(type, "A", "C", 900 - 100 * nth, nth))
      );
      const unheard = [0, 1, 2, 3, 4].flatMap((nth) => [lose("accepted", "B", "C", nth)]);
      const first = [lose("prepare", "A", "C"), lose("accept", "A", "C")];
      return [planOf(2000, [...requests(5, ["A"], 100, 100), ...held, ...unheard, ...first])];
    },
    problem: (run) =>
      snapshots(run, 0).length <= 4 ? findLaggingNode(run) : {
        text: `Late messages of five instances reached C at once, and the others sent it ${tally(snapshots(run, 0))}.`,
        fromMs: 1000,
        causes: snapshots(run, 0).slice(0, 5).map(({ sentBy }) => sentBy),
      },
    cost: { of: (run) => findLaggingNode(run) ? Infinity : snapshots(run, 0).length, describe: String },
  },
  messagesPerDecision(14, "A node that takes part in a decision needs no help to learn it."),
]);
