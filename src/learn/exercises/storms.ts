// Plans that are drawn at random.
import type { Random } from "../../machine/define/random.ts";
import { NODES } from "./exercise_chain.ts";
import { crash, delay, FIVE_NODES, lose, type Plan, planOf, request, type Step } from "./plan.ts";

const TYPES = ["prepare", "promise", "nack", "accept", "accepted", "sync", "snapshot"];

function linksOf(nodes: readonly string[]): (readonly [from: string, to: string])[] {
  return nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => [from, to] as const));
}

export interface StormOptions {
  /** The time in which requests and outages begin. An outage lasts at most as long again. */
  readonly spanMs: number;
  readonly nodes?: readonly string[];
  /** The nodes that get requests and outages; all by default. */
  readonly targets?: readonly string[];
  readonly untilMs: number;
}

/** Draws requests, outages, and faults of the first few messages of each type. */
export function storm(random: Random, { spanMs, nodes = NODES, targets = nodes, untilMs }: StormOptions): Plan {
  const steps: Step[] = [];
  const time = () => Math.round(random.unit() ** 2 * spanMs);
  for (let i = 0, count = 2 + random.below(5); i < count; i++) steps.push(request(i, random.pick(targets), time()));
  for (let count = random.below(5); count > 0; count--) {
    const kind = random.pick(["crash", "crash", "isolate", "isolate", "pause", "late timers"] as const);
    steps.push({ kind, node: random.pick(targets), atMs: random.below(spanMs), forMs: 1 + time() });
  }
  const rate = random.pick([0.1, 0.3, 0.5]);
  for (const [from, to] of linksOf(nodes)) {
    for (const type of TYPES) {
      for (let nth = 0; nth < 4; nth++) {
        if (!random.chance(rate)) continue;
        const kind = random.pick(["lose", "lose", "delay", "delay", "duplicate"] as const);
        steps.push({ kind, from, to, type, nth, byMs: 1 + Math.round(random.unit() ** 3 * spanMs) });
      }
    }
  }
  return planOf(untilMs, steps, { nodes, isStorm: true });
}

/**
 * Draws proposals that begin together and lose most of their first messages, so that the acceptors hold different
 * votes.
 */
export function splitVote(random: Random, untilMs: number): Plan {
  const steps: Step[] = random.shuffled(NODES).slice(random.below(2)).map((node, i) =>
    request(i, node, random.below(12))
  );
  for (const [from, to] of linksOf(NODES)) {
    for (const [type, rate] of [["prepare", 0.4], ["accept", 0.7], ["accepted", 0.9]] as const) {
      if (random.chance(rate)) steps.push(lose(type, from, to));
    }
  }
  steps.push(crash(random.pick(NODES), 15 + random.below(15), 1 + random.below(700)));
  // Sometimes start at proposal number 8, to catch an answer that compares IDs as text and so ranks 9 above 10.
  return planOf(untilMs, steps, { isStorm: true, lastNumber: random.pick([0, 8]) });
}

/**
 * Draws proposers that take turns. Each reaches a bare quorum with its prepare and some nodes with its accept, and few
 * votes arrive. So the later ones find many combinations of votes in their promises.
 */
export function succession(random: Random, nodes: readonly string[]): Plan {
  const turnMs = 40;
  const steps: Step[] = random.shuffled(nodes).flatMap((from, turn) => {
    const peers = nodes.filter((name) => name !== from);
    const reach = (type: string, count: number) =>
      random.shuffled(peers).slice(count).map((to) => lose(type, from, to, "all"));
    return [
      request(turn, from, turn * turnMs),
      ...reach("prepare", peers.length / 2),
      ...reach("accept", random.below(peers.length / 2 + 1)),
      ...reach("accepted", random.below(2)),
    ];
  });
  return planOf((nodes.length + 1) * turnMs, steps, { nodes, isStorm: true, lastNumber: random.pick([0, 8]) });
}

/**
 * A, B and C each vote for a value of their own, and C's is chosen. Then one of them gets all three votes in its
 * promises, in any order.
 */
export function threeVotes(random: Random): Plan {
  const [proposer, slowest] = random.shuffled(NODES) as [string, string];
  const steps: Step[] = [
    ...NODES.map((node, turn) => request(turn, node, 20 * turn)),
    ...linksOf(NODES).map(([from, to]) => lose("prepare", from, to)),
    ...linksOf(FIVE_NODES).flatMap(([from, to]) => [
      lose("accepted", from, to),
      ...from === "C" && !NODES.includes(to) ? [] : [lose("accept", from, to)],
    ]),
    ...["D", "E"].map((node) => crash(node, 70)),
    crash(proposer, 70, 1),
    request(3, proposer, 80),
    delay("promise", slowest, proposer, 1),
  ];
  return planOf(150, steps, { nodes: FIVE_NODES, isStorm: true });
}

/**
 * A proposer restarts after its accept. The votes reach it late, before or after it has prepared again without an
 * answer.
 */
export function lateVotes(random: Random): Plan {
  const [proposer, ...peers] = random.shuffled(NODES) as [string, ...string[]];
  const steps: Step[] = [
    request(0, proposer, 0),
    crash(proposer, 12, 1),
    request(1, proposer, 20 + random.below(100)),
    ...peers.flatMap((peer) => [delay("accepted", peer, proposer, 50), lose("snapshot", peer, proposer, "all")]),
  ];
  return planOf(200, steps, { isStorm: true });
}

/** Makes one client's value the empty string, to catch an answer that treats a falsy value as no value. */
export function withEmptyValue(random: Random, plan: Plan): Plan {
  const emptied = random.pick(plan.steps.filter((step) => step.kind === "request"));
  return { ...plan, steps: plan.steps.map((step) => step === emptied ? { ...emptied, value: "" } : step) };
}
