// Closed-loop etcd clients that share one connection and one key.
import type { LoadOperation, LoadResult } from "../../src/cli/bench/load.ts";
import { call, EtcdConnection, field } from "./etcd_connection.ts";

export class EtcdLoad {
  readonly #calls: Readonly<Record<LoadOperation, Uint8Array<ArrayBuffer>>>;

  /** Connects to a member. Every write puts `value` under the same key. */
  static async connect(port: number, clients: number, value: string, hostname?: string): Promise<EtcdLoad> {
    return new EtcdLoad(await EtcdConnection.open(port, hostname), clients, value);
  }

  private constructor(readonly connection: EtcdConnection, readonly clients: number, value: string) {
    this.#calls = { write: call("Put", field(1, "key"), field(2, value)), read: call("Range", field(1, "key")) };
  }

  /** Has every client repeat the operation for `forMs`. Operations that end later are not counted. */
  async run(operation: LoadOperation, forMs: number): Promise<LoadResult> {
    const endMs = performance.now() + forMs;
    const latenciesMs: number[] = [];
    let errors = 0;
    await Promise.all(Array.from({ length: this.clients }, async () => {
      for (let ms = await this.#time(operation); performance.now() < endMs; ms = await this.#time(operation)) {
        if (ms === null) errors++;
        else latenciesMs.push(ms);
      }
    }));
    return { elapsedMs: forMs, latenciesMs: Float64Array.from(latenciesMs).sort(), errors };
  }

  /** Writes once, and returns how long that took, in milliseconds. */
  async writeOnce(): Promise<number> {
    const ms = await this.#time("write");
    if (ms === null) throw new Error("etcd has refused a write");
    return ms;
  }

  close(): void {
    this.connection.close();
  }

  #time(operation: LoadOperation): Promise<number | null> {
    const beganMs = performance.now();
    return new Promise((resolve) =>
      this.connection.send(this.#calls[operation], (reply) => resolve(reply && performance.now() - beganMs))
    );
  }
}
