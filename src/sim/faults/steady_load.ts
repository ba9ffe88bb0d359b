// The fault `load`: on a fast network, one node gets a stream of requests while a fault strikes. Only such load
// activates `Thrifty`.
import { Random } from "../../machine/define/random.ts";
import { NODE_TIMEOUT_MS } from "../world/client.ts";
import type { WorldEvent } from "../world/events.ts";
import type { World } from "../world/world.ts";
import type { FaultProfile, Plan } from "./fault_profile.ts";

const STREAMS = 3;
const REQUESTS = 70;
const INTERVAL_MS = 2;

/** A request that is built when it is due. */
interface SteadyRequest {
  readonly node: string;
  readonly id: string;
  readonly writes: boolean;
}

export function drawFastProfile(random: Random): FaultProfile {
  const lossRate = random.pick([0, 0, 0.01]);
  const lateRate = random.pick([0, 0, 0.01]);
  return { lossRate, duplicateRate: 0.01, lateRate, lateFactor: 30, delayMs: () => 0.2, saveMs: 0.5, keepsOrder: true };
}

/** Draws streams that are more than half over when one of the `faults` begins. */
export function drawStreams(
  seed: number,
  nodes: readonly string[],
  fromMs: number,
  faults: Plan["faults"],
): (readonly [atMs: number, request: SteadyRequest])[] {
  const random = new Random(seed, 120);
  return random.shuffled(faults).slice(0, STREAMS).flatMap(({ atMs }) => {
    const startMs = Math.max(fromMs, atMs - random.between(0.5, 1) * REQUESTS * INTERVAL_MS);
    const node = random.pick(nodes);
    const writeShare = random.pick([0, 0.7, 1, 1]);
    const stream = random.below(1e6);
    return Array.from({ length: REQUESTS }, (_, index) => {
      const id = `+load${stream}.${index}`;
      const writes = random.chance(writeShare);
      return [startMs + index * INTERVAL_MS, { node, id, writes }] as const;
    });
  });
}

/** Addresses the request to the master, if there is one. */
export function eventOf({ node: name, id: requestId, writes }: SteadyRequest, { hosts }: World): WorldEvent {
  const node = [...hosts.values()].find(({ node }) => node?.isMaster)?.node ?? hosts.get(name)?.node;
  const update = { key: "load", value: requestId, session: [node?.instanceNumber ?? 0, requestId, 1] } as const;
  const question = writes ? { operation: "propose", update } as const : { operation: "get", local: false } as const;
  return { kind: "request", node: node?.name ?? name, request: { ...question, requestId, timeoutMs: NODE_TIMEOUT_MS } };
}
