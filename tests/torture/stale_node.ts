// A node with a rule taken away, so that torture is seen to find it: a read asks nobody.
import { PlainNode } from "../../src/mod.ts";
import { Reads } from "../../src/service/reads.ts";

class StaleReads extends Reads {
  protected override isCurrent(): boolean {
    return true;
  }
}

/** Answers reads with what it has. */
export default class StaleNode extends PlainNode {
  override readonly reads: Reads = new StaleReads(this);
}
