import { PaxosClient } from "../../src/client/client.ts";
import { type DatagramSocket, platform } from "../../src/platform/platform.ts";
import { decodeDatagram, encodeResponses } from "../../src/wire/datagram.ts";
import { assertEquals } from "../assert.ts";
import type { VirtualCluster } from "../support/virtual_cluster.ts";

/** Runs the real client on a virtual cluster's clock and network. Replaces the platform's until disposed. */
export class VirtualClient implements Disposable {
  /** How many datagrams the client and all nodes have sent. */
  datagrams = 0;
  readonly #real = { platform: { ...platform }, now: performance.now };
  readonly #names: readonly string[];
  #timerFired = false;

  /** `latencyMs` returns how long a datagram takes between the client and a node. */
  constructor(readonly cluster: VirtualCluster, readonly latencyMs: (node: string) => number) {
    this.#names = [...cluster.founders.keys()];
    cluster.isLost = () => {
      this.datagrams++;
      return false;
    };
    performance.now = () => cluster.nowMs;
    platform.connect = () => Promise.reject(new Error("ECONNREFUSED"));
    platform.listen = () => this.#open();
    platform.startTimer = (delayMs, fire) => {
      let isStopped = false;
      cluster.schedule(delayMs, () => {
        if (isStopped) return;
        this.#timerFired = true;
        fire();
      });
      return () => isStopped = true;
    };
  }

  /** Performs `count` writes and returns their latencies in milliseconds. */
  async commit(count: number): Promise<number[]> {
    const { cluster } = this;
    const nodes = Object.fromEntries(this.#names.map((name, index) => [name, { host: "127.0.0.1", port: index + 1 }]));
    const client = await PaxosClient.open({ cluster: "test", nodes });
    const timesMs: number[] = [];
    while (timesMs.length < count) {
      const beganMs = cluster.nowMs;
      const result = client.propose("x");
      while (!await Promise.race([result, new Promise((resolve) => setImmediate(resolve))])) {
        this.#timerFired = false;
        cluster.runUntil(() => this.#timerFired);
      }
      assertEquals((await result).outcome, "chosen");
      timesMs.push(cluster.nowMs - beganMs);
    }
    client.close();
    return timesMs;
  }

  [Symbol.dispose](): void {
    Object.assign(platform, this.#real.platform);
    performance.now = this.#real.now;
  }

  #open(): DatagramSocket {
    const { cluster } = this;
    const at = (port: number) => ({ transport: "udp", hostname: "127.0.0.1", port }) as const;
    let arrive = (_datagram: [Uint8Array, Deno.Addr]) => {};
    cluster.answered = (response) => {
      this.datagrams++;
      const bytes = new TextEncoder().encode(encodeResponses([response], "test")[0]);
      platform.startTimer(
        this.latencyMs(response.node),
        () => arrive([bytes, at(this.#names.indexOf(response.node) + 1)]),
      );
    };
    return {
      addr: at(99),
      send: (bytes, to) => {
        this.datagrams++;
        const node = this.#names[(to as Deno.NetAddr).port - 1]!;
        const decoded = decodeDatagram(new TextDecoder().decode(bytes));
        for (const request of decoded.kind === "requests" ? decoded.requests : []) {
          cluster.schedule(this.latencyMs(node), () => cluster.request(node, request));
        }
        return Promise.resolve(bytes.length);
      },
      receive: () => new Promise((resolve) => arrive = resolve),
      close: () => {},
    };
  }
}
