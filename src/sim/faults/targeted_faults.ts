// Storms that are aimed at leases. They cause faults when a node learns of a grant.
import { Lease } from "../../strategies/lease/lease.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Clock, Host } from "../world/host.ts";
import type { Random } from "../../machine/random.ts";
import { AIMED_SETTINGS, drawClocks, drawWeather, type Fault, type FaultProfile, type Plan } from "./fault_profile.ts";

const WINDOW_MS = AIMED_SETTINGS.leaseWindowMs;

/** The possible mean latencies of a datagram, in milliseconds. */
const MOST_DELAYS_MS = [0.3, 5];

/** The part of the other faults that remains. */
const OTHER_FAULTS = 0.3;

/** Messages that influence an election. */
const TYPES = ["prepare", "promise", "accept", "accepted", "snapshot", "sync"];

/** Returns what a node knows about the lease, if it has leases. */
export function leaseOf(node: object | null): Lease | null {
  return node !== null && "lease" in node && node.lease instanceof Lease ? node.lease : null;
}

/** Returns a node that believes that it is master. */
export function findMaster(machines: Iterable<Host>): string | null {
  for (const { name, node } of machines) if (node?.isMaster) return name;
  return null;
}

/** Decides which faults follow when a node learns who is master, and which messages are lost for a while. */
export class Aim {
  /** How often a fault follows when a node learns of a lease. */
  #rate: number;
  /** Until then, most messages of this type are lost on this connection. */
  #lost = new Map<string, number>();
  /** For the length of a lease nobody asks this node for its vote, so it learns from snapshots who is master. */
  #spectator: string | null;
  #known = new Map<string, string>();

  /** Draws the properties of the storm. */
  constructor(random: Random, names: readonly string[]) {
    this.#rate = random.pick([0.3, 0.7, 1]);
    for (let count = random.below(8); count > 0; count--) {
      const [from, to] = random.shuffled(names);
      this.#lost.set(`${from}>${to} ${random.pick(TYPES)}`, random.wait(2 * WINDOW_MS));
    }
    this.#spectator = random.chance(0.3) ? random.pick(names) : null;
  }

  /** Returns an additional delay, so that a snapshot may contain old information about the lease. */
  delayMs(random: Random, { type }: Datagram): number {
    return type === "snapshot" && random.chance(0.3) ? random.wait(WINDOW_MS) : 0;
  }

  /** How often a datagram is duplicated. */
  duplicateRate({ type }: Datagram, usual: number): number {
    return type === "snapshot" ? 0.5 : usual;
  }

  /** Returns whether this storm loses the datagram. */
  loses(random: Random, { from, to, type }: Datagram, nowMs: number): boolean {
    if (to === this.#spectator && nowMs < WINDOW_MS && (type === "prepare" || type === "accept")) return true;
    const untilMs = this.#lost.get(`${from}>${to} ${type}`);
    return untilMs !== undefined && nowMs < untilMs && random.chance(0.9);
  }

  /** Drops most other faults, so that elections can finish. */
  thinned(random: Random, { calls, faults }: Plan): Plan {
    return { calls, faults: faults.filter(() => random.chance(OTHER_FAULTS)) };
  }

  /** Returns the faults that follow an event. Usually there are none. */
  faults(random: Random, hosts: ReadonlyMap<string, Host>): Fault[] {
    const faults: Fault[] = [];
    for (const { name, node } of hosts.values()) {
      const lease = leaseOf(node)?.save().known ?? null;
      const known = lease === null ? "" : `${lease.holder.node} ${lease.untilMs}`;
      if (known === (this.#known.get(name) ?? "")) continue;
      this.#known.set(name, known);
      if (lease !== null && random.chance(this.#rate)) {
        faults.push(...drawFaults(random, lease.holder.node, name, [...hosts.keys()]));
      }
    }
    return faults;
  }
}

/** The master falls silent, and a node that has just learned of it forgets it. */
function drawFaults(random: Random, master: string, learner: string, names: readonly string[]): Fault[] {
  if (master !== learner && random.chance(0.2)) {
    // The master restarts before it has learned of its lease, and hears of it from others.
    const forMs = drawMs(random, [1, 1.5, 2.5]);
    return [
      { kind: "cut", forMs, connections: [[master, learner], [learner, master]] },
      { kind: "crash", names: [master], forMs: drawMs(random, [0.005]) },
    ];
  }
  const faults: Fault[] = [];
  if (random.chance(0.5)) faults.push(drawSilence(random, master, names));
  if (random.chance(0.4)) {
    faults.push({ kind: "crash", names: [learner], forMs: drawMs(random, [0.005, 0.005, 0.1, 1]) });
  }
  if (random.chance(0.2)) faults.push(drawSilence(random, random.pick(names), names));
  return faults;
}

function drawSilence(random: Random, name: string, names: readonly string[]): Fault {
  const forMs = drawMs(random, [0.5, 1, 1.5, 2.5]);
  const kind = random.pick(["crash", "pause", "cut", "cut"] as const);
  if (kind !== "cut") return { kind, names: [name], forMs };
  // Cut the master off from some of the nodes. Those that still hear it may tell others.
  const others = random.shuffled(names.filter((other) => other !== name)).slice(random.below(names.length - 1));
  const hears = random.chance(0.5);
  return {
    kind,
    forMs,
    connections: others.flatMap((other) => [[name, other], ...(hears ? [] : [[other, name]])] as [string, string][]),
  };
}

function drawMs(random: Random, windows: readonly number[]): number {
  return random.pick(windows) * WINDOW_MS * random.between(0.8, 1.2);
}

/** Draws a network in which an election takes only a small part of a lease. */
export function drawMildWeather(random: Random): FaultProfile {
  const weather = drawWeather(random);
  const mostDelayMs = random.pick(MOST_DELAYS_MS);
  return {
    ...weather,
    lossRate: random.pick([0, 0.05, 0.2]),
    delayMs: (from, to) => Math.min(weather.delayMs(from, to), mostDelayMs),
    lateFactor: random.pick([5, 30, 150]),
    saveMs: random.pick([0.1, 1]),
  };
}

/** Draws clocks within the allowed error. In half of the storms one clock is slow and the others are fast. */
export function drawClocksAtBound(random: Random, count: number): Clock[] {
  const slow = random.chance(0.5) ? random.below(count) : null;
  return drawClocks(random, count).map((clock, index) => {
    const rate = random.pick([0.975, 1.025, clock.rate]);
    return { ...clock, rate: slow === null ? rate : slow === index ? 0.975 : 1.025 };
  });
}
