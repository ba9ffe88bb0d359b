// What programs written for 0.1 to 0.3 expect of a node: the former names of its parts, a way from each part to all
// others, and that a subclass can replace a part by overriding its field.
import { Bootstrap as BootstrapPart } from "../membership/bootstrap.ts";
import { ClusterTime as ClusterTimePart } from "../cluster_time.ts";
import { Heartbeats as HeartbeatsPart } from "../peers/heartbeats.ts";
import { MachineVersions as MachineVersionsPart } from "../versions/machine_versions.ts";
import { Polls as PollsPart } from "../peers/polls.ts";
import { QuorumCheck as QuorumCheckPart } from "../peers/quorum_check.ts";
import { RollbackDetector as RollbackDetectorPart } from "../membership/rollback_detector.ts";
import { StateChecksums as StateChecksumsPart } from "../peers/state_checksums.ts";
import { Upgrade as UpgradePart } from "../versions/upgrade.ts";
import { Voter as VoterPart } from "../membership/voter.ts";
import { DEFAULT_CLASSES, type PartClasses, Parts } from "../parts.ts";
import type { NodeView } from "../node_view.ts";

/** The former name of each renamed field. */
const FORMER_NAMES: Readonly<Record<string, string>> = {
  voter: "seat",
  heartbeats: "introductions",
  rollbackDetector: "recollections",
  bootstrap: "foundings",
  quorumCheck: "reach",
};

/**
 * The deprecated names of parts that `ChainView` still has.
 *
 * @internal
 */
export type FormerName = "seat" | "introductions" | "reach";

type Fields = Record<string, unknown>;

/** The parts of a node, also under their former names. */
export abstract class Components extends Parts {
  /** Keeps clusters apart that were bootstrapped under one name with different initial members. */
  declare readonly bootstrap: Bootstrap;
  /** Adds the cluster timestamp to proposed entries. */
  declare readonly time: ClusterTime;
  /** Exchanges each node's versions and configuration. */
  declare readonly heartbeats: Heartbeats;
  /** Upgrades the state machine once every member supports the next version. */
  declare readonly machines: MachineVersions;
  /** Asks all members for their position. */
  declare readonly polls: Polls;
  /** Tracks whether a majority is reachable. */
  declare readonly quorumCheck: QuorumCheck;
  /** Detects a restart from an outdated copy of the state file. */
  declare readonly rollbackDetector: RollbackDetector;
  /** Detects diverged replicas. */
  declare readonly stateChecksums: StateChecksums;
  /** Upgrades the protocol version once every member supports the next one. */
  declare readonly upgrade: Upgrade;
  /** Decides whether this node may vote, and requests admission if it may not. */
  declare readonly voter: Voter;

  /** @deprecated Use `voter`. */
  readonly seat: Voter = (this as Components).voter;
  /** @deprecated Use `heartbeats`. */
  readonly introductions: Heartbeats = (this as Components).heartbeats;
  /** @deprecated Use `rollbackDetector`. */
  readonly recollections: RollbackDetector = (this as Components).rollbackDetector;
  /** @deprecated Use `bootstrap`. */
  readonly foundings: Bootstrap = (this as Components).bootstrap;
  /** @deprecated Use `quorumCheck`. */
  readonly reach: QuorumCheck = (this as Components).quorumCheck;

  /** The parts as they were built, until `adoptReplacedParts` has run. */
  #built: readonly unknown[] | null = WIRED_PARTS.map((name) => this[name]);

  /** @internal */
  override partClasses(): PartClasses {
    return RELEASED_CLASSES;
  }

  /**
   * Connects the parts that a subclass has put in place of the built ones. The node calls this when it is first used.
   *
   * @internal
   */
  protected adoptReplacedParts(): void {
    const built = this.#built;
    if (built === null) return;
    this.#built = null;
    const node = this as unknown as Fields;
    for (const [index, name] of WIRED_PARTS.entries()) {
      const original = built[index];
      const formerName = FORMER_NAMES[name] ?? name;
      const replacement = node[formerName] === original ? node[name] : node[formerName];
      if (replacement === original) continue;
      node[name] = node[formerName] = replacement;
      for (const part of WIRED_PARTS.map((name) => node[name] as Fields)) {
        for (const holder of [part, part.admission, part.retirement] as (Fields | undefined)[]) {
          if (holder !== undefined && holder[name] === original) holder[name] = replacement;
        }
      }
    }
  }
}

/**
 * The fields whose parts have collaborators, or are collaborators, with the classes that build them. A part keeps each
 * collaborator under the same name as the node.
 */
const WIRED_CLASSES = {
  heartbeats: "Heartbeats",
  quorumCheck: "QuorumCheck",
  polls: "Polls",
  stateChecksums: "StateChecksums",
  time: "ClusterTime",
  syncSchedule: null,
  upgrade: "Upgrade",
  machines: "MachineVersions",
  bootstrap: "Bootstrap",
  identity: "Identity",
  copies: "CopyDetector",
  rollbackDetector: "RollbackDetector",
  memberChanges: "MemberChanges",
  voter: "Voter",
} as const;
const WIRED_PARTS = Object.keys(WIRED_CLASSES) as (keyof typeof WIRED_CLASSES)[];

/**
 * Lets a part be constructed from the node alone, as before 0.4. Its other dependencies are then copied from
 * `node[field]`.
 */
function fromNodeAlone<Class>(Part: Class, field: keyof Parts): Class {
  return class extends (Part as new (...given: unknown[]) => Fields) {
    constructor(node: Parts, ...collaborators: unknown[]) {
      super(node, ...collaborators);
      if (collaborators.length > 0) return;
      for (const [key, value] of Object.entries(node[field]!)) this[key] ??= value;
    }
  } as Class;
}

const RELEASED_CLASSES: PartClasses = Object.fromEntries(WIRED_PARTS.flatMap((field) => {
  const name = WIRED_CLASSES[field];
  return name === null ? [] : [[name, fromNodeAlone(DEFAULT_CLASSES[name], field)]];
}));

// The public types of the parts. Their `node` is the whole node.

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
