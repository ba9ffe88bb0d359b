// Former names of public types. Released programs import them, so they stay.
/** @deprecated Use `Voter`. */
export type { Voter as Seat } from "./node/membership/voter.ts";
/** @deprecated Use `VoterNode`. */
export type { VoterNode as SeatedNode } from "./node/membership/voter.ts";
/** @deprecated Use `Bootstrap`. */
export type { Bootstrap as Foundings } from "./node/membership/bootstrap.ts";
/** @deprecated Use `BootstrapNode`. */
export type { BootstrapNode as FoundedNode } from "./node/membership/bootstrap.ts";
/** @deprecated Use `RollbackDetector`. */
export type { RollbackDetector as Recollections } from "./node/membership/rollback_detector.ts";
/** @deprecated Use `RollbackDetectorNode`. */
export type { RollbackDetectorNode as RecallingNode } from "./node/membership/rollback_detector.ts";
/** @deprecated Use `PeerProgress`. */
export type { PeerProgress as Recollection } from "./node/messages.ts";
/** @deprecated Use `Heartbeats`. */
export type { Heartbeats as Introductions } from "./node/peers/heartbeats.ts";
/** @deprecated Use `HeartbeatNode`. */
export type { HeartbeatNode as IntroducingNode } from "./node/peers/heartbeats.ts";
/** @deprecated Use `QuorumCheck`. */
export type { QuorumCheck as Reach } from "./node/peers/quorum_check.ts";
/** @deprecated Use `QuorumCheckNode`. */
export type { QuorumCheckNode as ReachingNode } from "./node/peers/quorum_check.ts";
/** @deprecated Use `PendingUpdates`. */
export type { PendingUpdates as Proposals } from "./node/pending_updates.ts";
/** @deprecated Use `Diagnostic`. */
export type { Diagnostic as Trouble } from "./node/diagnostic.ts";
/** @deprecated Use `DiagnosticKind`. */
export type { DiagnosticKind as TroubleKind } from "./node/diagnostic.ts";
/** @deprecated Use `StaleKeyClient`. */
export type { StaleKeyClient as Straggler } from "./node/requests.ts";
