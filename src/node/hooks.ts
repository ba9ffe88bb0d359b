// The methods that strategies override. The defaults do nothing.
import type { AcceptMessage } from "../paxos/messages.ts";
import type { Entry } from "../state/entry.ts";
import type { LeaseView } from "./messages.ts";
import type { NodeOptions } from "./ports.ts";
import type { StatusResult } from "./requests.ts";

/** The hooks of a node. An override must call `super` to let the strategies below it act too. */
export class Hooks {
  /** Creates a node with these options. It does nothing until `restore` and the input `start`. */
  constructor(readonly options: NodeOptions) {}

  /** Called when the current instance needs to be decided. */
  decisionWanted(): void {}

  /** Called just before this node broadcasts an accept. */
  acceptLeaves(_message: AcceptMessage<Entry>): void {}

  /** Called when an acceptor rejects this node's proposal because it has promised a higher ID. */
  proposalRefused(): void {}

  /** Called after replying to a peer's prepare or accept. `isNew` is true if its ID exceeded the previous promise. */
  peerDrives(_isNew: boolean): void {}

  /** Called when a peer is at a later instance. */
  peerIsAhead(_name: string): void {}

  /** Called when a peer is at an earlier instance. */
  peerIsBehind(_name: string): void {}

  /** Called when a majority becomes reachable again. */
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

  /** Returns the lease as this node reports it to peers. */
  leaseView(): LeaseView {
    return "none";
  }

  /** Returns the lease as this node reports it to clients. */
  leaseStatus(): Pick<StatusResult, "master" | "leaseRemainingMs" | "leaseWaitMs" | "mode"> {
    return { master: null, leaseRemainingMs: null, leaseWaitMs: 0, mode: "plain" };
  }
}
