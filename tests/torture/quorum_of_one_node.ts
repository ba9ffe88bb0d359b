// A planted bug that the torture test must detect: a quorum of one.
import { PlainNode } from "../../src/mod.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { AcceptorState } from "../../src/paxos/instance/acceptor.ts";
import { PaxosInstance } from "../../src/paxos/instance/instance.ts";

export default class QuorumOfOneNode extends PlainNode {
  /** Otherwise the node would stop proposing once it notices a partition, and the bug would depend on timing. */
  override get reachesQuorum(): boolean {
    return true;
  }

  override createInstance(acceptor?: AcceptorState<Entry>): PaxosInstance<Entry> {
    const instance = new PaxosInstance<Entry>(this.name, 1);
    if (acceptor !== undefined) instance.restoreAcceptor(acceptor);
    return instance;
  }
}
