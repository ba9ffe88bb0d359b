import { isBehind } from "../../node/membership/rollback_detector.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Running } from "./checker.ts";

/** A node has no vote while every other member has durably recorded that its storage ID was further. */
export class RollbackChecker implements Checker {
  #records = new Map<string, NodeState["peers"]>();

  constructor(private readonly isExempt: (version: number) => boolean) {}

  saved(name: string, { peers }: NodeState): null {
    this.#records.set(name, peers);
    return null;
  }

  lost(name: string): void {
    this.#records.delete(name);
  }

  moment(hosts: Iterable<Running>): Violation | null {
    const all = [...hosts];
    for (const { name, node } of all) {
      if (!node?.voter.hasVote || this.isExempt(node.state.version)) continue;
      // An original may not know yet that its clone has taken over.
      if (all.filter((host) => host.name === name).length > 1) continue;
      const { instanceNumber, peers, voter, paxos: { acceptor: { promisedId, acceptedId } } } = node;
      const remembers = (peer: string) =>
        this.#records.get(peer)?.some(({ memory, progress }) =>
          memory === voter.storageId && isBehind({ instanceNumber, promisedId, acceptedId }, progress)
        );
      if (peers.length === 0 || !peers.every(remembers)) continue;
      const message = `node ${name} may vote in instance ${instanceNumber}, but its peers remember later votes of it`;
      return { kind: "promises", message, rule: "a node does not vote with a state file that was rolled back" };
    }
    return null;
  }
}
