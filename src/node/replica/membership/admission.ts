import type { Applicant, JoinMessage } from "../../protocol/messages.ts";
import { NO_SEAT, OPEN_SEAT } from "../../state/members.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { MachineCheck } from "../../machine/deploys/machine_check.ts";
import type { Bootstrap } from "./bootstrap.ts";
import type { MemberChanges } from "./member_changes.ts";

/**
 * Handles another node's request for a seat.
 *
 * @internal
 */
export class Admission {
  constructor(
    readonly node: Context,
    private readonly heartbeats: Heartbeats,
    private readonly machines: MachineCheck,
    private readonly bootstrap: Bootstrap,
    private readonly memberChanges: MemberChanges,
  ) {}

  /**
   * Returns whether a bootstrap must wait for a peer's heartbeat, which shows its options and its state machine, and
   * asks for it if so.
   */
  awaitsHeartbeat(name: string): boolean {
    if (!this.node.state.members.isFounding || this.machines.hasHeard(name)) return false;
    this.heartbeats.ask(name);
    return true;
  }

  /** Returns the sender as an applicant if it wants a seat, has the same state machine and belongs to this cluster. */
  screen(from: string, message: JoinMessage): Applicant | null {
    const { node, node: { state: { members } } } = this;
    const { memory, address, instead } = message;
    if (instead === null || this.awaitsHeartbeat(from)) return null;
    // A repeated request has been checked already.
    if (this.memberChanges.isWaiting({ kind: "admit", name: from, address, memory, instead })) {
      return { name: from };
    }
    this.heartbeats.expect(from, memory);
    if (!this.machines.knows(from, memory)) {
      node.out.drop("join: its sender is not known to have the same state machine", true);
      return null;
    }
    // A request for any other seat quotes a storage ID, which already proves that the sender knows this cluster.
    if (instead === OPEN_SEAT || instead === NO_SEAT) {
      if (!members.allows({ kind: "admit", name: from, address, memory, instead })) return null;
      if (!this.bootstrap.admits(from, message)) {
        node.out.drop("join: its sender has not shown yet that it belongs to this cluster", true);
        return null;
      }
    }
    return { name: from };
  }

  /** Queues the membership change that gives the applicant its seat. */
  propose({ name }: Applicant, message: JoinMessage): void {
    const { memory, address, instead } = message;
    const { node } = this;
    if (instead === null) return;
    const change = { kind: "admit", name, address, memory, instead } as const;
    // Until the first entry, no storage ID has a seat that it could lose.
    if (!node.state.members.isFounding) return this.memberChanges.admit(change);
    node.proposals.addChange(change);
    node.offerSoon();
  }

  /**
   * Forwards a request to the master, which may be cut off from the applicant, or be the very node that it replaces.
   */
  forward(applicant: Applicant, { instanceNumber: _, ...message }: JoinMessage): void {
    const { delegate, out } = this.node;
    if (delegate !== null && this.heartbeats.of(delegate) !== null) out.send(delegate, { ...message, for: applicant });
  }
}
