// Faults that target leases, triggered when a node learns of a grant.
import { Lease } from "../../node/strategies/lease/lease.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Clock, Host } from "../world/host.ts";
import type { Random } from "../../machine/define/random.ts";
import {
  drawClocks,
  drawProfile,
  type Fault,
  type FaultProfile,
  LEASE_STORM_SETTINGS,
  type Plan,
} from "./fault_profile.ts";

const WINDOW_MS = LEASE_STORM_SETTINGS.leaseWindowMs;

/** Possible caps on a link's mean latency. */
const LATENCY_CAPS_MS = [0.3, 5];

const UNTARGETED_FAULT_RATE = 0.3;

const ELECTION_MESSAGES = ["prepare", "promise", "accept", "accepted", "snapshot", "sync"];

/** Returns what a node knows about the lease, if it has leases. */
export function leaseOf(node: object | null): Lease | null {
  return node !== null && "lease" in node && node.lease instanceof Lease ? node.lease : null;
}

/** Returns a node that believes that it is master. */
export function findMaster(hosts: Iterable<Host>): string | null {
  for (const { name, node } of hosts) if (node?.isMaster) return name;
  return null;
}

/** Redirects half of the eligible faults to the master, which exercises leases best. */
export function preferMaster(random: Random, fault: Fault, hosts: ReadonlyMap<string, Host>): Fault {
  if (
    fault.kind === "cut" ||
    ["configure", "deploy", "rot", "spoil", "put_back", "lose_majority"].includes(fault.kind)
  ) return fault;
  const master = findMaster(hosts.values());
  if (master === null || fault.names.includes(master) || random.chance(0.5)) return fault;
  return { ...fault, names: [master, ...fault.names.slice(1)] };
}

/** Decides which faults follow when a node learns who is master, and which messages are lost for a while. */
export class LeaseTargeting {
  /** How often a fault follows when a node learns of a lease. */
  #rate: number;
  /** For each link and message type, the time until which most such messages are dropped. */
  #lossyUntilMs = new Map<string, number>();
  /** Receives no prepare or accept during the first lease window, so it learns the master from snapshots. */
  #spectator: string | null;
  /**
   * Receives only promises and late votes for a while, so the others complete its election and learn its lease first.
   */
  readonly #laggard: { readonly name: string; readonly votesAtMs: number } | null;
  #known = new Map<string, { readonly holder: string; readonly untilMs: number } | null>();

  constructor(random: Random, names: readonly string[], private readonly lateVotes?: "at random" | "for one node") {
    this.#rate = random.pick([0.3, 0.7, 1]);
    for (let count = random.below(8); count > 0; count--) {
      const [from, to] = random.shuffled(names);
      this.#lossyUntilMs.set(`${from}>${to} ${random.pick(ELECTION_MESSAGES)}`, random.wait(2 * WINDOW_MS));
    }
    this.#spectator = random.chance(0.3) ? random.pick(names) : null;
    this.#laggard = lateVotes === "for one node"
      ? { name: random.pick(names), votesAtMs: drawMs(random, [1, 1.5, 2, 2.5]) }
      : null;
  }

  /** Returns an additional delay, so that a snapshot or a vote may bring old information about the lease. */
  delayMs(random: Random, { to, type }: Datagram, nowMs: number): number {
    if (to === this.#laggard?.name && type === "accepted") return Math.max(this.#laggard.votesAtMs - nowMs, 0);
    const mayBeLate = type === "snapshot" || (type === "accepted" && this.lateVotes === "at random");
    return mayBeLate && random.chance(0.3) ? random.wait(WINDOW_MS) : 0;
  }

  duplicateRate({ type }: Datagram, usual: number): number {
    return type === "snapshot" ? 0.5 : usual;
  }

  loses(random: Random, { from, to, type }: Datagram, nowMs: number): boolean {
    if (to === this.#spectator && nowMs < WINDOW_MS && (type === "prepare" || type === "accept")) return true;
    const isLagging = to === this.#laggard?.name && nowMs < this.#laggard.votesAtMs + WINDOW_MS;
    if (isLagging && type !== "promise" && type !== "accepted") return true;
    const untilMs = this.#lossyUntilMs.get(`${from}>${to} ${type}`);
    return untilMs !== undefined && nowMs < untilMs && random.chance(0.9);
  }

  /** Drops most other faults, so that elections can finish. */
  thinned(random: Random, { calls, faults }: Plan): Plan {
    return { calls, faults: faults.filter(() => random.chance(UNTARGETED_FAULT_RATE)) };
  }

  /** Returns the faults that follow an event. Usually there are none. */
  faults(random: Random, hosts: ReadonlyMap<string, Host>): Fault[] {
    const faults: Fault[] = [];
    for (const { name, node } of hosts.values()) {
      const lease = leaseOf(node)?.save().known ?? null;
      const known = this.#known.get(name);
      if (lease?.holder.node === known?.holder && lease?.untilMs === known?.untilMs) continue;
      this.#known.set(name, lease && { holder: lease.holder.node, untilMs: lease.untilMs });
      if (lease !== null && random.chance(this.#rate)) {
        faults.push(...drawFaults(random, lease.holder.node, name, [...hosts.keys()]));
      }
    }
    return faults;
  }
}

/** Draws outages of the master, and crashes of the node that has just learned its lease. */
function drawFaults(random: Random, master: string, learner: string, names: readonly string[]): Fault[] {
  if (master !== learner && random.chance(0.2)) {
    // The master restarts before it has learned of its lease, which others then report to it.
    const forMs = drawMs(random, [1, 1.5, 2.5]);
    return [
      { kind: "cut", forMs, connections: [[master, learner], [learner, master]] },
      { kind: "crash", names: [master], forMs: drawMs(random, [0.005]) },
    ];
  }
  const faults: Fault[] = [];
  if (random.chance(0.5)) faults.push(drawOutage(random, master, names));
  if (random.chance(0.4)) {
    faults.push({ kind: "crash", names: [learner], forMs: drawMs(random, [0.005, 0.005, 0.1, 1]) });
  }
  if (random.chance(0.2)) faults.push(drawOutage(random, random.pick(names), names));
  return faults;
}

function drawOutage(random: Random, name: string, names: readonly string[]): Fault {
  const forMs = drawMs(random, [0.5, 1, 1.5, 2.5]);
  const kind = random.pick(["crash", "pause", "cut", "cut"] as const);
  if (kind !== "cut") return { kind, names: [name], forMs };
  // Cut the master off from some of the nodes. Those that still receive its messages may relay them.
  const others = random.shuffled(names.filter((other) => other !== name)).slice(random.below(names.length - 1));
  const isOneWay = random.chance(0.5);
  return {
    kind,
    forMs,
    connections: others.flatMap((other) => [[name, other], ...(isOneWay ? [] : [[other, name]])] as [string, string][]),
  };
}

function drawMs(random: Random, windows: readonly number[]): number {
  return random.pick(windows) * WINDOW_MS * random.between(0.8, 1.2);
}

/** Draws a network in which an election takes only a small part of a lease. */
export function drawMildProfile(random: Random): FaultProfile {
  const profile = drawProfile(random);
  const capMs = random.pick(LATENCY_CAPS_MS);
  return {
    ...profile,
    lossRate: random.pick([0, 0.05, 0.2]),
    delayMs: (from, to) => Math.min(profile.delayMs(from, to), capMs),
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
