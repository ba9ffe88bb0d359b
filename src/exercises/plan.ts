// What happens to a simulated cluster. A plan and the nodes' code determine a run, so leaving out steps shrinks a failure.
import { Random } from "../machine/random.ts";
import { NODES } from "./exercise_chain.ts";

/** In place of a name: whichever node is master at that time. Without one, a client waits and a fault is skipped. */
export const MASTER = "master";

export interface RequestStep {
  readonly kind: "request";
  readonly atMs: number;
  readonly node: string;
  readonly value: string;
}

/** A node crashes and restarts from its disk; all messages to and from it are lost; or those to it are held back until the end. */
export interface OutageStep {
  readonly kind: "crash" | "isolate" | "stall";
  readonly atMs: number;
  readonly node: string;
  readonly forMs: number;
  /** Makes it begin this long after the first accept that leaves any node from `atMs` on, whenever an answer sends that. */
  readonly afterAcceptMs?: number;
}

/** Befalls the `nth` message, counted from 0, of one type from one node to another. A duplicate arrives `byMs` after the original. */
export interface MessageStep {
  readonly kind: "lose" | "delay" | "duplicate";
  readonly from: string;
  readonly to: string;
  readonly type: string;
  readonly nth: number;
  readonly byMs: number;
}

export type Step = RequestStep | OutageStep | MessageStep;

export interface Plan {
  /** Seeds the random numbers of the nodes. If it is odd, a crashing node has saved all its state, and otherwise only what it had to. */
  readonly seed: number;
  /** How long each message takes. */
  readonly latencyMs: number;
  /** The speed of each node's clock; 1 by default. */
  readonly clockRates?: readonly number[];
  /** The proposal number that the nodes have reached before the run; 0 by default. */
  readonly lastNumber?: number;
  readonly steps: readonly Step[];
  readonly untilMs: number;
  /** Whether it was drawn at random. Such a plan is still a fair test with fewer steps. */
  readonly isStorm?: boolean;
}

const VALUES = ["tea", "coffee", "juice", "milk", "water", "cocoa", "cider", "soda"];
const LINKS = NODES.flatMap((from) => NODES.filter((to) => to !== from).map((to) => [from, to] as const));
const TYPES = ["prepare", "promise", "nack", "accept", "accepted", "sync", "snapshot"];

/** Returns a plan on a network that takes 5 ms. */
export function planOf(untilMs: number, steps: readonly Step[], more: Partial<Plan> = {}): Plan {
  return { seed: 1, latencyMs: 5, steps, untilMs, ...more };
}

/** Returns a client's request for the `number`th value. No two numbers have the same value. */
export function request(number: number, node: string, atMs: number): RequestStep {
  const round = Math.floor(number / VALUES.length);
  return { kind: "request", atMs, node, value: VALUES[number % VALUES.length]! + (round === 0 ? "" : round + 1) };
}

/** Returns requests at regular intervals, to these nodes in turn. */
export function requests(count: number, nodes: readonly string[], fromMs: number, everyMs: number): RequestStep[] {
  return Array.from({ length: count }, (_, i) => request(i, nodes[i % nodes.length]!, fromMs + i * everyMs));
}

export function crash(node: string, atMs: number, forMs = Infinity): OutageStep {
  return { kind: "crash", atMs, node, forMs };
}

export function isolate(node: string, atMs: number, forMs: number): OutageStep {
  return { kind: "isolate", atMs, node, forMs };
}

export function stall(node: string, atMs: number, forMs: number): OutageStep {
  return { kind: "stall", atMs, node, forMs };
}

export function afterAccept(delayMs: number, outage: OutageStep): OutageStep {
  return { ...outage, afterAcceptMs: delayMs };
}

export function lose(type: string, from: string, to: string, nth = 0): MessageStep {
  return { kind: "lose", from, to, type, nth, byMs: 0 };
}

/** Draws `count` plans. No two series share a seed. */
export function* seeded(count: number, draw: (random: Random) => Plan, series: number = 0): Iterable<Plan> {
  for (let i = 1; i <= count; i++) {
    const seed = series * 2 ** 20 + i;
    yield { ...draw(new Random(seed)), seed };
  }
}

export interface StormOptions {
  /** The time in which requests and outages begin. An outage lasts at most as long again. */
  readonly spanMs: number;
  /** The nodes that get requests and outages. */
  readonly targets: readonly string[];
  readonly untilMs: number;
}

/** Draws requests, outages, and faults of the first few messages of each type. */
export function storm(random: Random, { spanMs, targets, untilMs }: StormOptions): Plan {
  const steps: Step[] = [];
  const time = () => Math.round(random.unit() ** 2 * spanMs);
  for (let i = 0, count = 2 + random.below(5); i < count; i++) steps.push(request(i, random.pick(targets), time()));
  for (let count = random.below(4); count > 0; count--) {
    const kind = random.pick(["crash", "isolate"] as const);
    steps.push({ kind, node: random.pick(targets), atMs: random.below(spanMs), forMs: 1 + time() });
  }
  const rate = random.pick([0.1, 0.3, 0.5]);
  for (const [from, to] of LINKS) {
    for (const type of TYPES) {
      for (let nth = 0; nth < 4; nth++) {
        if (!random.chance(rate)) continue;
        const kind = random.pick(["lose", "lose", "delay", "delay", "duplicate"] as const);
        steps.push({ kind, from, to, type, nth, byMs: 1 + Math.round(random.unit() ** 3 * spanMs) });
      }
    }
  }
  return planOf(untilMs, steps, { isStorm: true });
}

/** Draws proposals that begin together and lose most of their first messages, so that the acceptors hold different votes. */
export function splitVote(random: Random, untilMs: number): Plan {
  const steps: Step[] = random.shuffled(NODES).slice(random.below(2)).map((node, i) =>
    request(i, node, random.below(12))
  );
  for (const [from, to] of LINKS) {
    for (const [type, rate] of [["prepare", 0.4], ["accept", 0.7], ["accepted", 0.9]] as const) {
      if (random.chance(rate)) steps.push(lose(type, from, to));
    }
  }
  steps.push(crash(random.pick(NODES), 15 + random.below(15), 1 + random.below(700)));
  // An answer that compares IDs as text ranks 9 above 10.
  return planOf(untilMs, steps, { isStorm: true, lastNumber: random.pick([0, 8]) });
}
