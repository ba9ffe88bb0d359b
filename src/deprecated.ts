// Former names of public types. Programs for 0.1 to 0.3 import them, so they stay.
import type { BaseHooks } from "./paxos/chain/hooks.ts";
import type {
  Bootstrap,
  Components,
  Heartbeats,
  QuorumCheck,
  RollbackDetector,
  Voter,
} from "./node/replica/compat/released_types.ts";
import type { Diagnostic, DiagnosticKind } from "./node/protocol/diagnostic.ts";
import type { LeaseView, PeerProgress } from "./node/protocol/messages.ts";
import type { NodeView } from "./node/replica/node_view.ts";
import type { PendingUpdates } from "./node/replica/pending_updates.ts";
import type { NodeOptions } from "./node/replica/ports.ts";
import type { StaleKeyClient } from "./node/protocol/requests.ts";
import type { Entry } from "./node/state/entry.ts";

/** @deprecated Use `Chain`. */
export declare class Hooks extends BaseHooks<Entry> {
  /** The node's options. */
  override readonly options: NodeOptions;
  /** Creates a node with these options. */
  constructor(options: NodeOptions);
  /** Whether this node is master now. */
  get isMaster(): boolean;
  /** The name of the master, if it is another node. */
  get otherMaster(): string | null;
  /** Whether the current proposal uses promises from an earlier instance. */
  get promisedEarlier(): boolean;
  /** Returns the lease as this node reports it to peers. */
  leaseView(): LeaseView;
  /** Returns the lease as this node reports it to clients. */
  leaseStatus(): ReturnType<Components["leaseStatus"]>;
}

/** @deprecated Use `Chain`. */
export type BootstrapNode = NodeView & Pick<Components, "introductions"> & {
  readonly seat: Pick<Components["seat"], "memory" | "wasMember" | "hasLeftFounding" | "leaveFounding">;
};
/** @deprecated Use `Chain`. */
export type ComparingNode = NodeView & {
  readonly introductions: Pick<Components["introductions"], "of">;
};
/** @deprecated Use `Chain`. */
export type HeartbeatNode = NodeView & {
  leaseStatus(): { readonly mode: string };
  readonly seat: Pick<Components["seat"], "memory">;
  readonly leaseGuard: Pick<Components["leaseGuard"], "windowMs">;
  readonly stateChecksums: Pick<Components["stateChecksums"], "newest" | "compare">;
  readonly copies: Pick<Components["copies"], "tell" | "hear">;
  readonly recollections: Pick<Components["recollections"], "asks" | "tell" | "hear">;
};
/** @deprecated Use `Chain`. */
export type MachineNode = NodeView & Pick<Components, "introductions" | "offerSoon"> & {
  readonly seat: Pick<Components["seat"], "hasVote">;
};
/** @deprecated Use `Chain`. */
export type PollingNode = NodeView & Pick<Components, "introductions" | "reach" | "peerIsAhead"> & {
  readonly seat: Pick<Components["seat"], "hasVote" | "memory">;
};
/** @deprecated Use `Chain`. */
export type ProposingNode = NodeView & Pick<Components, "proposals">;
/** @deprecated Use `Chain`. */
export type QuorumCheckNode = NodeView & Pick<Components, "introductions" | "peerIsAhead" | "quorumAnswers">;
/** @deprecated Use `Chain`. */
export type RollbackDetectorNode = NodeView & Pick<Components, "offerSoon"> & {
  readonly seat: Pick<Components["seat"], "memory" | "hasVote" | "renew">;
  readonly introductions: Pick<Components["introductions"], "ask">;
  readonly copies: Pick<Components["copies"], "isHeld">;
};
/** @deprecated Use `Chain`. */
export type TimedNode = NodeView & Pick<Components, "introductions">;
/** @deprecated Use `Chain`. */
export type UpgradingNode = NodeView & Pick<Components, "introductions" | "offerSoon">;
/** @deprecated Use `Chain`. */
export type VoterNode =
  & NodeView
  & Pick<
    Components,
    | "proposals"
    | "memberChanges"
    | "polls"
    | "leaseGuard"
    | "introductions"
    | "foundings"
    | "upgrade"
    | "delegate"
    | "machines"
    | "offerSoon"
    | "sendSnapshot"
  >
  & {
    readonly copies: Pick<Components["copies"], "isWaiting" | "troubles" | "review">;
    readonly identity: Pick<Components["identity"], "troubles">;
    readonly recollections: Pick<Components["recollections"], "isAsking">;
  };

export type {
  /** @deprecated Use `Bootstrap`. */
  Bootstrap as Foundings,
  /** @deprecated Use `Chain`. */
  BootstrapNode as FoundedNode,
  /** @deprecated Use `Diagnostic`. */
  Diagnostic as Trouble,
  /** @deprecated Use `DiagnosticKind`. */
  DiagnosticKind as TroubleKind,
  /** @deprecated Use `Chain`. */
  HeartbeatNode as IntroducingNode,
  /** @deprecated Use `Heartbeats`. */
  Heartbeats as Introductions,
  /** @deprecated Use `Chain`. */
  Hooks as Moments,
  /** @deprecated Use `PeerProgress`. */
  PeerProgress as Recollection,
  /** @deprecated Use `PendingUpdates`. */
  PendingUpdates as Proposals,
  /** @deprecated Use `QuorumCheck`. */
  QuorumCheck as Reach,
  /** @deprecated Use `Chain`. */
  QuorumCheckNode as ReachingNode,
  /** @deprecated Use `RollbackDetector`. */
  RollbackDetector as Recollections,
  /** @deprecated Use `Chain`. */
  RollbackDetectorNode as RecallingNode,
  /** @deprecated Use `StaleKeyClient`. */
  StaleKeyClient as Straggler,
  /** @deprecated Use `Voter`. */
  Voter as Seat,
  /** @deprecated Use `Chain`. */
  VoterNode as SeatedNode,
};
