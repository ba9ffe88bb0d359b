import type { Datagram } from "./datagram.ts";
import type { Host } from "./host.ts";
import { isConnected } from "../faults/losses.ts";
import type { World } from "./world.ts";

const INSPECTOR = "inspector";

/** Asks nodes for their status, as `paxos status` does, and compares the answers with the network. No connection may fail meanwhile. */
export class Inspection {
  readonly #silent = new Set<string>();

  constructor(readonly world: World) {}

  /** Whether all nodes that were asked have answered. */
  get isOver(): boolean {
    return this.#silent.size === 0;
  }

  ask(host: Host): void {
    this.#silent.add(host.name);
    const request = { operation: "status", reach: true, requestId: INSPECTOR } as const;
    host.push({ kind: "request", from: INSPECTOR, request });
  }

  /** Call this for each datagram that is sent. */
  see({ from, content }: Datagram): void {
    const status = content.kind === "responses" ? content.responses[0] : undefined;
    if (status?.result !== "status") return;
    this.#silent.delete(from);
    const unreached = status.voters?.find((name) => name !== from && !isConnected(this.world, from, name));
    if (unreached === undefined) return;
    this.world.blame({
      // Only this kind makes a replay run the calm.
      kind: "liveness",
      message: `the status of node ${from} counts ${unreached} for its quorum, although their connection stays lost`,
      rule: "a node reports a quorum only of members that it can work with",
    });
  }
}
