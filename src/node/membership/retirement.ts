import type { Poll } from "../peers/polls.ts";
import type { VoterNode } from "./voter_node.ts";

/** Shuts down a removed or replaced node, but only after a majority has learned of the change: until then they may need its snapshot. */
export class Retirement {
  #poll: Poll | null = null;
  #isAnnounced = false;

  /** Polls the members, and emits `retired` once a majority is past the change. `address` is this node's own. */
  check(node: VoterNode, address: string): void {
    const { name, polls, state: { members } } = node;
    if (this.#poll !== null) polls.end(this.#poll);
    const changedAt = members.changedAt(name);
    const poll: Poll = polls.begin(() => {
      const isPast = (peer: string) => {
        const position = poll.answers.get(peer);
        return position !== undefined && position.instanceNumber > changedAt && members.isVoter(peer, position.voter);
      };
      if (this.#isAnnounced || !members.hasQuorum(isPast)) return;
      this.#isAnnounced = true;
      const member = members.find(name);
      const isOldCopy = member?.address === address;
      const text = member === undefined
        ? `node ${name} was removed from the cluster by instance ${changedAt}`
        : isOldCopy
        ? `the state file of node ${name} is an older copy: another one has had its place since instance ${changedAt}`
        : `node ${name} runs at ${member.address} since instance ${changedAt}: disable this service`;
      node.out.put({ kind: "retired", text, isReplaced: member !== undefined, isOldCopy });
    });
    this.#poll = poll;
  }
}
