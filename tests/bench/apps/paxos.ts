// Three `paxos serve` nodes of any version, with that version's client and machine library.
import type * as Library from "../../../src/client/client.ts";
import { fromFileUrl } from "../../../src/system/platform/paths.ts";
import { Cluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";
import type { App, Database, System } from "./database.ts";
import type Shop from "./machines/shop.ts";
import { operationsOf, PATIENT } from "./paxos_operations.ts";
import { awaitBootstrap } from "../versions.ts";

const POLLING = { intervalMs: 50, timeoutMs: 600_000 };

/** `program` holds Deno's arguments, the last of which is the URL of `main.ts`. */
export function paxosSystem(heading: string, program: readonly string[]): System {
  const inSource = (path: string) => new URL(`src/${path}`, program.at(-1)).href;
  return {
    heading,
    start: async (app, stack) => start(program, await import(inSource("client/client.ts")), app, stack),
  };
}

export function serversOf(cluster: Cluster): Pick<Database, "pids" | "settle"> {
  return {
    pids: () => [...cluster.running.values()].map(({ pid }) => pid),
    async settle() {
      for (const node of cluster.names) {
        const read = () => cluster.client.kv.get("absent", { node });
        await until(`node ${node} serves a read`, read, { holds: ({ outcome }) => outcome === "value" });
      }
    },
  };
}

async function start(
  program: readonly string[],
  { PaxosClient }: typeof Library,
  app: App,
  stack: AsyncDisposableStack,
): Promise<Database> {
  let file: string = app;
  const serveArgs = () => ["--quiet", "--node", fromFileUrl(new URL(`machines/${file}.ts`, import.meta.url))];
  const cluster = stack.use(await Cluster.create({ program, serveArgs }));
  await cluster.start();
  await awaitBootstrap(cluster);
  const status = () => cluster.client.status("A", { timeoutMs: 200 });
  const client = stack.adopt(await PaxosClient.fromConfig(cluster.configFile), (opened) => opened.close());
  const machine = client.connect<typeof Shop>({ ...PATIENT, version: 1 });
  return {
    ...serversOf(cluster),
    ...operationsOf(machine),
    async deploy() {
      await cluster.kill(cluster.names, "SIGTERM");
      file = "converted_archive";
      await cluster.start();
      await until("the nodes switch to version 2", async () => (await status())?.machine?.version === 2);
    },
    convert: () =>
      until("the migration ends", status, { ...POLLING, holds: (seen) => seen !== null && !seen.machine!.migration }),
  };
}
