import type { ReplicatedValue } from "../../node/replicated_value.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";

/** Subclasses of the pieces of a node. Each replaces the class that it extends, and its key is only a label. */
export type PartClasses = Readonly<Record<string, new (...args: never[]) => object>>;

/** Returns a node class that builds some pieces of its parts from other classes. */
export function withParts<B extends Constructor<ReplicatedValue>>(Base: B, classes: PartClasses): B {
  return class extends Base {
    override createPiece<Args extends unknown[], Piece>(Class: new (...args: Args) => Piece, ...args: Args): Piece {
      const replacement = Object.values(classes).find(({ prototype }) => prototype instanceof Class);
      return replacement === undefined ? super.createPiece(Class, ...args) : Reflect.construct(replacement, args);
    }
  };
}
