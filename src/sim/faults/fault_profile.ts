// Draws the properties of a storm from its seed: the network, the disks, the clients and the faults.
import { DEFAULT_SETTINGS, type Settings } from "../../node/ports.ts";
import type { ClientOperation } from "../checkers/history.ts";
import type { Program } from "../world/protocol_v1.ts";
import type { Clock } from "../world/host.ts";
import type { Random } from "../../machine/random.ts";

/** The virtual length of a storm, before the calm, in milliseconds. */
export const STORM_MS = 30_000;

/** The length of a storm for a single bug. It has as many faults in less time. */
export const BRIEF_STORM_MS = 4_000;

/** The length of a storm with a master. Leases create many events, so it is shorter. */
export const MASTER_STORM_MS = 6_000;

/** The length of a storm that is aimed at leases. */
export const AIMED_STORM_MS = 12_000;

/**
 * The settings of the nodes. They rarely tell each other their position, so that nodes stay behind for a while. Leases are short compared
 * to the faults.
 */
export const STORM_SETTINGS: Settings = {
  ...DEFAULT_SETTINGS,
  syncIntervalMs: 4000,
  leaseWindowMs: 400,
  foundingMs: 200,
};

/** The settings for storms that are aimed at leases. Leases last far longer than anything else, so that much can go wrong during one. */
export const AIMED_SETTINGS: Settings = { ...STORM_SETTINGS, leaseWindowMs: 2000 };

/** The behaviour of the network and the disks. */
export interface FaultProfile {
  /** The probability that a datagram is lost. */
  readonly lossRate: number;
  /** The probability that it arrives twice. */
  readonly duplicateRate: number;
  /** The probability that it is delayed. */
  readonly lateRate: number;
  /** The length of that delay, in milliseconds. */
  readonly lateFactor: number;
  /** The mean latency of each connection, in milliseconds. */
  readonly delayMs: (from: string, to: string) => number;
  /** The mean duration of a save, in milliseconds. */
  readonly saveMs: number;
}

/** A fault that ends after a while. */
export type Fault =
  | {
    readonly kind: "crash" | "stop" | "pause" | "suspend" | "disk";
    readonly names: readonly string[];
    readonly forMs: number;
  }
  | { readonly kind: "cut"; readonly connections: readonly (readonly [string, string])[]; readonly forMs: number }
  | {
    readonly kind: "rot" | "spoil" | "put_back" | "wipe" | "remove";
    readonly names: readonly string[];
    readonly forMs: number;
  }
  /** Somebody installs another program, which takes this long. */
  | { readonly kind: "install"; readonly names: readonly string[]; readonly program: Program; readonly forMs: number }
  /** The operator stops nodes, and starts them with a file that names the right founders. */
  | { readonly kind: "configure"; readonly names: readonly string[]; readonly forMs: number }
  /** This one lasts. */
  | { readonly kind: "set_clock"; readonly names: readonly string[]; readonly byMs: number; readonly forMs: 0 };

/** The planned requests and faults of a storm. */
export interface Plan {
  /** What clients ask. */
  readonly calls: readonly { readonly atMs: number; readonly node: string; readonly operation: ClientOperation }[];
  readonly faults: readonly { readonly atMs: number; readonly fault: Fault }[];
}

/** Draws the network and the disks. */
export function drawWeather(random: Random): FaultProfile {
  const base = random.pick([0.5, 2, 10, 40]);
  const paces = new Map<string, Map<string, number>>();
  const delayMs = (from: string, to: string) => {
    let byReceiver = paces.get(from);
    if (byReceiver === undefined) paces.set(from, byReceiver = new Map());
    let mean = byReceiver.get(to);
    // Connections have different latencies, so that messages arrive in different orders.
    if (mean === undefined) byReceiver.set(to, mean = base * random.pick([0.5, 1, 1, 4]));
    return mean;
  };
  return {
    lossRate: random.pick([0, 0.05, 0.2, 0.4]),
    duplicateRate: random.pick([0, 0.05, 0.2]),
    lateRate: random.pick([0, 0.05, 0.3]),
    lateFactor: random.pick([5, 30, 150]),
    delayMs,
    saveMs: random.pick([0.1, 1, 10]),
  };
}

/** Draws the clocks. Each is wrong by up to 2.5 %, and starts at a random time. */
export function drawClocks(random: Random, count: number): Clock[] {
  return Array.from({ length: count }, () => (
    { rate: random.between(0.975, 1.025), offsetMs: Math.floor(random.between(0, 1e9)) }
  ));
}

/**
 * Draws the requests and faults from this time to the end. Most of them come in busy moments. Clients set numbers starting with
 * `firstValue`, so that other state machines can use them too. `naming` chooses the names of the values.
 */
export function drawPlan(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: { readonly fromMs: number; readonly stormMs: number },
  firstValue: number,
  naming: Random,
): Plan {
  // Half of the storms have only one value, because some bugs need many requests for the same one.
  const keys = naming.pick([[{}], [{}], [{}, { key: "a" }], [{ key: "a" }, { key: "b" }, { key: "c" }]]);
  const share = (stormMs - fromMs) / stormMs;
  const moments = Array.from({ length: 8 }, () => random.between(fromMs, stormMs - 1000));
  const spreadMs = random.pick([2, 10, 50, 200]);
  // A new cluster and a fork both begin with a busy moment.
  moments.fill(fromMs, 0, fromMs === 0 ? 1 : 3);
  const when = () =>
    random.chance(0.1) ? random.between(fromMs, stormMs) : random.pick(moments) + random.wait(spreadMs);
  const calls = Array.from({ length: Math.ceil((20 + random.below(8)) * share) }, (_, index) => ({
    atMs: when(),
    node: random.pick(nodes),
    operation: { ...drawOperation(random, `${firstValue + index}`), ...naming.pick(keys) },
  }));
  const faults = Array.from({ length: Math.ceil((8 + random.below(8)) * share) }, () => ({
    atMs: when(),
    fault: drawFault(random, nodes),
  }));
  return { calls, faults };
}

/**
 * Draws lost disks, and members that are removed and join again. Half of the storms have some. These use a separate stream of random
 * numbers.
 */
export function drawChanges(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: { readonly fromMs: number; readonly stormMs: number },
  restless: boolean,
): Plan["faults"] {
  const count = restless ? 4 + random.below(12) : random.chance(0.5) ? 0 : 1 + random.below(4);
  return Array.from({ length: count }, (_, index) => {
    // While others may ask to join, so that one entry can replace a member.
    if (restless && fromMs === 0 && index === 0) {
      return { atMs: random.wait(20), fault: { kind: "remove", names: [random.pick(nodes)], forMs: stormMs } };
    }
    // Soon after the fork, because the nodes quickly leave that state.
    const isSoon = random.chance(0.5);
    const atMs = isSoon ? fromMs + random.wait(random.pick([5, 50, 500])) : random.between(fromMs, stormMs);
    const forMs = random.pick([1, 5, 50, 500, 4000]) * random.between(0.5, 1.5);
    const kind = random.pick(["wipe", "wipe", "wipe", "remove"] as const);
    const names = restless ? random.shuffled(nodes).slice(0, 1 + random.below(2)) : [random.pick(nodes)];
    return { atMs, fault: { kind, names, forMs } };
  });
}

/** Draws power cuts that leave one copy of a state damaged. Half of the storms have some. These use a separate stream, too. */
export function drawPowerCuts(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: { readonly fromMs: number; readonly stormMs: number },
): Plan["faults"] {
  const count = random.chance(0.5) ? 0 : 1 + random.below(4);
  return Array.from({ length: count }, () => ({
    atMs: random.chance(0.5) ? fromMs + random.wait(random.pick([5, 50, 500])) : random.between(fromMs, stormMs),
    fault: { kind: "spoil", names: [random.pick(nodes)], forMs: random.pick([1, 5, 50, 500]) },
  }));
}

/** Draws nodes that are stopped in good order. Half of the storms have some. These use a separate stream, too. */
export function drawStops(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: { readonly fromMs: number; readonly stormMs: number },
): Plan["faults"] {
  const count = random.chance(0.5) ? 0 : 1 + random.below(4);
  return Array.from({ length: count }, () => ({
    atMs: random.between(fromMs, stormMs),
    fault: { kind: "stop", names: [random.pick(nodes)], forMs: random.pick([5, 50, 500]) * random.between(0.5, 1.5) },
  }));
}

/** The expected value is only known at the time of the request. */
function drawOperation(random: Random, value: string): ClientOperation {
  const type = random.pick(["write", "write", "compareAndSet", "read", "read"] as const);
  if (type === "read") return { type };
  return type === "write" ? { type, value } : { type, value, expected: null };
}

function drawFault(random: Random, nodes: readonly string[]): Fault {
  const forMs = random.pick([5, 50, 500, 4000]) * random.between(0.5, 1.5);
  const some = random.shuffled(nodes).slice(0, random.chance(0.7) ? 1 : 1 + random.below(nodes.length));
  const kind = random.pick(["crash", "crash", "crash", "pause", "disk", "cut", "cut", "rot"] as const);
  if (kind === "cut") return { kind, connections: drawCut(random, nodes), forMs };
  return { kind, names: kind === "rot" ? some.slice(0, 1) : some, forMs };
}

/** A partition, a cut in one direction, or a line in which only neighbours are connected. */
function drawCut(random: Random, nodes: readonly string[]): (readonly [string, string])[] {
  const order = random.shuffled(nodes);
  const pairs = order.flatMap((a, i) => order.map((b, j) => ({ a, b, i, j }))).filter(({ i, j }) => i !== j);
  const half = 1 + random.below(order.length - 1);
  const shape = random.pick(["halves", "one way", "chain"] as const);
  return pairs.filter(({ i, j }) => {
    if (shape === "halves") return (i < half) !== (j < half);
    if (shape === "one way") return i < half && j >= half;
    return Math.abs(i - j) > 1;
  }).map(({ a, b }) => [a, b] as const);
}
