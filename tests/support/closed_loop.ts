import type { VirtualCluster } from "./virtual_cluster.ts";

/** Clients that each have a session and a key, and write again when they get an answer. They take the nodes in turn. */
export class ClosedLoop {
  /** The time between an answer and the next write. */
  pauseMs: () => number = () => 0.1;
  #chosen = 0;

  constructor(readonly cluster: VirtualCluster, names: readonly string[], clients: number, value = "x") {
    const openedAt = cluster.node(names[0]!).instanceNumber;
    const write = (client: number, sequence: number) => {
      const update = { key: `k${client}`, value, session: [openedAt, `c${client}`, sequence] } as const;
      const requestId = `${client}.${sequence}`;
      cluster.request(names[client % names.length]!, { operation: "propose", requestId, update, timeoutMs: 60_000 });
    };
    cluster.answered = (response) => {
      if (response.result === "proposed" && response.outcome === "chosen") this.#chosen++;
      const [client, sequence] = response.requestId.split(".").map(Number);
      cluster.schedule(this.pauseMs(), () => write(client!, sequence! + 1));
    };
    for (let client = 0; client < clients; client++) write(client, 1);
  }

  /** Advances time, and returns the writes per second. */
  rate(ms: number): number {
    const before = this.#chosen;
    this.cluster.run(ms);
    return (this.#chosen - before) * 1000 / ms;
  }
}
