// Tells a follower what the changes do not: the time, how far the cluster has got, and its settings.
import { BRIEF_STATUS } from "../../../node/protocol/requests.ts";
import type { RunningMachine } from "../../../node/state/state_machine.ts";
import { revisionAt } from "../../../node/state/store/steps.ts";
import type { PaxosClient } from "../../client.ts";
import { CHANGES_VERSION } from "../../kv/changes.ts";
import { orThrow, ReadError } from "../store_contents.ts";

const JITTER_MS = 10_000;

/** The last revision of the cluster at some time, and the node that has said so. */
export interface Head {
  readonly revision: number;
  readonly time: number;
  readonly node: string;
}

export class ClusterProbe {
  quota: number | null = null;
  machine: RunningMachine | undefined;
  /** The nodes' clocks minus `performance.now()`; `null` before 0.9, whose nodes do not tell theirs. */
  #offsetMs: number | null = null;
  #lastStamp = 0;
  #pruning: { readonly time: number; readonly atMs: number } | undefined;

  constructor(private readonly client: PaxosClient, private readonly clock: () => number) {}

  /** Returns the time for a change that has just arrived. If a clock is wrong, the time is too late. */
  stamp(): number {
    const time = Math.max(...this.#clocks());
    // The estimate of the nodes' time varies with the delay of their answers. Only a larger step is a clock's jump.
    return this.#lastStamp = this.#lastStamp - time < JITTER_MS ? Math.max(time, this.#lastStamp) : time;
  }

  /**
   * Returns the time for pruning. If a clock is wrong, the time is too early. It starts at the archive's end, and runs
   * at most twice as fast as real time, so that clocks that jump ahead together drop nothing at once.
   */
  pruningTime(archiveEnd: number): number {
    const nowMs = performance.now();
    const { time, atMs } = this.#pruning ?? { time: archiveEnd, atMs: nowMs };
    const earliest = Math.min(...this.#clocks());
    // After a jump back, it waits for the clocks instead of following them.
    this.#pruning = { time: Math.min(Math.max(earliest, time), time + 2 * (nowMs - atMs)), atMs: nowMs };
    return Math.min(earliest, this.#pruning.time);
  }

  #clocks(): number[] {
    return [this.clock(), ...this.#offsetMs === null ? [] : [Math.ceil(performance.now() + this.#offsetMs)]];
  }

  /** Makes a linearizable read. Throws a `ReadError`. */
  async ask(): Promise<Head> {
    const { client } = this;
    const beganMs = performance.now();
    const { node, nodeInstanceNumber } = orThrow(await client.kv.get(client.probeKey, { keysOnly: true }));
    const askedMs = performance.now();
    const status = await client.status(node, BRIEF_STATUS);
    if (status === null) throw new ReadError({ outcome: "unknown", reason: `node ${node} has stopped answering` });
    if ((status.rules?.version ?? 1) < CHANGES_VERSION || client.clusterId === undefined) {
      const reason = `an archive needs protocol version ${CHANGES_VERSION}: upgrade all members, and see paxos status`;
      throw new ReadError({ outcome: "refused", cause: "busy", reason });
    }
    // Counting from the request makes the nodes' time at worst too late, so that no change seems older than it is.
    this.#offsetMs = status.clockMs === undefined ? null : status.clockMs - askedMs;
    this.quota = status.usage?.quota ?? null;
    this.machine = status.machine;
    const time = Math.floor(this.stamp() - (performance.now() - beganMs));
    return { revision: revisionAt(nodeInstanceNumber) - 1, time, node };
  }
}
