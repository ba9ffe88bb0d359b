// Planted bugs that show only when a feature meets a restart, a pause, load or a full table.
import { REFUSALS } from "../../store/refusals.ts";
import { FollowingNode } from "../../mod.ts";
import { InstanceSkip } from "../../node/replication/instance_skip.ts";
import type { ChainMessage, PeerMessage } from "../../protocol/messages.ts";
import { LeaseExpiry } from "../../node/execution/lease_expiry.ts";
import { MachineState } from "../../machine/run/machine_state.ts";
import type { Entry } from "../../store/entry.ts";
import type { OperationResult, SessionResult } from "../../store/operations.ts";
import { Sessions, type Tagged } from "../../store/sessions.ts";
import { type BugDefinition, causing, nodeWithState, WITH_OPERATOR, WITH_STORE, withChange } from "./bug.ts";
import type { Subject } from "../storms/subject.ts";
import { withParts } from "../world/with_parts.ts";

const CROWDED: Subject = { ...WITH_STORE, crowded: true };

/** Returns a node that takes a lease's recorded age from this function. */
function withRecordedAge(ageOf: (state: MachineState) => number): typeof FollowingNode {
  return withParts(FollowingNode, {
    LeaseExpiry: class extends LeaseExpiry {
      protected override recordedAgeOf(): number {
        return ageOf(this.node.state);
      }
    },
  });
}

/** Counts the time without a decision against a lease. */
const CountsPauseNode = withParts(FollowingNode, {
  LeaseExpiry: class extends LeaseExpiry {
    protected override get maxGapMs(): number {
      return Infinity;
    }
  },
});

/** Checks only the growth of rows. */
class FreeLockDelayState extends MachineState {
  override apply(entry: Entry, instanceNumber: number): OperationResult[] {
    this.store.mayDelayMoreKeys = () => false;
    return super.apply(entry, instanceNumber);
  }
}

/** Refuses every update of a session that it does not know, once the table has been full. */
class RefusesLaterUpdatesState extends MachineState {
  override readonly sessions: Sessions = new class extends Sessions {
    protected override refusalOf(_update: Tagged, instanceNumber: number): SessionResult {
      return { kind: "refused", ...REFUSALS.sessionsFull(), instanceNumber, isNew: false };
    }
  }(this.store);
}

/** As leader, takes only updates from its peers. */
class IgnoresForwardedChangesNode extends FollowingNode {
  override receive(from: string, message: PeerMessage): void {
    if (message.type !== "forward") return super.receive(from, message);
    const { removal: _removal, skipTo: _skipTo, ...rest } = message;
    super.receive(from, rest);
  }
}

const KeepsSkipNode = withParts(FollowingNode, {
  InstanceSkip: class extends InstanceSkip {
    override request(target: number): boolean {
      return super.request(target, Infinity);
    }
  },
});

/** Gives a leader that alone counts the votes as much time as any other proposer. */
class LateTakeoverNode extends FollowingNode {
  override vote(from: string, message: ChainMessage & { type: "prepare" | "accept" }): void {
    super.vote(from, message);
    if (from !== this.name) this.peerDrives(false);
  }
}

export const ORDINARY_EVENT_BUGS: readonly BugDefinition[] = causing(["liveness"], [
  {
    name: "restart-resets-lease",
    rule: "the chain records the age of key leases, so that a restart does not reset it",
    ruleRef: "C7",
    ...withChange({ nodeClass: withRecordedAge(() => 0) }, WITH_STORE),
  },
  {
    name: "renewal-keeps-age",
    rule: "the recorded age of a key lease begins at its latest revision",
    ruleRef: "C7",
    ...withChange({ nodeClass: withRecordedAge(({ leaseClock }) => leaseClock.nowMs) }, WITH_STORE),
    kinds: ["linearizability", "liveness"],
  },
  {
    name: "pause-ends-lease",
    rule: "an outage does not count against key leases, even if no request has failed",
    ruleRef: "C7",
    ...withChange({ nodeClass: CountsPauseNode }, WITH_STORE),
  },
  {
    name: "lock-delay-is-free",
    rule: "a key that may enter a lock delay counts as growth of the store",
    ruleRef: "C8",
    ...withChange({ nodeClass: nodeWithState(FreeLockDelayState, FollowingNode), tolerates: ["chain"] }, WITH_STORE),
  },
  {
    name: "refusal-ignores-renewal",
    rule: "a full session table refuses only a session's first update for good",
    ruleRef: "C3",
    ...withChange({ nodeClass: nodeWithState(RefusesLaterUpdatesState, FollowingNode) }, CROWDED),
  },
  {
    name: "acknowledged-write-waits",
    rule: "a follower soon finishes an instance whose votes only a silent leader has counted",
    ruleRef: "C9",
    ...withChange({ nodeClass: LateTakeoverNode }, WITH_STORE),
  },
  {
    name: "change-not-forwarded",
    rule: "a busy leader proposes the removals and skips that its peers were asked for",
    ruleRef: "M15",
    ...withChange({ nodeClass: IgnoresForwardedChangesNode }, WITH_OPERATOR),
  },
  {
    name: "skip-outlives-request",
    rule: "a skip is proposed only until its request times out",
    ruleRef: "M15",
    ...withChange({ nodeClass: KeepsSkipNode }, WITH_OPERATOR),
  },
]);
