// Drills of mistakes after a disaster. Each puts the cluster back as it was.
import { remount } from "../faults/operator.ts";
import type { Drill } from "./drill.ts";

/** A heartbeat expires after this many units of `syncIntervalMs`, even on a slow clock, and then another has been sent. */
const SILENCE_INTERVALS = 20;

/** Starts a majority of the initial members with empty disks and without `join`, while the other nodes are down. */
export function startWithoutMostDisks(drill: Drill): void {
  const { names, world } = drill;
  const { founders, options: { waitForAll, settings } } = world.hosts.get(names[0]!)!;
  const empty = names.filter((name) => founders.has(name)).slice(0, Math.floor(founders.size / 2) + 1);
  if (!waitForAll || empty.length === founders.size || world.twins.size > 0) return;
  const running = [...world.hosts.values()].filter(({ up }) => up).map(({ name }) => name);
  for (const node of running) drill.step({ kind: "crash", node });
  for (const node of empty) {
    drill.step({ kind: "unmount", node });
    world.hosts.get(node)!.joins = false;
    drill.step({ kind: "restart", node });
  }
  if (drill.until(() => empty.some((name) => drill.node(name)?.voter.hasVote), 5 * settings.foundingMs)) {
    drill.fail("with waitForAll, empty nodes wait for every initial member", `${empty.join(", ")} start a new cluster`);
  }
  for (const event of remount(world)) drill.step(event);
  for (const node of running) drill.step({ kind: "restart", node });
}

/** Recovers a copy of one node while that is down: first at another address, as an exercise, and then at its own. */
export function recoverOneNode(drill: Drill): void {
  const { names: [node, ...others], world } = drill;
  if (node === undefined || others.length === 0 || world.twins.size > 0) return;
  const [{ address, options }, rest] = [world.hosts.get(node)!, others.map((name) => world.hosts.get(name)!)];
  const runCopy = (recoveredAt: string, until: () => boolean): boolean => {
    drill.step({ kind: "stray", node, instanceNumber: drill.node(node)!.instanceNumber, recoveredAt });
    drill.step({ kind: "crash", node });
    const holds = drill.until(until, SILENCE_INTERVALS * options.settings.syncIntervalMs);
    world.twins.get(node)!.host.crash();
    world.twins.delete(node);
    for (const { id, from } of world.inFlight.values()) if (from === node) drill.step({ kind: "drop", datagram: id });
    drill.step({ kind: "restart", node });
    return holds;
  };
  if (runCopy("elsewhere", () => rest.some(({ retired }) => retired))) {
    drill.fail("a recovery at another address stops no node", `a copy of node ${node} has stopped the cluster`);
  }
  drill.begin();
  if (!runCopy(address, () => rest.every(({ retired }) => retired))) {
    drill.fail("a recovered cluster ends its predecessor", `old nodes still run beside the recovered node ${node}`);
  }
  for (const host of rest) {
    host.retired = false;
    drill.step({ kind: "restart", node: host.name });
  }
}
