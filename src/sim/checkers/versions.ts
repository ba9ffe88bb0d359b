import type { PeerMessage } from "../../node/messages.ts";
import type { Effect } from "../../node/ports.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";
import type { TrueChain } from "./true_chain.ts";

/** The rules change only when every member has them. Members that lack them would be left behind. */
export class VersionChecker implements Checker {
  /** What nodes have said about themselves: name, memory and version. */
  #said = new Set<string>();

  /** `chain` knows the members of each instance. */
  constructor(readonly chain: TrueChain) {}

  /** Remembers which version a node knows. */
  sent(name: string, message: PeerMessage): null {
    if (message.type !== "sync" || message.hello === undefined) return null;
    const { memory, version } = message.hello;
    for (let known = version; known > 1; known--) {
      this.#said.add(`${name} ${memory} ${known}`).add(`${name} ${null} ${known}`);
    }
    return null;
  }

  /** Checks the members of an instance that changes the version. */
  announced(_witness: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen" || effect.entry.version === undefined) return null;
    const { instanceNumber, entry: { version } } = effect;
    const members = this.chain.before(instanceNumber)?.members.members ?? [];
    const lacking = members.find(({ name, memory }) => !this.#said.has(`${name} ${memory} ${version}`));
    // A node that is alone has nobody to tell.
    if (lacking === undefined || members.length === 1) return null;
    const message =
      `instance ${instanceNumber} gives the chain version ${version}, and member ${lacking.name} has never had it`;
    return { kind: "chain", message };
  }
}
