import type { Chain } from "../../node/chain.ts";
import type { PartClasses } from "../../node/part_classes.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";

/** Returns a node class that builds some of its parts from other classes. */
export function withParts<B extends Constructor<Chain>>(Base: B, classes: PartClasses): B {
  return class extends Base {
    override partClasses(): PartClasses {
      return { ...super.partClasses(), ...classes };
    }
  };
}
