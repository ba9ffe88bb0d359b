import type { Chain } from "../../node/chain.ts";
import { Bootstrap } from "../../node/membership/bootstrap.ts";
import { Upgrade } from "../../node/versions/upgrade.ts";
import type { Constructor } from "../../strategies/constructor.ts";

/** There is one cluster only. */
export class SoleFounding extends Bootstrap {
  override includes(): boolean {
    return true;
  }
}

/** Everybody has the version of the chain. */
class SoleVersion extends Upgrade {
  override knows(name: string, memory: string | null, version: number): boolean {
    return version <= this.node.state.version || super.knows(name, memory, version);
  }
}

/**
 * Admits a node without asking for its cluster and its version, which is correct if there is only one of each. Bugs that need an admission
 * at the right moment are then found sooner, and their stories are shorter.
 */
export function Acquainted<B extends Constructor<Chain>>(Base: B): B {
  return class Acquainted extends Base {
    override readonly foundings: Bootstrap = new SoleFounding(this);
    override readonly upgrade: Upgrade = new SoleVersion(this);
  };
}
