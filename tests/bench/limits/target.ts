// A node with capped memory, and the ways to load it. Each request resolves with a word for its outcome.
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { fromFileUrl } from "../../../src/system/platform/paths.ts";
import { Cluster } from "../../support/cluster.ts";
import { sleep } from "../../support/until.ts";

/** The runtime maps about 1.15 GB at its start, and uses little of it, so a process can grow by about 600 MB. */
const CAP_BYTES = 1_750_000_000;
/** A request without an answer after this long counts as held. */
const HELD_MS = 20_000;
const MAX_STREAMS = 200;

export function capMemory(pid: number): void {
  const { success } = new Deno.Command("prlimit", { args: [`--pid=${pid}`, `--data=${CAP_BYTES}`] }).outputSync();
  if (!success) throw new Error(`prlimit could not cap the memory of process ${pid}`);
}

export class Target implements AsyncDisposable {
  readonly #sessions: ClientHttp2Session[] = [];
  readonly #sockets: Socket[] = [];
  #streams = 0;

  static async start(): Promise<Target> {
    let url = "";
    const cluster = await Cluster.create({
      names: ["A"],
      serveArgs: ["--quiet", "--http", "0", "--node", fromFileUrl(import.meta.resolve("./machine.ts"))],
      printed: (_, line) => url = /serves HTTP on (\S+)/.exec(line)?.[1] ?? url,
    });
    await cluster.start();
    await cluster.founded();
    while (url === "") await sleep(10);
    const target = new Target(cluster, new URL(url));
    capMemory(target.pid);
    // The first calls load and compile code.
    while (await target.http("POST", "/commands/take", "1") !== "200") await sleep(50);
    await target.http("GET", "/queries/take");
    await target.http("PUT", "/values/k", "v");
    return target;
  }

  private constructor(readonly cluster: Cluster, readonly url: URL) {}

  get pid(): number {
    return this.cluster.running.get("A")!.pid;
  }

  /** Resolves with the status. `isHeld` leaves the body unread, and gives up on an answer after a while. */
  http(method: string, path: string, body?: string, isHeld = false): Promise<string> {
    if (this.#streams++ % MAX_STREAMS === 0) this.#sessions.push(connectHttp2(this.url).on("error", () => {}));
    const stream = this.#sessions.at(-1)!.request({ ":method": method, ":path": path });
    if (body !== undefined || !stream.writableEnded) stream.end(body);
    return new Promise((resolve) => {
      let status = "reset";
      stream.on("error", () => {}).on("close", () => resolve(status)).on("end", () => resolve(status));
      stream.on("response", (headers) => {
        status = `${headers[":status"]}`;
        if (isHeld) resolve(status);
      });
      if (isHeld) sleep(HELD_MS).then(() => resolve("held"));
      else stream.resume();
    });
  }

  /** Sends a text on a new connection to one of the node's ports, and returns the lines that come back. */
  async *#exchange(port: number, text: string): AsyncGenerator<string> {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    this.#sockets.push(socket);
    socket.write(text);
    const lines = createInterface({ input: socket }).on("error", () => {});
    let last = "closed";
    socket.on("close", () => lines.close());
    sleep(HELD_MS).then(() => (last = "held", lines.close()));
    try {
      yield* lines;
    } catch {
      // The node has reset the connection.
    }
    yield last;
  }

  async http1(head: string): Promise<string> {
    const { value } = await this.#exchange(Number(this.url.port), head).next();
    return /^HTTP\S+ (\d+)/.exec(value)?.[1] ?? value;
  }

  /** Sends a text to the node's own port. Returns the result of each response, and pads the list to `count`. */
  async tcp(text: string, count = 1): Promise<string[]> {
    const results: string[] = [];
    for await (const line of this.#exchange(this.cluster.nodes.A!.port, text)) {
      if (!line.startsWith("{")) return results.concat(Array(count - results.length).fill(line));
      for (const { result, cause } of JSON.parse(line).responses) results.push(cause ?? result);
      if (results.length >= count || results.at(-1) === "invalid") break;
    }
    return results;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const connection of [...this.#sessions, ...this.#sockets]) connection.destroy();
    await this.cluster[Symbol.asyncDispose]();
  }
}
