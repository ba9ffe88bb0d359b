import type { Datagram } from "../world/datagram.ts";
import type { Host } from "../world/host.ts";
import { isConnected } from "../faults/losses.ts";
import type { World } from "../world/world.ts";

const INSPECTOR = "inspector";

/** Checks that each node's status counts only peers that it can reach. Links must not fail during the check. */
export class StatusCheck {
  readonly #pending = new Set<string>();

  constructor(readonly world: World) {}

  /** Whether all nodes that were asked have answered. */
  get isDone(): boolean {
    return this.#pending.size === 0;
  }

  query(host: Host): void {
    this.#pending.add(host.name);
    const request = { operation: "status", reach: true, requestId: INSPECTOR } as const;
    host.push({ kind: "request", from: INSPECTOR, request });
  }

  /** Call this for each datagram that is sent. */
  observe({ from, content }: Datagram): void {
    const status = content.kind === "responses" ? content.responses[0] : undefined;
    if (status?.result !== "status") return;
    this.#pending.delete(from);
    const unreached = status.voters?.find((name) => name !== from && !isConnected(this.world, from, name));
    if (unreached === undefined) return;
    this.world.blame({
      // Report it as a liveness violation, because a replay runs the liveness phase only for that kind.
      kind: "liveness",
      message: `the status of node ${from} counts ${unreached} for its quorum, although their connection stays lost`,
      rule: "a node reports a quorum only of members that it can work with",
    });
  }
}
