// What happens to a simulated cluster. A plan and the nodes' code determine a run, so leaving out steps shrinks a
// failure.
import { Random } from "../../machine/define/random.ts";
import { NODES } from "./exercise_chain.ts";

/**
 * Stands for whichever node is master when a step begins. If there is no master, a client waits and a fault is skipped.
 */
export const MASTER = "master";

/**
 * A larger cluster. With three nodes, a node and any one peer are a quorum, which hides mistakes in counting and
 * comparing replies.
 */
export const FIVE_NODES: readonly string[] = [...NODES, "D", "E"];

/** Something that begins at one node. */
interface TimedStep {
  readonly atMs: number;
  readonly node: string;
  /** Delays the step until `delayMs` after the first message of this type that any node sends from `atMs` on. */
  readonly after?: { readonly type: string; readonly delayMs: number };
}

export interface RequestStep extends TimedStep {
  readonly kind: "request";
  readonly value: string;
}

/**
 * - `crash`: the node restarts from its disk at the end.
 * - `isolate`: all messages to and from it are lost.
 * - `stall`: the messages to it are held back until the end.
 * - `late timers`: its timers are held back.
 * - `pause`: all its inputs are held back while its clock runs on, as after SIGSTOP.
 */
export interface OutageStep extends TimedStep {
  readonly kind: "crash" | "isolate" | "stall" | "late timers" | "pause";
  readonly forMs: number;
}

/**
 * Whether an outage can begin at a node during another, in a plan with overlaps. A pause and a crash exclude each
 * other, because the node would restart and act during its pause.
 */
export function canOverlap(first: OutageStep["kind"], second: OutageStep["kind"]): boolean {
  return first !== second && ![first, second].every((kind) => kind === "pause" || kind === "crash");
}

/**
 * A fault of the `nth` message, counted from 0, of one type from one node to another. A duplicate arrives `byMs` after
 * the original.
 */
export interface MessageStep {
  readonly kind: "lose" | "delay" | "duplicate";
  readonly from: string;
  readonly to: string;
  readonly type: string;
  readonly nth: number | "all";
  readonly byMs: number;
}

export type Step = RequestStep | OutageStep | MessageStep;

export interface Plan {
  readonly nodes: readonly string[];
  /**
   * Seeds the random numbers of the nodes. If it is odd, a crashing node has saved all its state, and otherwise only
   * what it had to.
   */
  readonly seed: number;
  readonly latencyMs: number;
  /** The speed of each node's clock; 1 by default. */
  readonly clockRates?: readonly number[];
  /** The proposal number that the nodes have reached before the run; 0 by default. */
  readonly lastNumber?: number;
  readonly steps: readonly Step[];
  readonly untilMs: number;
  /** Whether an outage may begin at a node that is down, cut off or paused. By default, such a step is skipped. */
  readonly hasOverlaps?: boolean;
  /**
   * Whether it was drawn at random or enumerated. Only such a plan is shrunk after a failure, because it is still a
   * fair test with fewer steps.
   */
  readonly isStorm?: boolean;
}

const VALUES = ["tea", "coffee", "juice", "milk", "water", "cocoa", "cider", "soda"];

/** Returns a plan for three nodes on a network that takes 5 ms. */
export function planOf(untilMs: number, steps: readonly Step[], more: Partial<Plan> = {}): Plan {
  return { nodes: NODES, seed: 1, latencyMs: 5, steps, untilMs, ...more };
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

export function pause(node: string, atMs: number, forMs: number): OutageStep {
  return { kind: "pause", atMs, node, forMs };
}

export function after(type: string, delayMs: number, step: RequestStep | OutageStep): Step {
  return { ...step, after: { type, delayMs } };
}

export function lose(type: string, from: string, to: string, nth: MessageStep["nth"] = 0): MessageStep {
  return { kind: "lose", from, to, type, nth, byMs: 0 };
}

export function delay(type: string, from: string, to: string, byMs: number, nth: number = 0): MessageStep {
  return { kind: "delay", from, to, type, nth, byMs };
}

export function duplicate(type: string, from: string, to: string, byMs: number): MessageStep {
  return { kind: "duplicate", from, to, type, nth: 0, byMs };
}

/** Draws `count` plans. No two series share a seed. */
export function* seeded(count: number, draw: (random: Random) => Plan, series: number = 0): Iterable<Plan> {
  for (let i = 1; i <= count; i++) {
    const seed = series * 2 ** 20 + i;
    yield { ...draw(new Random(seed)), seed };
  }
}
