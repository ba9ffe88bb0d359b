// Measures an operation on a `ShapedCluster`, and what it does to small writes.
import { DEFAULT_TIMEOUT_MS } from "../../src/client/api/options.ts";
import { sleep } from "../support/until.ts";
import type { ShapedCluster } from "./shaped_cluster.ts";

/** The limit on the duration, as a multiple of the time on the wire. */
const MAX_TIME = 3;
/** The limit on the traffic, as a multiple of the payload. */
const MAX_TRAFFIC = 2;
const THINK_MS = 200;
const MAX_DRAIN_SECONDS = 15;

export interface Finding {
  readonly text: string;
  readonly isOk: boolean;
}

const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;

/**
 * Runs `act` beside a writer of small values at each running node. Such a write fails if a default client would give it
 * up.
 */
export async function besideSmallWrites(cluster: ShapedCluster, act: () => Promise<Finding[]>): Promise<Finding[]> {
  let isOver = false;
  let total = 0;
  let failed = 0;
  let pauseMs = 0;
  const writers = Promise.all([...cluster.running.keys()].map(async (node) => {
    using client = await cluster.connect();
    while (!isOver) {
      const beganMs = performance.now();
      const { outcome } = await client.propose(`${total++}`, { key: `small/${node}`, node, timeoutMs: 20_000 });
      const tookMs = performance.now() - beganMs;
      if (outcome !== "chosen" || tookMs > DEFAULT_TIMEOUT_MS) failed++;
      pauseMs = Math.max(pauseMs, tookMs);
      await sleep(THINK_MS);
    }
  }));
  await sleep(3 * THINK_MS);
  const findings = await act().finally(() => {
    isOver = true;
    return writers;
  });
  const text = `${failed} of ${total} small writes failed; longest pause ${seconds(pauseMs)}`;
  return [...findings, { text, isOk: failed === 0 }];
}

/**
 * Measures `act`, which moves `bytes` to as many `receivers`. Its time on the wire is what one node needs to send all
 * that.
 */
export async function measureTransfer(
  cluster: ShapedCluster,
  { bytes, receivers, prepare }: { bytes: number; receivers: number; prepare?: () => Promise<void> },
  act: (timeoutMs: number) => Promise<unknown>,
): Promise<Finding[]> {
  const { megabits, roundTripMs } = cluster.options;
  const wireMs = receivers * bytes / (125 * megabits) + 2 * roundTripMs;
  await cluster.takeTraffic();
  await prepare?.();
  const beganMs = performance.now();
  const failure = await act(Math.ceil(MAX_TIME * wireMs) + 10_000).then(() => "", (error) => `: ${error.message}`);
  const tookMs = performance.now() - beganMs;
  const traffic = [...await drain(cluster)];
  return [{
    text: `${seconds(tookMs)}, ${(tookMs / wireMs).toFixed(2)} times the ${seconds(wireMs)} on the wire${failure}`,
    isOk: failure === "" && tookMs <= MAX_TIME * wireMs,
  }, {
    text: `traffic per payload: ${traffic.map(([link, sent]) => `${link} ${(sent / bytes).toFixed(2)}`).join(", ")}`,
    isOk: traffic.every(([, sent]) => sent < MAX_TRAFFIC * bytes),
  }];
}

/** Returns the traffic once the links are quiet, because copies may still be queued when the client has its answer. */
async function drain(cluster: ShapedCluster): Promise<Map<string, number>> {
  const total = new Map(await cluster.takeTraffic());
  for (let second = 0; second < MAX_DRAIN_SECONDS; second++) {
    await sleep(1000);
    const latest = await cluster.takeTraffic();
    for (const [link, bytes] of latest) total.set(link, total.get(link)! + bytes);
    if (latest.every(([, bytes]) => bytes < 50_000)) break;
  }
  return total;
}
