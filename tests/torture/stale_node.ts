// A planted bug that the torture test must detect: reads return local state without consulting a quorum.
import { PlainNode } from "../../src/mod.ts";
import { ReadBarrier } from "../../src/node/execution/read_barrier.ts";
import { withParts } from "../../src/sim/world/with_parts.ts";

class StaleReads extends ReadBarrier {
  protected override isCurrent(): boolean {
    return true;
  }
}

export default class StaleReadNode extends withParts(PlainNode, { ReadBarrier: StaleReads }) {}
