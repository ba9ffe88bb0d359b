// Former names of public types. Released programs import them, so they stay.
import type { Voter } from "./node/membership/voter.ts";
import type { VoterNode } from "./node/membership/voter_node.ts";
import type { Bootstrap, BootstrapNode } from "./node/membership/bootstrap.ts";
import type { RollbackDetector, RollbackDetectorNode } from "./node/membership/rollback_detector.ts";
import type { PeerProgress } from "./node/messages.ts";
import type { HeartbeatNode, Heartbeats } from "./node/peers/heartbeats.ts";
import type { QuorumCheck, QuorumCheckNode } from "./node/peers/quorum_check.ts";
import type { PendingUpdates } from "./node/pending_updates.ts";
import type { Diagnostic, DiagnosticKind } from "./node/diagnostic.ts";
import type { StaleKeyClient } from "./node/requests.ts";
import type { Hooks } from "./node/hooks.ts";

export type {
  /** @deprecated Use `Bootstrap`. */
  Bootstrap as Foundings,
  /** @deprecated Use `BootstrapNode`. */
  BootstrapNode as FoundedNode,
  /** @deprecated Use `Diagnostic`. */
  Diagnostic as Trouble,
  /** @deprecated Use `DiagnosticKind`. */
  DiagnosticKind as TroubleKind,
  /** @deprecated Use `HeartbeatNode`. */
  HeartbeatNode as IntroducingNode,
  /** @deprecated Use `Heartbeats`. */
  Heartbeats as Introductions,
  /** @deprecated Use `Hooks`. */
  Hooks as Moments,
  /** @deprecated Use `PeerProgress`. */
  PeerProgress as Recollection,
  /** @deprecated Use `PendingUpdates`. */
  PendingUpdates as Proposals,
  /** @deprecated Use `QuorumCheck`. */
  QuorumCheck as Reach,
  /** @deprecated Use `QuorumCheckNode`. */
  QuorumCheckNode as ReachingNode,
  /** @deprecated Use `RollbackDetector`. */
  RollbackDetector as Recollections,
  /** @deprecated Use `RollbackDetectorNode`. */
  RollbackDetectorNode as RecallingNode,
  /** @deprecated Use `StaleKeyClient`. */
  StaleKeyClient as Straggler,
  /** @deprecated Use `Voter`. */
  Voter as Seat,
  /** @deprecated Use `VoterNode`. */
  VoterNode as SeatedNode,
};
