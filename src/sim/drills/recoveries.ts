// A drill of a mistake after a disaster. It puts the cluster back as it was.
import type { Drill } from "./drill.ts";

/** Time for the first heartbeat of a restarted node, and the reply. */
const REPLY_MS = 100;
const ELECTION_MS = 30_000;

/**
 * Restarts the other nodes beside a recovered copy of the first: at another address, as an exercise, and then at its
 * own.
 */
export function recoverOneNode(drill: Drill): void {
  const { names, names: [node = ""], world } = drill;
  // Datagrams are routed by name, so an empty node outside the cluster would join the copy, whatever its address.
  const hasOutsider = [...world.hosts.values()].some(({ name, up }) => up && !names.includes(name));
  // After a move, the others may have saved either address.
  if (names.length < 2 || world.twins.size > 0 || hasOutsider || world.hosts.get(node)!.address !== node) return;
  const silence = () => {
    for (const { id, from } of world.inFlight.values()) if (from === node) drill.step({ kind: "drop", datagram: id });
  };
  const run = (recoveredAt: string): { hasStopped: boolean; goesOn: boolean } => {
    drill.step({ kind: "stray", node, instanceNumber: drill.node(node)!.instanceNumber, recoveredAt });
    for (const node of names) drill.step({ kind: "crash", node });
    silence();
    for (const node of names.slice(1)) drill.step({ kind: "restart", node });
    drill.wait(REPLY_MS);
    world.twins.get(node)!.host.crash();
    world.twins.delete(node);
    silence();
    const stopped = names.map((name) => world.hosts.get(name)!).filter(({ retired }) => retired);
    // A node that has not saved its admission rightly stays.
    const goesOn = names.map((name) => drill.node(name)).some((one) => one?.membership.voter.wasMember);
    for (const host of stopped) host.retired = false;
    for (const node of names) drill.step({ kind: "restart", node });
    return { hasStopped: stopped.length > 0, goesOn };
  };
  if (run("elsewhere").hasStopped) {
    drill.fail("a recovery at another address stops no node", `a copy of node ${node} has stopped the cluster`);
  }
  if (run(node).goesOn) {
    drill.fail("a recovered cluster ends its predecessor", `old nodes still run beside the recovered node ${node}`);
  }
  const leases = () => names.map((name) => drill.node(name)?.leaseStatus());
  drill.until(() => leases().every((lease) => lease?.mode !== "master" || lease.master !== null), ELECTION_MS);
}
