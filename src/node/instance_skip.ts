// Moves the instance number forward, so that a rebuilt cluster repeats no fencing token, ETag or revision.
import type { Entry } from "../state/entry.ts";
import type { NodeView } from "./node_view.ts";
import { rulesOf } from "../state/rules.ts";

/** Proposes the skip that a client has asked for. */
export class InstanceSkip {
  /** The instance to reach. */
  target = 0;

  /** `node` is the node that proposes the skip. */
  constructor(readonly node: NodeView) {}

  /** Returns the skip instead of the entry, if one is due. It travels alone, because clients see it as a gap in the history. */
  replace(entry: Entry | null): Entry | null {
    const { instanceNumber, state: { version } } = this.node;
    return this.target > instanceNumber && rulesOf(version).skipsInstances ? { skipTo: this.target } : entry;
  }
}
