import type { StateChecksum } from "../messages.ts";
import { rulesOf } from "../../state/rules.ts";
import type { Diagnostic } from "../diagnostic.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "./heartbeats.ts";

/** How many instances lie between two checksums. */
export const CHECKSUM_INSTANCES = 1024;
/** How many checksums to remember. In a busy cluster, the last one that a peer has sent is several checksums old. */
const MAX_KEPT = 64;
/** A node that has applied at most this many instances in a sync interval is quiet, and takes an extra checksum. */
const QUIET_INSTANCES = 16;
/** How much of the state a quiet node hashes per sync interval on average, in UTF-16 units. */
const QUIET_UNITS = 250_000;

/**
 * Detects diverged replicas, as caused by a state machine that reads its host's clock or files, or by an undetected copy of a disk.
 *
 * @internal
 */
export class StateChecksums {
  #kept: StateChecksum[] = [];
  /** The instance after which each peer's state differed, until a later comparison succeeds. */
  readonly #differences = new Map<string, number>();
  #instanceAtLastInterval = 0;
  #unitsOwed = 0;

  /** `node` is the node whose state is compared. */
  constructor(readonly node: Context, private readonly heartbeats: Heartbeats) {}

  /** The checksum to send to peers, if there is one. */
  get newest(): StateChecksum | undefined {
    return this.#kept.at(-1);
  }

  /** Call this when the node has applied an instance. */
  applied(instanceNumber: number): void {
    if ((instanceNumber + 1) % CHECKSUM_INSTANCES === 0) this.#take(instanceNumber);
  }

  /** Call periodically. Quiet nodes are often at the same instance, so a difference shows without waiting for the next regular checksum. */
  timePasses(): void {
    const { instanceNumber } = this.node;
    const isQuiet = instanceNumber - this.#instanceAtLastInterval <= QUIET_INSTANCES;
    this.#instanceAtLastInterval = instanceNumber;
    this.#unitsOwed = Math.max(this.#unitsOwed - QUIET_UNITS, 0);
    if (isQuiet && this.#unitsOwed === 0) this.#unitsOwed = this.#take(instanceNumber - 1);
  }

  /** Forgets all checksums. */
  clear(): void {
    this.#kept = [];
    this.#differences.clear();
  }

  /** Compares the checksum in the peer's latest heartbeat, if this node has one for the same instance. */
  compare(name: string): void {
    const { state: { members } } = this.node;
    const theirs = this.heartbeats.of(name)?.checksum;
    const own = this.#kept.findLast(({ instanceNumber }) => instanceNumber === theirs?.instanceNumber);
    if (own === undefined || members.find(name) === undefined) return;
    if (own.sum === theirs?.sum) this.#differences.delete(name);
    else this.#differences.set(name, own.instanceNumber);
  }

  /** One diagnostic for each running peer whose state differs. */
  get troubles(): Diagnostic[] {
    const { name: self, peers } = this.node;
    return peers.filter((name) => this.#differences.has(name) && this.heartbeats.of(name) !== null).map((name) => {
      const text = `${[self, name].sort().join(" and ")} have different states after instance ` +
        `${this.#differences.get(name)}: stop the node that differs from the majority, and move its state file away. ` +
        "If the state machine is your own, compare its files, and test it with `paxos sim --node FILE.ts`";
      return { kind: "other", about: null, text };
    });
  }

  /** Records the checksum of the current state, which follows this instance. Returns the size that was hashed. */
  #take(instanceNumber: number): number {
    const { state, peers } = this.node;
    // Under protocol version 1, a restarted node may serialize an equal state in a different order.
    if (this.newest?.instanceNumber === instanceNumber || !rulesOf(state.version).restoresState) return 0;
    const text = JSON.stringify(state.save().machine);
    this.#kept = [...this.#kept, { instanceNumber, sum: fnv1a(text) }].slice(-MAX_KEPT);
    for (const name of peers) this.compare(name);
    return text.length;
  }
}

/** FNV-1a, because this layer has no access to the runtime's hash functions. */
function fnv1a(text: string): number {
  let sum = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) sum = Math.imul(sum ^ text.charCodeAt(i), 0x01000193);
  return sum >>> 0;
}
