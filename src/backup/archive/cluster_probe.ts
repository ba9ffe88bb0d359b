// Tells a follower what the changes do not: the time, how far the cluster has got, and its settings.
import { BRIEF_STATUS } from "../../protocol/requests.ts";
import type { RunningMachine } from "../../store/state_machine.ts";
import { revisionAt } from "../../store/steps.ts";
import type { PaxosClient } from "../../client/client.ts";
import { orThrow, ReadError } from "../store_contents.ts";
import type { ArchiveClock } from "./clock.ts";

/** The last revision of the cluster at some time, and the node that has said so. */
export interface Head {
  readonly revision: number;
  readonly time: number;
  readonly node: string;
}

export class ClusterProbe {
  quota: number | null = null;
  machine: RunningMachine | undefined;

  constructor(private readonly client: PaxosClient, private readonly clock: ArchiveClock) {}

  /** Makes a linearizable read. Throws a `ReadError`. */
  async ask(): Promise<Head> {
    const { client, clock } = this;
    const beganMs = clock.monotonic();
    const { node, nodeInstanceNumber } = orThrow(await client.kv.get(client.probeKey, { keysOnly: true }));
    const askedMs = clock.monotonic();
    const status = await client.status(node, BRIEF_STATUS);
    if (status === null) throw new ReadError({ outcome: "unknown", reason: `node ${node} has stopped answering` });
    clock.setNodesTime(status.clockMs!, askedMs);
    this.quota = status.usage!.maxBytes;
    this.machine = status.machine;
    const time = Math.floor(clock.stamp() - (clock.monotonic() - beganMs));
    return { revision: revisionAt(nodeInstanceNumber) - 1, time, node };
  }
}
