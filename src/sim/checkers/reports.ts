// Checks what nodes report about the cluster: who is master, who has voted, and who can be reached.
import type { NodeState } from "../../node/node_state.ts";
import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import { isConnected } from "../faults/losses.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Violation } from "../world/events.ts";
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";
import type { Checker, Running } from "./checker.ts";

/** One master: no two nodes believe at the same time that they are master, even if one is paused. */
export class MastershipChecker implements Checker {
  /** Asks all nodes, each with its own clock. */
  moment(hosts: Iterable<Running>): Violation | null {
    let master: string | null = null;
    for (const { name, node } of hosts) {
      if (node === null || !node.isMaster) continue;
      if (master !== null) {
        return { kind: "mastership", message: `nodes ${master} and ${name} are master at one moment` };
      }
      master = name;
    }
    return null;
  }
}

/** Every acceptor that a node reports for a decision must really have voted for it. */
export class ExplanationChecker implements Checker {
  #votes = new Set<string>();
  #lastCheckedInstance = new Map<string, number>();

  sent(name: string, message: PeerMessage): null {
    if (message.type === "accepted") this.#votes.add(voteOf(name, message.instanceNumber, message.proposalId));
    return null;
  }

  /** Records a saved vote, since a proposer need not send its own. */
  saved(name: string, { instanceNumber, acceptor: { acceptedId } }: NodeState): null {
    if (acceptedId !== null) this.#votes.add(voteOf(name, instanceNumber, acceptedId));
    return null;
  }

  /** Checks each node's record of its latest decision. */
  moment(hosts: Iterable<Running>): Violation | null {
    for (const { name, node } of hosts) {
      if (node === null || node.instanceNumber === this.#lastCheckedInstance.get(name)) continue;
      this.#lastCheckedInstance.set(name, node.instanceNumber);
      const decision = node.replication.decisions.recall(node.instanceNumber - 1);
      if (decision === null) continue;
      const { instanceNumber, proposalId, acceptedBy } = decision;
      // The node's own vote may not be durable yet, but then it has not reported the decision either.
      const invented = acceptedBy.find((acceptor) =>
        acceptor !== name && !this.#votes.has(voteOf(acceptor, instanceNumber, proposalId))
      );
      if (invented === undefined) continue;
      const what = `${formatProposalId(proposalId)} in instance ${instanceNumber}`;
      const message = `node ${name} says that ${invented} has accepted ${what}, which is not so`;
      return { kind: "explanation", message };
    }
    return null;
  }
}

function voteOf(name: string, instanceNumber: number, id: ProposalId): string {
  return `${name} ${instanceNumber} ${formatProposalId(id)}`;
}

const INSPECTOR = "inspector";

/** Checks that each node's status counts only peers that it can reach. Links must not fail during the check. */
export class StatusCheck {
  readonly #pending = new Set<string>();

  constructor(readonly world: World) {}

  /** Whether all nodes that were asked have answered. */
  get isDone(): boolean {
    return this.#pending.size === 0;
  }

  query(host: Host): void {
    this.#pending.add(host.name);
    const request = { operation: "status", reach: true, requestId: INSPECTOR } as const;
    host.push({ kind: "request", from: INSPECTOR, request });
  }

  /** Call this for each datagram that is sent. */
  observe({ from, content }: Datagram): void {
    const status = content.kind === "responses" ? content.responses[0] : undefined;
    if (status?.result !== "status") return;
    this.#pending.delete(from);
    const unreached = status.voters?.find((name) => name !== from && !isConnected(this.world, from, name));
    if (unreached === undefined) return;
    this.world.blame({
      // Report it as a liveness violation, because a replay runs the liveness phase only for that kind.
      kind: "liveness",
      message: `the status of node ${from} counts ${unreached} for its quorum, although their connection stays lost`,
      rule: "a node reports a quorum only of members that it can work with",
    });
  }
}
