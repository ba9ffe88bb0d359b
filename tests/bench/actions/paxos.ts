// Actions on three nodes with default settings.
import { PaxosClient } from "../../../src/client/client.ts";
import { fromFileUrl } from "../../../src/system/platform/paths.ts";
import { Cluster } from "../../support/cluster.ts";
import type { Program } from "../../support/paxos_process.ts";
import { range } from "../apps/data.ts";
import { serversOf } from "../apps/paxos.ts";
import { PATIENT } from "../apps/paxos_operations.ts";
import Mail from "./machine.ts";
import { type Queue, WORKERS } from "./queue.ts";
import { awaitBootstrap } from "../versions.ts";

export interface Version {
  readonly heading: string;
  /** The default is `paxos serve`. */
  readonly program?: Program;
  readonly machineFile: string;
  readonly Client: typeof PaxosClient;
}

const CHECKOUT: Version = {
  heading: "`paxos`",
  machineFile: fromFileUrl(new URL("machine.ts", import.meta.url)),
  Client: PaxosClient,
};

export async function startPaxos(stack: AsyncDisposableStack, version: Version = CHECKOUT): Promise<Queue> {
  const { heading, program, machineFile, Client } = version;
  const serveArgs = ["--quiet", "--node", machineFile];
  const cluster = stack.use(await Cluster.create({ serveArgs, ...program && { program } }));
  await cluster.start();
  await awaitBootstrap(cluster);
  const connect = async () => stack.use(await Client.fromConfig(cluster.configFile)).connect(Mail);
  const workers = await Promise.all(range(0, WORKERS).map(connect));
  const mail = cluster.client.connect(Mail, PATIENT);
  return {
    heading,
    ...serversOf(cluster),
    add: (jobs) => mail.do("add", jobs),
    work(handle, { concurrency }, round) {
      const stopping = new AbortController();
      const options = { concurrency, signal: stopping.signal };
      for (const worker of workers) {
        const ended = worker.work("send", (job) => ["record", { order: job.order, receipt: handle(job) }], options);
        round.defer(() => ended);
      }
      round.defer(() => stopping.abort());
    },
    countResults: (from) => mail.ask("count", from),
    isEmpty: async () => (await mail.timers.list({ state: "all" })).length === 0,
  };
}
