// How a member handles another node's request for a seat.
import type { Applicant, JoinMessage } from "../messages.ts";
import { NO_SEAT, OPEN_SEAT } from "../../state/members.ts";
import type { VoterNode } from "./voter_node.ts";

/** Returns the sender as an applicant if it wants a seat, supports the chain's versions and belongs to this cluster. */
export function screenApplicant(node: VoterNode, from: string, message: JoinMessage): Applicant | null {
  const { foundings, state: { members, version } } = node;
  const { memory, address, instead } = message;
  if (instead === null) return null;
  // A repetition needs no second screening, which the heartbeats of a host that is being replaced would often fail.
  if (node.memberChanges.isWaiting({ kind: "admit", name: from, address, memory, instead })) {
    return { name: from, version };
  }
  node.introductions.expect(from, memory);
  if (!node.upgrade.knows(from, memory, version) || !node.machines.knows(from, memory)) {
    node.out.drop("join: its sender is not known to have the version of the chain");
    return null;
  }
  // A request for any other seat quotes a storage ID, which already proves that the sender knows this cluster.
  if (instead === OPEN_SEAT || instead === NO_SEAT) {
    if (!members.allows({ kind: "admit", name: from, address, memory, instead })) return null;
    if (!foundings.admits(from, message)) {
      node.out.drop("join: its sender has not shown yet that it belongs to this cluster");
      return null;
    }
  }
  return { name: from, version };
}

/** Queues the membership change that gives the applicant its seat. */
export function proposeAdmission(node: VoterNode, { name, version }: Applicant, message: JoinMessage): void {
  const { memory, address, instead } = message;
  if (instead === null || version < node.state.version) return;
  const change = { kind: "admit", name, address, memory, instead } as const;
  // Until the first entry, no storage ID has a seat that it could lose.
  if (!node.state.members.isFounding) return node.memberChanges.admit(change);
  node.proposals.addChange(change);
  node.offerSoon();
}

/** Forwards a request to the master, which may be cut off from the applicant, or be the very node that it replaces. */
export function forwardJoin(node: VoterNode, applicant: Applicant, message: JoinMessage): void {
  const { delegate } = node;
  if (delegate !== null && node.introductions.of(delegate) !== null) {
    node.out.send(delegate, { ...message, for: applicant });
  }
}
