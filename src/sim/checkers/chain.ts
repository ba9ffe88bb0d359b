import type { PeerMessage } from "../../node/messages.ts";
import type { Effect } from "../../node/ports.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";
import { textOf, type TrueChain } from "./true_chain.ts";

/** The chain: the state of a node follows from the decisions, and no node goes back. */
export class ChainChecker implements Checker {
  #said = new Map<string, number>();

  /** `chain` knows the decisions. */
  constructor(readonly chain: TrueChain) {}

  /** Remembers the instance that a node has revealed. It must have saved that, so not even a crash may take it back. */
  sent(name: string, message: PeerMessage): null {
    if ("instanceNumber" in message) this.#said.set(name, Math.max(message.instanceNumber, this.#said.get(name) ?? 0));
    return null;
  }

  /** A node without a disk starts again. */
  lost(name: string): void {
    this.#said.delete(name);
  }

  /** Compares the state of the node with the chain, and its instance with the previous one. */
  announced({ name, instanceNumber, snapshot }: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen" && effect.kind !== "caught_up") return null;
    // If the node has already moved on, only its last announcement can be checked.
    if (instanceNumber !== effect.instanceNumber + (effect.kind === "chosen" ? 1 : 0)) return null;
    const said = this.#said.get(name) ?? 0;
    if (instanceNumber < said) {
      return { kind: "chain", message: `node ${name} has spoken of instance ${said} and is at ${instanceNumber}` };
    }
    const expected = this.chain.before(instanceNumber);
    if (expected === undefined) {
      return { kind: "chain", message: `node ${name} is at instance ${instanceNumber}, beyond what is decided` };
    }
    if (textOf(expected) === textOf(snapshot)) return null;
    const [has, wants] = [snapshot, expected].map(({ machine }) => JSON.stringify(machine));
    const what = has === wants ? "other members or results of commands" : `${has}`;
    const message = `node ${name} has ${what} before instance ${instanceNumber}, but the chain amounts to ${wants}`;
    return { kind: "chain", message };
  }
}
