import type { Applicant, JoinMessage } from "../../protocol/messages.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { MachineCheck } from "../../machine/deploys/machine_check.ts";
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
    private readonly memberChanges: MemberChanges,
  ) {}

  /** Returns the sender as an applicant if it wants a seat and has the same state machine. */
  screen(from: string, message: JoinMessage): Applicant | null {
    const { memory, address, instead } = message;
    if (instead === null) return null;
    // A repeated request has been checked already.
    if (this.memberChanges.isWaiting({ kind: "admit", name: from, address, memory, instead })) {
      return { name: from };
    }
    this.heartbeats.expect(from, memory);
    if (!this.machines.knows(from, memory)) {
      this.node.out.drop("join: its sender is not known to have the same state machine", true);
      return null;
    }
    return { name: from };
  }

  /** Queues the membership change that gives the applicant its seat. */
  propose({ name }: Applicant, { memory, address, instead }: JoinMessage): void {
    if (instead !== null) this.memberChanges.admit({ kind: "admit", name, address, memory, instead });
  }

  /**
   * Forwards a request to the master, which may be cut off from the applicant, or be the very node that it replaces.
   */
  forward(applicant: Applicant, { instanceNumber: _, ...message }: JoinMessage): void {
    const { delegate, out } = this.node;
    if (delegate !== null && this.heartbeats.of(delegate) !== null) out.send(delegate, { ...message, for: applicant });
  }
}
