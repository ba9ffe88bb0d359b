import type { Chain } from "../../node/chain.ts";
import { Bootstrap } from "../../node/membership/bootstrap.ts";
import { Upgrade } from "../../node/versions/upgrade.ts";
import type { Constructor } from "../../strategies/constructor.ts";

/** Assumes that every peer belongs to this cluster. */
export class SingleClusterBootstrap extends Bootstrap {
  override includes(): boolean {
    return true;
  }
}

/** Assumes that every peer supports the chain's protocol version. */
class SingleVersionUpgrade extends Upgrade {
  override knows(name: string, memory: string | null, version: number): boolean {
    return version <= this.node.state.version || super.knows(name, memory, version);
  }
}

/**
 * Admits nodes without checking their cluster or protocol version, which is safe when there is only one of each. Bugs
 * that depend on the timing of an admission are then found sooner, with shorter counterexamples.
 */
export function SkipAdmissionChecks<B extends Constructor<Chain>>(Base: B): B {
  return class SkipAdmissionChecks extends Base {
    override readonly foundings: Bootstrap = new SingleClusterBootstrap(this);
    override readonly upgrade: Upgrade = new SingleVersionUpgrade(this);
  };
}
