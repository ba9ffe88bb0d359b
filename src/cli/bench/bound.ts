// Runs the nodes of a bound as processes.
import { openSocket } from "../../net/datagram_socket.ts";
import { NetworkError } from "../../platform/errors.ts";
import { addressAt, BoundNode, CLUSTER, type Rung } from "./bound_node.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { linesOf } from "../shared/lines.ts";
import type { NodeAt } from "./load.ts";
import { selfCommand } from "../shared/self.ts";

const NODES = 3;

/** `paxos bench-bound`: runs one node until standard input ends. The leader gets the ports of its followers. */
export const benchBound: Command = command({
  name: "bench-bound",
  summary: "run one node of the bound",
  parameters: ["RUNG", "FILE", "PORT..."],
}, async (given, terminal) => {
  const socket = openSocket({ hostname: "127.0.0.1", port: 0 });
  new BoundNode(given.RUNG as Rung, given.FILE, socket, given.PORT.map(Number));
  terminal.print(String((socket.addr as Deno.NetAddr).port));
  await terminal.readInput(0);
  Deno.exit(EXIT.done);
});

/** The processes of the bound. `await using` ends them. */
export class Bound implements AsyncDisposable {
  readonly cluster: string = CLUSTER;
  readonly #processes: Deno.ChildProcess[] = [];
  readonly #directory = Deno.makeTempDirSync({ prefix: "paxos-bench-" });
  readonly #ports: string[] = [];

  /** Starts it, with its files in a temporary directory. */
  static async start(rung: Rung): Promise<Bound> {
    const bound = new Bound();
    try {
      for (let index = 0; index < NODES; index++) {
        const isLeader = index === NODES - 1;
        await bound.#start(rung, `${bound.#directory}/${index}.json`, isLeader ? bound.#ports : []);
      }
    } catch (error) {
      await bound[Symbol.asyncDispose]();
      throw error;
    }
    return bound;
  }

  get pids(): readonly number[] {
    return this.#processes.map(({ pid }) => pid);
  }

  /** The leader, which clients ask. */
  get nodes(): readonly NodeAt[] {
    return [["A", addressAt(Number(this.#ports.at(-1)))]];
  }

  async #start(rung: Rung, path: string, followers: readonly string[]): Promise<void> {
    const { command, args } = selfCommand(["bench-bound", rung, path, ...followers]);
    const process = new Deno.Command(command, { args: [...args], stdin: "piped", stdout: "piped" }).spawn();
    this.#processes.push(process);
    for await (const port of linesOf(process.stdout)) return void this.#ports.push(port);
    throw new NetworkError(`The bound could not be started in ${path}: make room there, then run paxos bench again.`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#processes.map(({ stdin }) => stdin.close()));
    await Promise.all(this.#processes.map(({ status }) => status));
    Deno.removeSync(this.#directory, { recursive: true });
  }
}
