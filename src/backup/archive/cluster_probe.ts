// Tells a follower what the changes do not: the time, how far the cluster has got, and its settings.
import type { PaxosClient } from "../../client/client.ts";
import { BRIEF_STATUS } from "../../protocol/requests.ts";
import type { RunningMachine } from "../../store/snapshot.ts";
import { revisionAt } from "../../store/steps.ts";
import { orThrow, statusOrThrow } from "../store_contents.ts";

/** The estimate of the nodes' time varies with the delay of their answers. Only a larger step is a jump. */
const JITTER_MS = 10_000;

/** The time of an archive. Clocks can be wrong and can jump, so each use takes the side on which nothing is lost. */
export class ArchiveClock {
  /** The nodes' time minus the monotonic time; `null` until a node has answered. */
  #nodesOffset: number | null = null;
  /** The same for the time at which this process first knew the clocks. */
  #startOffset: number | undefined;
  #lastStamp = 0;
  #prunedAtMs: number | undefined;

  constructor(
    private readonly wall: () => number = Date.now,
    readonly monotonic: () => number = () => performance.now(),
  ) {}

  /** Counting from the request makes the nodes' time at worst too late, so that no change seems older than it is. */
  setNodesTime(unixMs: number, askedAtMs: number): void {
    this.#nodesOffset = unixMs - askedAtMs;
  }

  /** Returns the time for a change that has just arrived. It follows a jump ahead, and a jump back only as far. */
  stamp(): number {
    const nowMs = this.monotonic();
    const latest = Math.max(...this.#readings());
    this.#startOffset ??= Math.min(...this.#readings()) - nowMs;
    const time = Math.ceil(Math.max(latest, this.#startOffset + nowMs));
    return this.#lastStamp = this.#lastStamp - time < JITTER_MS ? Math.max(time, this.#lastStamp) : time;
  }

  /**
   * Advances the time for pruning, which the archive stores. It never passes a clock, and runs at most twice as fast as
   * real time, so that clocks that jump ahead together drop nothing at once.
   */
  forPruning(stored: number | null): number {
    const nowMs = this.monotonic();
    const elapsedMs = nowMs - (this.#prunedAtMs ?? nowMs);
    this.#prunedAtMs = nowMs;
    const earliest = Math.min(...this.#readings());
    return Math.floor(stored === null ? earliest : Math.max(Math.min(earliest, stored + 2 * elapsedMs), stored));
  }

  #readings(): number[] {
    return [this.wall(), ...this.#nodesOffset === null ? [] : [this.monotonic() + this.#nodesOffset]];
  }
}

/** The last revision of the cluster at some time, and the node that has said so. */
export interface ClusterPosition {
  readonly revision: number;
  readonly time: number;
  readonly node: string;
}

export class ClusterProbe {
  quota: number | null = null;
  machine: RunningMachine | undefined;

  constructor(private readonly client: PaxosClient, private readonly clock: ArchiveClock) {}

  /** Makes a linearizable read. Throws a `ReadError`. */
  async ask(): Promise<ClusterPosition> {
    const { client, clock } = this;
    const beganMs = clock.monotonic();
    const { node, nodeInstanceNumber } = orThrow(await client.kv.get(client.probeKey, { keysOnly: true }));
    const askedMs = clock.monotonic();
    const status = await statusOrThrow(client, node, BRIEF_STATUS);
    clock.setNodesTime(status.clockMs!, askedMs);
    this.quota = status.usage!.maxBytes;
    this.machine = status.machine;
    const time = Math.floor(clock.stamp() - (clock.monotonic() - beganMs));
    return { revision: revisionAt(nodeInstanceNumber) - 1, time, node };
  }
}
