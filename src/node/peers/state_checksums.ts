import type { Hello, StateChecksum } from "../messages.ts";
import type { NodeView } from "../node_view.ts";
import { rulesOf } from "../versions/rules.ts";
import type { Diagnostic } from "../diagnostic.ts";

/** How many instances lie between two checksums. */
export const CHECKSUM_INSTANCES = 1024;
/** How many checksums to remember. In a busy cluster, the last one that a peer has sent is several checksums old. */
const MAX_KEPT = 64;

/** The parts of a node that `StateChecksums` uses. */
export interface ComparingNode extends NodeView {
  /** Knows the last checksum of each peer. */
  readonly introductions: { of(name: string): Hello | null };
}

/** Detects diverged replicas, as caused by a state machine that reads its host's clock or files. */
export class StateChecksums {
  #kept: StateChecksum[] = [];

  /** `node` is the node whose state is compared. */
  constructor(readonly node: ComparingNode) {}

  /** The checksum to send to peers, if there is one. */
  get newest(): StateChecksum | undefined {
    return this.#kept.at(-1);
  }

  /** Call this when the node has applied an instance. */
  applied(instanceNumber: number): void {
    const { state } = this.node;
    // Under protocol version 1, a restarted node may serialize an equal state in a different order.
    if ((instanceNumber + 1) % CHECKSUM_INSTANCES !== 0 || !rulesOf(state.version).restoresState) return;
    const sum = fnv1a(JSON.stringify(state.save().machine));
    this.#kept = [...this.#kept, { instanceNumber, sum }].slice(-MAX_KEPT);
  }

  /** One diagnostic for each peer whose checksum differs at the same instance. */
  get troubles(): Diagnostic[] {
    const { name: self, peers, introductions } = this.node;
    return peers.flatMap((name): Diagnostic[] => {
      const theirs = introductions.of(name)?.checksum;
      const own = this.#kept.find(({ instanceNumber }) => instanceNumber === theirs?.instanceNumber);
      if (own === undefined || own.sum === theirs?.sum) return [];
      const text = `${[self, name].sort().join(" and ")} have different states after instance ${own.instanceNumber}: ` +
        "compare their files of the state machine, and test it with `paxos sim --node FILE.ts`";
      return [{ kind: "other", about: null, text }];
    });
  }
}

/** FNV-1a, because this layer has no access to the runtime's hash functions. */
function fnv1a(text: string): number {
  let sum = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) sum = Math.imul(sum ^ text.charCodeAt(i), 0x01000193);
  return sum >>> 0;
}
