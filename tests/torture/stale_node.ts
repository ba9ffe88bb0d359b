// A planted bug that the torture test must detect: reads return local state without consulting a quorum.
import { PlainNode } from "../../src/mod.ts";
import { Reads } from "../../src/node/execution/reads.ts";
import { withParts } from "../../src/sim/world/with_parts.ts";

class StaleReads extends Reads {
  protected override isCurrent(): boolean {
    return true;
  }
}

export default class StaleReadNode extends withParts(PlainNode, { Reads: StaleReads }) {}
