// Moves the instance number forward, so that a rebuilt cluster repeats no fencing token, ETag or revision.
import type { Entry } from "../state/entry.ts";
import type { NodeView } from "./node_view.ts";
import { rulesOf } from "../state/rules.ts";

/** Proposes the skip that a client has asked for. */
export class InstanceSkip {
  #target = 0;
  #untilMs = -Infinity;

  /** `node` is the node that proposes the skip. */
  constructor(readonly node: NodeView) {}

  /** The instance to reach; 0 once no client waits for it. A skip that lingered would keep replacing this node's updates. */
  get target(): number {
    return this.#target > 0 && this.node.env.now() < this.#untilMs ? this.#target : 0;
  }

  /** Proposes to continue at this instance, until `untilMs`. Returns whether that is further than before. */
  request(target: number, untilMs: number): boolean {
    const earlier = this.target > this.node.instanceNumber ? this.target : 0;
    this.#untilMs = earlier > 0 ? Math.max(this.#untilMs, untilMs) : untilMs;
    this.#target = Math.max(earlier, target);
    return target > earlier;
  }

  /** Returns the skip instead of the entry, if one is due. It travels alone, because clients see it as a gap in the history. */
  replace(entry: Entry | null): Entry | null {
    const { instanceNumber, state: { version } } = this.node;
    return this.target > instanceNumber && rulesOf(version).skipsInstances ? { skipTo: this.target } : entry;
  }
}
