import { openSocket } from "../../system/net/datagram_socket.ts";
import { NetworkError } from "../../system/platform/errors.ts";
import { addressAt, BaselineNode, CLUSTER, type Level } from "./baseline_node.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { linesOf } from "../shared/child.ts";
import type { NodeAt } from "./load.ts";
import { selfCommand } from "../shared/self.ts";

const NODES = 3;

/** Runs one baseline node until standard input closes. Only the leader is given ports: those of its followers. */
export const benchBaseline: Command = command({
  name: "bench-bound",
  summary: "run one node of the benchmark's baseline",
  parameters: ["LEVEL", "FILE", "PORT..."],
}, async (given, terminal) => {
  const socket = openSocket({ hostname: "127.0.0.1", port: 0 });
  new BaselineNode(given.LEVEL as Level, given.FILE, socket, given.PORT.map(Number));
  terminal.print(String((socket.addr as Deno.NetAddr).port));
  await terminal.readInput(0);
  Deno.exit(EXIT.done);
});

/** A three-process baseline cluster. `await using` stops it and removes its files. */
export class Baseline implements AsyncDisposable {
  readonly cluster: string = CLUSTER;
  readonly #processes: Deno.ChildProcess[] = [];
  readonly #directory = Deno.makeTempDirSync({ prefix: "paxos-bench-" });
  readonly #ports: string[] = [];

  async start(level: Level): Promise<void> {
    for (let index = 0; index < NODES; index++) {
      const isLeader = index === NODES - 1;
      await this.#start(level, `${this.#directory}/${index}.json`, isLeader ? this.#ports : []);
    }
  }

  get pids(): readonly number[] {
    return this.#processes.map(({ pid }) => pid);
  }

  /** Only the leader, since followers do not serve clients. */
  get nodes(): readonly NodeAt[] {
    return [["A", addressAt(Number(this.#ports.at(-1)))]];
  }

  async #start(level: Level, path: string, followers: readonly string[]): Promise<void> {
    const { command, args } = selfCommand(["bench-bound", level, path, ...followers]);
    const process = new Deno.Command(command, { args: [...args], stdin: "piped", stdout: "piped" }).spawn();
    this.#processes.push(process);
    for await (const port of linesOf(process.stdout)) return void this.#ports.push(port);
    throw new NetworkError(`The baseline failed to start with ${path}: check for free disk space, then retry.`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#processes.map(({ stdin }) => stdin.close()));
    await Promise.all(this.#processes.map(({ status }) => status));
    Deno.removeSync(this.#directory, { recursive: true });
  }
}
