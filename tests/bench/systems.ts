// Starts the paxos cluster that a benchmark measures: three local processes with their files in TMPDIR.
import { resourceUsage } from "../../src/cli/bench/bench.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { join } from "../../src/system/platform/paths.ts";
import { succeeds } from "../permissions.ts";
import { Cluster, type ClusterOptions } from "../support/cluster.ts";
import type { Program } from "../support/paxos_process.ts";
import { awaitBootstrap } from "./versions.ts";

export interface PaxosSystem extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly pids: readonly number[];
  readonly httpPorts: readonly number[];
  /** The bearer token that HTTP requires, if the cluster has a secret. */
  readonly token: string | undefined;
}

export interface PaxosOptions extends Pick<ClusterOptions, "printed" | "host"> {
  readonly serveArgs: readonly string[];
  /** Number of 200-byte values to preload, in addition to the key being written. */
  readonly keys?: number;
  /** The file of a state machine. Nothing is preloaded then, because the default key takes its commands. */
  readonly machine?: string;
  readonly http?: boolean;
  readonly secret?: boolean;
  /** A program to run instead of `paxos`. */
  readonly program?: Program;
}

export const VALUE: string = "v".repeat(200);

/** Returns what follows `--NAME` on the command line. */
export function option(name: string, fallback: string): string {
  const at = Deno.args.indexOf(`--${name}`);
  return at < 0 ? fallback : Deno.args[at + 1]!;
}

export async function startPaxos(options: PaxosOptions): Promise<PaxosSystem> {
  const { serveArgs, keys = 0, machine, http, secret = false } = options;
  const names = ["A", "B", "C"];
  const httpPorts = http ? freePorts(names.length) : [];
  const token = http && secret ? crypto.randomUUID() : undefined;
  const tokenFile = () => join(cluster.directory, "token");
  const httpArgs = (
    name: string,
  ) => ["--http", `${httpPorts[names.indexOf(name)]}`, ...token ? ["--http-token", tokenFile()] : []];
  const cluster: Cluster = await Cluster.create({
    names,
    secret,
    ...options.program === undefined ? {} : { program: options.program },
    ...options.host && { host: options.host },
    ...options.printed && { printed: options.printed },
    serveArgs: (name) => [...serveArgs, ...machine ? ["--node", machine] : [], ...http ? httpArgs(name) : []],
  });
  const stop = () => cluster[Symbol.asyncDispose]();
  try {
    if (token) Deno.writeTextFileSync(tokenFile(), token, { mode: 0o600 });
    await cluster.start();
    await awaitBootstrap(cluster);
    await Promise.all(Array.from({ length: machine ? 0 : keys + 1 }, async (_, i) => {
      const result = await cluster.client.propose(VALUE, { key: i === 0 ? "" : `${i}`, timeoutMs: 60_000 });
      if (result.outcome !== "chosen") throw new Error(`Value ${i} could not be written: ${result.reason}`);
    }));
  } catch (error) {
    await stop();
    throw error;
  }
  const pids = [...cluster.running.values()].map(({ pid }) => pid);
  return { cluster, httpPorts, pids, token, [Symbol.asyncDispose]: stop };
}

/** Returns the index of the master, or else of the first running node. */
export async function leaderOf({ names, running, client }: Cluster): Promise<number> {
  const first = names.find((name) => running.has(name))!;
  return names.indexOf((await client.status(first))?.master ?? first);
}

/** Returns the CPU time that the processes have used together. */
export async function cpuMsOf(pids: readonly number[]): Promise<number> {
  return (await resourceUsage(pids))!.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
}

/** Returns the resident memory of the largest process. */
export async function largestMemoryMbOf(pids: readonly number[]): Promise<number> {
  return Math.max(...(await resourceUsage(pids))!.map(({ memoryBytes }) => memoryBytes / 1e6));
}

export function hasProgram(program: string): boolean {
  return succeeds(program, "sh", "-c", 'command -v "$0"', program).isMet();
}
