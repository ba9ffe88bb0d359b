// The parts whose classes a node can exchange, by overriding `partClasses`.
import { ClusterTime } from "./replication/cluster_time.ts";
import { Bootstrap } from "./membership/bootstrap.ts";
import { CopyDetector } from "./membership/copy_detector.ts";
import { Identity } from "./membership/identity.ts";
import { MemberChanges } from "./membership/member_changes.ts";
import { RollbackDetector } from "./membership/rollback_detector.ts";
import { Succession } from "./membership/succession.ts";
import { Voter } from "./membership/voter.ts";
import { Heartbeats } from "./membership/heartbeats.ts";
import { Polls } from "./membership/polls.ts";
import { QuorumCheck } from "./membership/quorum_check.ts";
import { StateChecksums } from "./replication/state_checksums.ts";
import { Donor } from "./replication/transfer/donor.ts";
import { Transfer } from "./replication/transfer/transfer.ts";
import { MachineCheck } from "../machine/deploys/machine_check.ts";
import { Room } from "./replication/room.ts";
import { RUNTIME_CLASSES } from "../machine/run/runtimes.ts";

export const DEFAULT_CLASSES = {
  Heartbeats,
  QuorumCheck,
  Polls,
  StateChecksums,
  ClusterTime,
  Room,
  ...RUNTIME_CLASSES,
  MachineCheck,
  Bootstrap,
  Identity,
  Succession,
  Donor,
  Transfer,
  CopyDetector,
  RollbackDetector,
  MemberChanges,
  Voter,
};

/**
 * Replacements for the classes of parts, as in planted bugs and the model checker.
 *
 * @internal
 */
export type PartClasses = Partial<Readonly<typeof DEFAULT_CLASSES>>;
