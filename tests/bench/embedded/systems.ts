// Starts the servers of each system, and the processes of its callers.
import { resolve, toFileUrl } from "@std/path";
import { Cluster } from "../../support/cluster.ts";
import { PaxosProcess, type Program } from "../../support/paxos_process.ts";
import { until } from "../../support/until.ts";
import type { Version } from "../actions/paxos.ts";
import type { Database } from "../apps/database.ts";
import { serversOf } from "../apps/paxos.ts";
import { startPostgresCluster } from "../apps/postgres_cluster.ts";
import { versionOf } from "../apps/processes.ts";
import type { Callers } from "./callers.ts";
import type { Project } from "./projects.ts";
import type { CallRow } from "./rows.ts";
import { awaitBootstrap } from "../versions.ts";

export interface Servers extends Pick<Database, "pids" | "settle"> {
  /** For PostgreSQL, it is the same as `remote`. */
  embedded(): Promise<PaxosProcess>;
  readonly remote: PaxosProcess;
}

export interface System {
  readonly heading: string;
  /** Runs process.ts. */
  readonly program: Program;
  start(row: CallRow, stack: AsyncDisposableStack): Promise<Servers>;
}

/** Calls a method in another process, which must have answered the previous call. */
export async function call<Method extends keyof Callers>(
  process: PaxosProcess,
  method: Method,
  ...args: Parameters<Callers[Method]>
): Promise<Awaited<ReturnType<Callers[Method]>>> {
  const [line] = await Promise.all([process.line(/^result /), process.tell(JSON.stringify([method, ...args]))]);
  return JSON.parse(line.slice("result ".length));
}

export function startProcess(program: Program, args: readonly string[], stack: AsyncDisposableStack): PaxosProcess {
  return stack.adopt(new PaxosProcess(args, undefined, {}, program), async (process) => void await process.kill());
}

function programIn({ directory }: Project, nodeJs: string): Program {
  return { command: nodeJs, args: [resolve(directory, "process.js")] };
}

export function postgresSystem(bin: string, project: Project, nodeJs: string): System {
  const program = programIn(project, nodeJs);
  return {
    heading: `PostgreSQL ${versionOf(`${bin}/postgres`)}`,
    program,
    async start(_, stack) {
      const { pids, login, settle } = await startPostgresCluster(bin, stack);
      const remote = startProcess(program, ["postgres", JSON.stringify(login)], stack);
      return { pids: () => pids, settle, remote, embedded: () => Promise.resolve(remote) };
    },
  };
}

export function paxosSystem(project: Project, nodeJs: string): System {
  const program = programIn(project, nodeJs);
  return {
    heading: project.heading,
    program,
    async start({ hasMaster }, stack) {
      const serveArgs = ["--node", resolve(project.directory, "shop.js"), ...hasMaster ? ["--master"] : []];
      const cluster = stack.use(await Cluster.create({ program, serveArgs }));
      await cluster.start();
      await awaitBootstrap(cluster);
      const master = async () => (await cluster.client.status("A"))?.master;
      return {
        ...serversOf(cluster),
        remote: startProcess(program, ["remote", cluster.configFile], stack),
        embedded: async () => cluster.running.get(hasMaster ? await until("there is a master", master) : "A")!,
      };
    },
  };
}

/** The workers run in the benchmark's own process, as those of pg-boss do. */
export async function versionForActions(project: Project, nodeJs: string): Promise<Version> {
  const { heading, directory } = project;
  const { PaxosClient } = await import(toFileUrl(resolve(directory, "node_modules/@paxos/client/client.js")).href);
  return {
    heading,
    program: programIn(project, nodeJs),
    machineFile: resolve(directory, "mail.js"),
    Client: PaxosClient,
  };
}
