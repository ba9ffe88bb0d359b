// Runs closed-loop writers, each with its own key, and prints their writes per second:
// `many_writers.ts CONFIG WRITERS BYTES SECONDS`.
import { setTimeout as sleep } from "node:timers/promises";
import { PaxosClient } from "../../src/client/client.ts";

/** A library client has at most this many updates outstanding. */
const WRITERS_PER_CLIENT = 64;
/** The cluster gets its quota, and entries and TCP windows grow. */
const WARM_UP_MS = 8000;

const [config, writers, bytes, seconds] = Deno.args;
const value = "x".repeat(Number(bytes));
let chosen = 0;

async function write(client: PaxosClient, key: string): Promise<never> {
  while (true) {
    const { outcome } = await client.propose(value, { key, timeoutMs: 30_000 });
    if (outcome === "chosen") chosen++;
  }
}

let client: PaxosClient | undefined;
for (let writer = 0; writer < Number(writers); writer++) {
  if (writer % WRITERS_PER_CLIENT === 0) client = await PaxosClient.fromConfig(config);
  write(client!, `k${writer}`);
}
await sleep(WARM_UP_MS);
const before = chosen;
const beganMs = performance.now();
await sleep(1000 * Number(seconds));
console.log(Math.round((chosen - before) * 1000 / (performance.now() - beganMs)));
Deno.exit(0);
