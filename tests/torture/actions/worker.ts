// A worker process, which SIGTERM stops: worker.ts CONFIG SERVICE_URL VERSION
import { PaxosClient, type RunningAttempt, type WorkOptions } from "../../../src/client/client.ts";
import type { Charge } from "./service.ts";
import Old from "./version_1.ts";
import New from "./version_2.ts";

const [config, url, version] = Deno.args as [string, string, string];

async function charge(order: number, cents: number, { id, attempt, signal }: RunningAttempt): Promise<string> {
  const body = JSON.stringify({ order, cents, id, attempt, pid: Deno.pid, version: Number(version) } satisfies Charge);
  const response = await fetch(url, { method: "POST", body, signal });
  const receipt = await response.text();
  if (!response.ok) throw new Error(`status ${response.status}`);
  return receipt;
}

const stopping = new AbortController();
Deno.addSignalListener("SIGTERM", () => stopping.abort());
const options: WorkOptions = {
  signal: stopping.signal,
  onError(error) {
    if (!String(error).endsWith("status 503")) console.log(String(error));
  },
};
using client = await PaxosClient.fromConfig(config);
console.log("started");
if (version === "1") {
  await client.connect(Old).work("charge", async ({ order, euros }, attempt) => {
    return ["markPaid", [order, await charge(order, 100 * euros, attempt)]];
  }, options);
} else {
  await client.connect(New).work("charge", async ({ order, cents }, attempt) => {
    return ["record", { order, receipt: await charge(order, cents, attempt), via: "new" }];
  }, options);
}
