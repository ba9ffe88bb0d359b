// Tells a follower what the changes do not: the time, how far the cluster has got, and its settings.
import type { PaxosClient } from "../../client/client.ts";
import { BRIEF_STATUS, EVEN_IF_CLOSED } from "../../protocol/requests.ts";
import type { RunningMachine } from "../../store/snapshot.ts";
import { revisionAt } from "../../store/steps.ts";
import { orThrow, statusOrThrow } from "../store_contents.ts";

/** The last revision of the cluster at some time, and the node that has said so. */
export interface ClusterPosition {
  readonly revision: number;
  readonly time: number;
  readonly node: string;
}

export class ClusterProbe {
  quota: number | null = null;
  machine: RunningMachine | undefined;
  /** The nodes' time minus the monotonic time. It counts from the request, so it is at worst too large. */
  #offsetMs = 0;

  constructor(private readonly client: PaxosClient) {}

  /** The nodes' time, or a little later. Call `ask` first. */
  get now(): number {
    return Math.ceil(performance.now() + this.#offsetMs);
  }

  /** Makes a linearizable read, and returns a time from before its start. Throws a `ReadError`. */
  async ask(): Promise<ClusterPosition> {
    const { client } = this;
    const beganMs = performance.now();
    const { node, nodeInstanceNumber } = orThrow(
      await client.kv.get(client.probeKey, { ...EVEN_IF_CLOSED, keysOnly: true }),
    );
    const askedMs = performance.now();
    const { clockMs = Date.now(), usage, machine } = await statusOrThrow(client, node, BRIEF_STATUS);
    this.#offsetMs = clockMs - askedMs;
    this.quota = usage!.maxBytes;
    this.machine = machine;
    const time = Math.floor(clockMs - (performance.now() - beganMs));
    return { revision: revisionAt(nodeInstanceNumber) - 1, time, node };
  }
}
