// The methods that strategies override. A node calls them at certain moments, and they do nothing by themselves.
import type { AcceptMessage } from "../paxos/messages.ts";
import type { Entry } from "./entry.ts";
import type { LeaseView } from "./messages.ts";
import type { NodeOptions } from "./ports.ts";
import type { StatusResult } from "./requests.ts";

/** The hooks of a node. An override must call `super` to let the strategies below it act too. */
export class Hooks {
  /** Creates a node with these options. It does nothing until `restore` and the input `start`. */
  constructor(readonly options: NodeOptions) {}

  /** The node needs a decision of the current instance. */
  decisionWanted(): void {}

  /** An accept of this node leaves. */
  acceptLeaves(_message: AcceptMessage<Entry>): void {}

  /** A proposal of this node was refused, because another node has used a higher ID. */
  proposalRefused(): void {}

  /** A peer asks for a vote. `isNew` says whether its ID is new to this node. */
  peerDrives(_isNew: boolean): void {}

  /** A peer has reached a later instance than this node. */
  peerIsAhead(_name: string): void {}

  /** A peer has only reached an earlier instance than this node. */
  peerIsBehind(_name: string): void {}

  /** After a while without answers, a majority answers again. */
  quorumAnswers(): void {}

  /** Called about once per `syncIntervalMs`, for periodic work. */
  syncIntervalElapsed(): void {}

  /** Whether this node is master now. */
  get isMaster(): boolean {
    return false;
  }

  /** The name of the master, if it is another node. */
  get otherMaster(): string | null {
    return null;
  }

  /** Whether the current proposal uses promises from an earlier instance. */
  get promisedEarlier(): boolean {
    return false;
  }

  /** Returns what this node tells peers about the lease. */
  leaseView(): LeaseView {
    return "none";
  }

  /** Returns what this node tells clients about the lease. */
  leaseStatus(): Pick<StatusResult, "master" | "leaseRemainingMs" | "leaseWaitMs" | "mode"> {
    return { master: null, leaseRemainingMs: null, leaseWaitMs: 0, mode: "plain" };
  }
}
