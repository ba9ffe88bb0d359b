import type { Context } from "../context.ts";
import type { StorageIdentity } from "./storage_id.ts";
import type { Poll, Polls } from "./polls.ts";

/**
 * Shuts down a removed or replaced node, but only after a majority has learned of the change: until then they may need
 * its snapshot.
 *
 * @internal
 */
export class Retirement {
  #poll: Poll | null = null;
  #isAnnounced = false;

  constructor(readonly node: Context, private readonly own: Readonly<StorageIdentity>, private readonly polls: Polls) {}

  /** Polls the members, and emits `retired` once a majority is past the change. */
  check(): void {
    const { node: { name, out, state: { members } }, own: { address } } = this;
    if (this.#poll !== null) this.polls.end(this.#poll);
    const changedAt = members.changedAt(name);
    const poll: Poll = this.polls.begin(() => {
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
      out.put({ kind: "retired", text, isReplaced: member !== undefined, isOldCopy });
    });
    this.#poll = poll;
  }
}
