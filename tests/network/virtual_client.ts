import { PaxosClient } from "../../src/client/client.ts";
import { decodeDatagram, encodeResponses } from "../../src/protocol/wire/datagram.ts";
import { assertEquals } from "../assert.ts";
import type { VirtualCluster } from "../support/virtual_cluster.ts";
import { VirtualRuntime } from "../support/virtual_runtime.ts";

/** Runs the real client against a virtual cluster. Replaces the process's timers and sockets until disposed. */
export class VirtualClient extends VirtualRuntime {
  /** How many datagrams the client and all nodes have sent. */
  datagrams = 0;
  readonly #names: readonly string[];

  /** `latencyMs` returns how long a datagram takes between the client and a node. */
  constructor(cluster: VirtualCluster, latencyMs: (node: string) => number) {
    super(0);
    cluster.runOn(this);
    this.#names = [...cluster.founders.keys()];
    cluster.isLost = () => {
      this.datagrams++;
      return false;
    };
    const replies = new Map<string, (text: string) => void>();
    for (const [index, node] of this.#names.entries()) {
      this.network.serve(index + 1, (text, reply) => {
        this.datagrams++;
        replies.set(node, reply);
        const decoded = decodeDatagram(text);
        for (const request of decoded.kind === "requests" ? decoded.requests : []) {
          cluster.schedule(latencyMs(node), () => cluster.request(node, request));
        }
      });
    }
    cluster.answered = (response) => {
      this.datagrams++;
      const [text] = encodeResponses([response], "test");
      this.schedule(latencyMs(response.node), () => replies.get(response.node)!(text!));
    };
  }

  /** Performs `count` writes and returns their latencies in milliseconds. */
  async commit(count: number): Promise<number[]> {
    const nodes = Object.fromEntries(this.#names.map((name, index) => [name, { host: "127.0.0.1", port: index + 1 }]));
    const client = await PaxosClient.open({ cluster: "test", nodes });
    const timesMs: number[] = [];
    while (timesMs.length < count) {
      const beganMs = this.nowMs;
      assertEquals((await this.run(client.propose("x"))).outcome, "chosen");
      timesMs.push(this.nowMs - beganMs);
    }
    client.close();
    return timesMs;
  }
}
