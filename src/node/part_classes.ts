import type { ClusterTime } from "./cluster_time.ts";
import type { Execution } from "./commands/execution.ts";
import type { Bootstrap } from "./membership/bootstrap.ts";
import type { CopyDetector } from "./membership/copy_detector.ts";
import type { Identity } from "./membership/identity.ts";
import type { MemberChanges } from "./membership/member_changes.ts";
import type { RollbackDetector } from "./membership/rollback_detector.ts";
import type { Succession } from "./membership/succession.ts";
import type { Voter } from "./membership/voter.ts";
import type { Heartbeats } from "./peers/heartbeats.ts";
import type { Polls } from "./peers/polls.ts";
import type { QuorumCheck } from "./peers/quorum_check.ts";
import type { StateChecksums } from "./peers/state_checksums.ts";
import type { Room } from "./room/room.ts";
import type { Donor } from "./transfer/donor.ts";
import type { Transfer } from "./transfer/transfer.ts";
import type { MachineVersions } from "./versions/machine_versions.ts";
import type { Upgrade } from "./versions/upgrade.ts";

/**
 * Replacements for the classes of parts, as in planted bugs and the model checker.
 *
 * @internal
 */
export interface PartClasses {
  readonly Heartbeats?: typeof Heartbeats;
  readonly QuorumCheck?: typeof QuorumCheck;
  readonly Polls?: typeof Polls;
  readonly StateChecksums?: typeof StateChecksums;
  readonly ClusterTime?: typeof ClusterTime;
  readonly Room?: typeof Room;
  readonly Execution?: typeof Execution;
  readonly Upgrade?: typeof Upgrade;
  readonly MachineVersions?: typeof MachineVersions;
  readonly Bootstrap?: typeof Bootstrap;
  readonly Identity?: typeof Identity;
  readonly Succession?: typeof Succession;
  readonly Donor?: typeof Donor;
  readonly Transfer?: typeof Transfer;
  readonly CopyDetector?: typeof CopyDetector;
  readonly RollbackDetector?: typeof RollbackDetector;
  readonly MemberChanges?: typeof MemberChanges;
  readonly Voter?: typeof Voter;
}
