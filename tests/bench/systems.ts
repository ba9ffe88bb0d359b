// Starts the paxos cluster that a benchmark measures: three local processes with their files in TMPDIR.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { Cluster } from "../support/cluster.ts";

export interface PaxosSystem extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly pids: readonly number[];
  readonly httpPorts: readonly number[];
}

export interface PaxosOptions {
  readonly serveArgs: readonly string[];
  /** Number of 200-byte values to preload, in addition to the key being written. */
  readonly keys?: number;
  readonly http?: boolean;
  /** The URL of a program to run instead of `paxos`. */
  readonly program?: string;
}

export const VALUE: string = "v".repeat(200);

/** Returns what follows `--NAME` on the command line. */
export function option(name: string, fallback: string): string {
  const at = Deno.args.indexOf(`--${name}`);
  return at < 0 ? fallback : Deno.args[at + 1]!;
}

export async function startPaxos(options: PaxosOptions): Promise<PaxosSystem> {
  const { serveArgs, keys = 0, http } = options;
  const names = ["A", "B", "C"];
  const httpPorts = http ? freePorts(names.length) : [];
  const cluster = await Cluster.create({
    names,
    ...options.program === undefined ? {} : { program: options.program },
    serveArgs: (name) => [...serveArgs, ...http ? ["--http", `${httpPorts[names.indexOf(name)]}`] : []],
  });
  const stop = () => cluster[Symbol.asyncDispose]();
  try {
    await cluster.start();
    for (const name of names) {
      await cluster.until(
        name,
        "all members are admitted and use the newest protocol version",
        ({ members, rules }) => members.every(({ memory }) => memory !== null) && !rules?.next,
        60_000,
      );
    }
    await Promise.all(Array.from({ length: keys + 1 }, async (_, i) => {
      const result = await cluster.client.propose(VALUE, { key: i === 0 ? "" : `${i}`, timeoutMs: 60_000 });
      if (result.outcome !== "chosen") throw new Error(`Value ${i} could not be written: ${result.reason}`);
    }));
  } catch (error) {
    await stop();
    throw error;
  }
  const pids = [...cluster.running.values()].map(({ pid }) => pid);
  return { cluster, httpPorts, pids, [Symbol.asyncDispose]: stop };
}
