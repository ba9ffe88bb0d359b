// The exported types of the parts, as programs for 0.1 to 0.3 expect them: a part is constructed from the node alone,
// and its `node` leads to all others. This file has no code.
import { Bootstrap as BootstrapPart } from "../membership/bootstrap.ts";
import { ClusterTime as ClusterTimePart } from "../cluster_time.ts";
import { Heartbeats as HeartbeatsPart } from "../peers/heartbeats.ts";
import { MachineVersions as MachineVersionsPart } from "../../machine/deploys/machine_versions.ts";
import { Polls as PollsPart } from "../peers/polls.ts";
import { QuorumCheck as QuorumCheckPart } from "../peers/quorum_check.ts";
import { RollbackDetector as RollbackDetectorPart } from "../membership/rollback_detector.ts";
import { StateChecksums as StateChecksumsPart } from "../peers/state_checksums.ts";
import { Upgrade as UpgradePart } from "../versions/upgrade.ts";
import { Voter as VoterPart } from "../membership/voter.ts";
import { Parts } from "../parts.ts";
import type { NodeView } from "../node_view.ts";

/**
 * The deprecated names of parts that `ChainView` still has.
 *
 * @internal
 */
export type FormerName = "seat" | "introductions" | "reach";

/** The parts of a node, also under their former names. */
export declare abstract class Components extends Parts {}

/** Keeps clusters apart that were bootstrapped under one name with different initial members. */
export declare class Bootstrap extends BootstrapPart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Adds the cluster timestamp to proposed entries. */
export declare class ClusterTime extends ClusterTimePart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Exchanges each node's versions and configuration. */
export declare class Heartbeats extends HeartbeatsPart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Upgrades the state machine once every member supports the next version. */
export declare class MachineVersions extends MachineVersionsPart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Asks all members for their position. */
export declare class Polls extends PollsPart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Tracks whether a majority is reachable. */
export declare class QuorumCheck extends QuorumCheckPart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Detects a restart from an outdated copy of the state file. */
export declare class RollbackDetector extends RollbackDetectorPart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Detects diverged replicas. */
export declare class StateChecksums extends StateChecksumsPart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Upgrades the protocol version once every member supports the next one. */
export declare class Upgrade extends UpgradePart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}

/** Decides whether this node may vote, and requests admission if it may not. */
export declare class Voter extends VoterPart {
  /** @deprecated Use the node directly. */
  override readonly node: Components;
  /** Copies its other dependencies from the part that it replaces. */
  constructor(node: NodeView);
}
