import { isStall } from "../../protocol/diagnostic.ts";
import { flowOf } from "../../protocol/sync.ts";
import { STALL_MS } from "../../node/status/progress.ts";
import { Bandwidth } from "../world/bandwidth.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Drill } from "./drill.ts";

export const STALL_RULE = "a node reports a stall while its updates are not being decided, and only then";

/** Allows for slow clocks, and for timeouts that the storm has inflated. */
const LIMIT_MS = 3 * STALL_MS;

/** Drops only accepts. Heartbeats and polls pass, so every node keeps its quorum. */
class LosesAccepts extends Bandwidth {
  override delayOf({ type, content }: Datagram): number | null {
    const flow = content.kind === "peer" ? flowOf(content.message) : undefined;
    const mayBeAccept = type === "accept" || flow?.abridged !== undefined || flow?.chunk?.kind === "proposal";
    return mayBeAccept ? null : 0;
  }
}

/** Keeps a write from being decided until long after its clients have gone. */
export function stallOneWrite(drill: Drill): void {
  const { names } = drill;
  if (names.length < 2) return;
  const isStalled = (name: string) => drill.node(name)?.health.status(null).troubles.some(isStall) ?? false;
  const expect = (condition: () => boolean, failure: string) => {
    for (let waitedMs = 0; !condition(); waitedMs += 500) {
      if (waitedMs >= LIMIT_MS) drill.fail(STALL_RULE, failure);
      drill.wait(500);
    }
  };
  expect(() => !names.some(isStalled), "a node reports a stall, although the cluster has recovered");
  drill.links = new LosesAccepts(Infinity);
  // Send a write to every node. A single node might redirect its write, and then no update would be waiting.
  for (const name of names) drill.send(name, drill.transaction(name, [{ op: "set", key: "stalled", value: "1" }]));
  expect(() => names.some(isStalled), `no accept has arrived for ${LIMIT_MS / 1000} s, but no node reports a stall`);
  drill.links = null;
  expect(() => !names.some(isStalled), "a node reports a stall, although accepts arrive again");
}
