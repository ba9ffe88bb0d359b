// Faults that the product once had. Each replaces a method for one run, and the operator must find it.
import { PaxosClient } from "../../src/client/client.ts";
import { ClusterTracker, NodeList } from "../../src/client/routing/cluster_tracker.ts";
import { Bootstrap } from "../../src/node/membership/bootstrap.ts";
import { CopyDetector } from "../../src/node/membership/copy_detector.ts";
import { Identity } from "../../src/node/membership/identity.ts";
import { MemberChanges } from "../../src/node/membership/member_changes.ts";
import type { MemberChange } from "../../src/store/members.ts";
import { RollbackDetector } from "../../src/node/membership/rollback_detector.ts";
import { Lease } from "../../src/node/strategies/lease/lease.ts";
import type { Action } from "./mistakes.ts";
import type { ReplicatedValue } from "../../src/node/replicated_value.ts";

export interface PlantedFault {
  /** The action that reveals it. */
  readonly action: Action;
  /** The kinds of violation that it can cause. */
  readonly kinds: readonly string[];
  readonly target: object;
  readonly overrides: object;
}

const UNSAFE = ["agreement", "linearizability", "fencing", "exclusion"];
const heardAs = Bootstrap.prototype["heardAs"];
const { keepsQuorum } = MemberChanges.prototype;
const { learn } = Lease.prototype;
const { start } = RollbackDetector.prototype;

export const FAULTS: Readonly<Record<string, PlantedFault>> = {
  "clone-votes": {
    action: "clone",
    kinds: UNSAFE,
    target: CopyDetector.prototype,
    overrides: { isWaiting: false, heartbeatReceived() {} },
  },
  "old-cluster-counts": {
    action: "recreate",
    kinds: [...UNSAFE, "progress", "watch"],
    target: Identity.prototype,
    overrides: {
      admits: () => true,
      // Otherwise no keys are fetched for the other cluster's snapshot, and the node stops before it can do harm.
      prefers(this: Identity, { instanceNumber }: { instanceNumber: number }) {
        return instanceNumber > this.node.instanceNumber;
      },
    },
  },
  "rollback-check-times-out": {
    action: "rollBack",
    kinds: UNSAFE,
    target: RollbackDetector.prototype,
    overrides: {
      start(this: RollbackDetector) {
        start.call(this);
        // The check ends as if every peer had answered that it remembers nothing.
        setTimeout(() => {
          const { state: { members }, membership: { voter, heartbeats } } = this.node as ReplicatedValue;
          for (const { name, memory } of this.isAsking ? members.save().members : []) {
            const hello = heartbeats.helloTo(name);
            const recalls = { memory: voter.storageId, progress: null };
            this.heartbeatReceived(name, { ...hello, memory: memory!, recalls, answersCheck: hello.check! });
          }
        }, 5000);
      },
    },
  },
  "join-outlives-sender": {
    action: "forgetVolumes",
    kinds: ["progress"],
    target: MemberChanges.prototype,
    overrides: {
      admit(this: MemberChanges, change: MemberChange) {
        this.add(change, Infinity, true);
      },
    },
  },
  "removal-breaks-quorum": {
    action: "removeWrongMember",
    kinds: ["progress"],
    target: MemberChanges.prototype,
    overrides: {
      keepsQuorum(this: MemberChanges, ...args: Parameters<typeof keepsQuorum>) {
        return args[0].kind === "remove" || keepsQuorum.apply(this, args);
      },
    },
  },
  "lease-without-duration": {
    action: "changeSettings",
    kinds: UNSAFE,
    target: Lease.prototype,
    overrides: {
      learn(this: Lease, ...[{ node, memory }, ...rest]: Parameters<typeof learn>) {
        learn.call(this, { node, memory }, ...rest);
      },
    },
  },
  "restore-repeats-tokens": {
    action: "recreate",
    kinds: ["fencing"],
    target: PaxosClient.prototype,
    overrides: { advance: () => Promise.resolve({ outcome: "chosen" }) },
  },
  "creation-repeats-tokens": {
    action: "recreate",
    kinds: ["fencing"],
    target: Bootstrap.prototype,
    overrides: {
      heardAs(this: Bootstrap, name: string) {
        const member = heardAs.call(this, name);
        return member && { ...member, firstInstance: 1 };
      },
    },
  },
  "client-ignores-cluster-id": {
    action: "recreate",
    kinds: ["progress", "watch"],
    target: ClusterTracker.prototype,
    overrides: { accepts: () => true, survey: () => Promise.resolve(false) },
  },
  "client-keeps-addresses": {
    action: "move",
    kinds: ["progress"],
    target: NodeList.prototype,
    overrides: { configure() {} },
  },
};
