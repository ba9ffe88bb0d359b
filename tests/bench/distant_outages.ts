// The row of the distance benchmark in which the leader is killed.
import type { Random } from "../../src/machine/define/random.ts";
import { sleep } from "../support/until.ts";
import type { DistantCluster } from "./distant_clusters.ts";

const KILLS_PER_ROUND = 3;
/** Lets a restarted node exchange heartbeats, without which it would not forward to the leader. */
const SETTLE_MS = 3000;
/** etcd loses a request that it has forwarded to a dead leader, so the client sends further ones. */
const RETRY_MS = 100;
const TIMEOUT_MS = 10_000;

/**
 * Returns the times from a kill of the leader until a follower confirms a write. The last write precedes the kill by up
 * to a second.
 */
export async function measureOutages(cluster: DistantCluster, nodes: number, random: Random): Promise<number[]> {
  const outagesMs: number[] = [];
  while (outagesMs.length < KILLS_PER_ROUND) {
    using stack = new DisposableStack();
    await sleep(SETTLE_MS);
    for (let node = 0; node < nodes; node++) await stack.use(await cluster.connect(node)).put("k0", "before");
    const leader = await cluster.leader();
    await sleep(random.between(0, 1000));
    const follower = (leader + 1 + random.below(nodes - 1)) % nodes;
    outagesMs.push(
      await cluster.without(leader, async () => {
        const killedMs = performance.now();
        let outageMs: number | undefined;
        while (outageMs === undefined) {
          if (performance.now() - killedMs > TIMEOUT_MS) {
            throw new Error("no write has succeeded within 10 s of a kill");
          }
          const client = stack.use(await cluster.connect(follower));
          client.put("k0", "after").then(() => outageMs ??= performance.now() - killedMs, () => {});
          await sleep(RETRY_MS);
        }
        return outageMs;
      }),
    );
  }
  return outagesMs;
}
