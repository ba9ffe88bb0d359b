// Draws the properties of a storm from its seed: the network, the disks, the clients and the faults.
import { DEFAULT_SETTINGS, type Settings } from "../../node/ports.ts";
import type { ClientOperation } from "../checkers/history.ts";
import type { Clock } from "../world/host.ts";
import type { Random } from "../../machine/define/random.ts";

/** Default duration of the fault phase, in virtual time. */
export const STORM_MS = 30_000;

/** Duration for finding a planted bug: the same number of faults in less time. */
export const BRIEF_STORM_MS = 4_000;

/** The length of a storm with a master. Leases create many events, so it is shorter. */
export const MASTER_STORM_MS = 6_000;

export const LEASE_STORM_MS = 12_000;

/** Synchronization is infrequent so that nodes stay behind for a while, and leases are short relative to faults. */
export const STORM_SETTINGS: Settings = {
  ...DEFAULT_SETTINGS,
  syncIntervalMs: 4000,
  leaseWindowMs: 400,
  foundingMs: 200,
  // The few requests of a storm must count as load about half of the time.
  loadWindowMs: 8000,
  followersCountVotes: true,
};

/** Storms that target leases use a long window, so that many faults fit into one lease. */
export const LEASE_STORM_SETTINGS: Settings = { ...STORM_SETTINGS, leaseWindowMs: 2000 };

/** The behaviour of the network and the disks. */
export interface FaultProfile {
  readonly lossRate: number;
  readonly duplicateRate: number;
  readonly lateRate: number;
  /** The factor by which a delayed datagram's mean latency grows. */
  readonly lateFactor: number;
  /** The mean latency of each connection, in milliseconds. */
  readonly delayMs: (from: string, to: string) => number;
  /** The mean duration of a save, in milliseconds. */
  readonly saveMs: number;
  /** Whether every datagram takes exactly its mean latency, so that only delayed ones are overtaken. */
  readonly keepsOrder?: boolean;
}

interface NodeFault<Kind> {
  readonly kind: Kind;
  readonly names: readonly string[];
  readonly forMs: number;
}

/** A fault that ends after a while. */
export type Fault =
  /**
   * A clone of the first node takes the other named peers and clients from it. `move` and `lose_majority` hit all named
   * nodes.
   */
  | NodeFault<"clone" | "stray" | "move" | "lose_majority">
  | NodeFault<"crash" | "stop" | "pause" | "suspend" | "disk" | "rot" | "spoil" | "put_back" | "wipe" | "remove">
  | { readonly kind: "cut"; readonly connections: readonly (readonly [string, string])[]; readonly forMs: number }
  /**
   * An operator's action on the first node. `unmount` spares only that node; `remove_wrong` wipes the second one
   * before.
   */
  | NodeFault<"skip" | "unmount" | "remove_wrong">
  /** A disk loss that, unlike `wipe`, may leave the cluster without a quorum. */
  | NodeFault<"lose">
  /** A client that asks a node for a new cluster, until that node has one. */
  | NodeFault<"create">
  /** Restarts nodes with another build of the state machine. */
  | NodeFault<"deploy"> & { readonly build: number }
  /** Restarts nodes with the correct initial members. */
  | NodeFault<"configure">
  /** A wall-clock jump, which is never undone. */
  | NodeFault<"set_clock"> & { readonly byMs: number; readonly forMs: 0 };

/** The part of the fault phase that remains to be planned. */
export type Span = { readonly fromMs: number; readonly stormMs: number };

export interface Plan {
  readonly calls: readonly { readonly atMs: number; readonly node: string; readonly operation: ClientOperation }[];
  readonly faults: readonly { readonly atMs: number; readonly fault: Fault }[];
}

export function drawProfile(random: Random): FaultProfile {
  const base = random.pick([0.5, 2, 10, 40]);
  const latencies = new Map<string, Map<string, number>>();
  const delayMs = (from: string, to: string) => {
    let byReceiver = latencies.get(from);
    if (byReceiver === undefined) latencies.set(from, byReceiver = new Map());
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

/** Draws clocks with up to 2.5 % drift and a random offset. */
export function drawClocks(random: Random, count: number): Clock[] {
  return Array.from({ length: count }, () => (
    { rate: random.between(0.975, 1.025), offsetMs: Math.floor(random.between(0, 1e9)) }
  ));
}

/**
 * Draws the requests and faults for the rest of the storm, mostly in bursts. Clients write numbers counting up from
 * `firstValue`, which other state machines can also interpret.
 */
export function drawPlan(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: Span,
  firstValue: number,
  keyRandom: Random,
): Plan {
  // Half of the storms use a single key, because some bugs need contention.
  const keys = keyRandom.pick([[{}], [{}], [{}, { key: "a" }], [{ key: "a" }, { key: "b" }, { key: "c" }]]);
  const share = (stormMs - fromMs) / stormMs;
  const bursts = Array.from({ length: 8 }, () => random.between(fromMs, stormMs - 1000));
  const spreadMs = random.pick([2, 10, 50, 200]);
  // Both a new storm and a fork begin with a burst.
  bursts.fill(fromMs, 0, fromMs === 0 ? 1 : 3);
  const when = () => random.chance(0.1) ? random.between(fromMs, stormMs) : random.pick(bursts) + random.wait(spreadMs);
  const calls = Array.from({ length: Math.ceil((20 + random.below(8)) * share) }, (_, index) => ({
    atMs: when(),
    node: random.pick(nodes),
    operation: { ...drawOperation(random, `${firstValue + index}`), ...keyRandom.pick(keys) },
  }));
  const faults = Array.from({ length: Math.ceil((8 + random.below(8)) * share) }, () => ({
    atMs: when(),
    fault: drawFault(random, nodes),
  }));
  return { calls, faults };
}

/** Draws disk losses and member removals. Without `highChurn`, half of the storms have none. */
export function drawChurn(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: Span,
  highChurn: boolean,
): Plan["faults"] {
  const count = highChurn ? 4 + random.below(12) : random.chance(0.5) ? 0 : 1 + random.below(4);
  return Array.from({ length: count }, (_, index) => {
    // Remove a member while others are joining, so that one entry can do both.
    if (highChurn && fromMs === 0 && index === 0) {
      return { atMs: random.wait(20), fault: { kind: "remove", names: [random.pick(nodes)], forMs: stormMs } };
    }
    // Half of these faults come soon after the fork, because the nodes quickly leave the state that the search has
    // forked from.
    const isSoon = random.chance(0.5);
    const atMs = isSoon ? fromMs + random.wait(random.pick([5, 50, 500])) : random.between(fromMs, stormMs);
    const forMs = random.pick([1, 5, 50, 500, 4000]) * random.between(0.5, 1.5);
    const kind = random.pick(["wipe", "wipe", "wipe", "remove"] as const);
    const names = highChurn ? random.shuffled(nodes).slice(0, 1 + random.below(2)) : [random.pick(nodes)];
    return { atMs, fault: { kind, names, forMs } };
  });
}

/** Draws power failures that corrupt one copy of the state. Half of the storms have none. */
export function drawPowerCuts(random: Random, nodes: readonly string[], { fromMs, stormMs }: Span): Plan["faults"] {
  const count = random.chance(0.5) ? 0 : 1 + random.below(4);
  return Array.from({ length: count }, () => ({
    atMs: random.chance(0.5) ? fromMs + random.wait(random.pick([5, 50, 500])) : random.between(fromMs, stormMs),
    fault: { kind: "spoil", names: [random.pick(nodes)], forMs: random.pick([1, 5, 50, 500]) },
  }));
}

/** Draws graceful shutdowns. Half of the storms have none. */
export function drawShutdowns(random: Random, nodes: readonly string[], { fromMs, stormMs }: Span): Plan["faults"] {
  const count = random.chance(0.5) ? 0 : 1 + random.below(4);
  return Array.from({ length: count }, () => ({
    atMs: random.between(fromMs, stormMs),
    fault: { kind: "stop", names: [random.pick(nodes)], forMs: random.pick([5, 50, 500]) * random.between(0.5, 1.5) },
  }));
}

/** Draws a client's operation. A compare-and-set gets its expected value later, when the request is sent. */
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
export function drawCut(random: Random, nodes: readonly string[]): (readonly [string, string])[] {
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
