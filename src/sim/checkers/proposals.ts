import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Entry } from "../../store/entry.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import type { Violation } from "../world/events.ts";
import type { Checker } from "./checker.ts";
import { textOf } from "./true_chain.ts";

/** A proposal has one value: no ID is used for two values in an instance. */
export class ProposalChecker implements Checker {
  #values = new Map<string, string>();

  sent(_name: string, message: PeerMessage): Violation | null {
    if (message.type !== "accept") return null;
    return this.#compare(message.instanceNumber, message.proposalId, message.value);
  }

  /** Compares a value that was accepted but not announced. */
  survived(_name: string, { instanceNumber, acceptor: { acceptedId, acceptedValue } }: NodeState): Violation | null {
    if (acceptedId === null || acceptedValue === null) return null;
    return this.#compare(instanceNumber, acceptedId, acceptedValue);
  }

  #compare(instanceNumber: number, proposalId: ProposalId, entry: Entry): Violation | null {
    const id = formatProposalId(proposalId);
    const value = textOf(entry);
    const before = getOrInsert(this.#values, `${instanceNumber} ${id}`, () => value);
    if (before === value) return null;
    const message = `proposal ${id} of instance ${instanceNumber} stands for two values, ${before} and ${value}`;
    return { kind: "proposals", message };
  }
}
