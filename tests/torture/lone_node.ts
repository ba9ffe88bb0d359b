// A node with a rule taken away, so that torture is seen to find it: one vote decides.
import { PlainNode } from "../../src/mod.ts";
import type { Entry } from "../../src/node/entry.ts";
import type { AcceptorState } from "../../src/paxos/acceptor.ts";
import { PaxosInstance } from "../../src/paxos/instance.ts";

/** Takes itself for a quorum. */
export default class LoneNode extends PlainNode {
  override createInstance(acceptor?: AcceptorState<Entry>): PaxosInstance<Entry> {
    const instance = new PaxosInstance<Entry>(this.name, 1);
    if (acceptor !== undefined) instance.restoreAcceptor(acceptor);
    return instance;
  }
}
