// Planted bugs in transactions and key leases. "chain" violations are ignored, because a real bug would be in the
// reference chain too.
import { FollowingNode, MasterNode } from "../../mod.ts";
import { Forecast } from "../../node/replication/conflicts.ts";
import type { Entry } from "../../store/entry.ts";
import { MachineState } from "../../machine/run/machine_state.ts";
import type { OperationResult } from "../../store/operations.ts";
import { revisionAt } from "../../store/steps.ts";
import type { StoredLease } from "../../store/store.ts";
import { LeaseExpiry } from "../../node/execution/lease_expiry.ts";
import { type BugDefinition, causing, nodeWithState, SOURCES, WITH_MASTER, WITH_STORE, withChange } from "./bug.ts";
import { withParts } from "../world/with_parts.ts";

/** Lacks the assertion on revisions, which would stop the node before the checkers are put to the test. */
class UncheckedState extends MachineState {
  override apply(entry: Entry, instanceNumber: number): OperationResult[] {
    this.store.assertRising = () => {};
    return super.apply(entry, instanceNumber);
  }
}

/** Keeps the steps before the one that failed. */
class NoRollbackState extends UncheckedState {
  override apply(entry: Entry, instanceNumber: number): OperationResult[] {
    const store = this.store;
    store.rollBack = () => store.commit(1);
    return super.apply(entry, instanceNumber);
  }
}

/** Gives all updates of an instance one revision. */
class SharedRevisionState extends UncheckedState {
  protected override revisionAt(instanceNumber: number, _position: number): number {
    return revisionAt(instanceNumber);
  }
}

/** Ends an overdue lease whatever its revision is by now. */
class UnconditionalExpiryState extends MachineState {
  override apply(entry: Entry, instanceNumber: number): OperationResult[] {
    const results = super.apply(entry, instanceNumber);
    const renewed = (entry.expired ?? []).flatMap(([id]) => this.store.lease(id) ?? []);
    const expired = renewed.map(({ id, revision }) => [id, revision] as const);
    if (expired.length > 0) super.apply({ expired }, instanceNumber);
    return results;
  }
}

/** Assumes that the holder's clock runs as fast as its own. */
class NoDriftExpiry extends LeaseExpiry {
  protected override lifetimeOf(lease: StoredLease): number {
    return lease.delayedKeys ? super.lifetimeOf(lease) : lease.ttlMs ?? Infinity;
  }
}

const NoDriftExpiryNode = withParts(MasterNode, { LeaseExpiry: NoDriftExpiry });

/** Judges each condition by the state before the entry. */
class StaleForecast extends Forecast {
  override add(): void {}
}

class StaleForecastNode extends FollowingNode {
  override start(): void {
    super.start();
    this.replication.proposals.forecast = () => new StaleForecast(this.state.store);
  }
}

function withState(State: typeof MachineState): Pick<BugDefinition, "subject" | "control"> {
  return withChange({ nodeClass: nodeWithState(State), tolerates: ["chain"] }, WITH_STORE);
}

export const STORE_BUGS: readonly BugDefinition[] = causing(["linearizability", "liveness"], [
  {
    name: "half-transaction",
    rule: "a transaction that fails changes nothing",
    ruleRef: "C4",
    ...withState(NoRollbackState),
  },
  {
    name: "shared-revision",
    rule: "every write has a revision of its own, also within one instance",
    ruleRef: "C4",
    ...withState(SharedRevisionState),
  },
  {
    name: "stale-forecast",
    rule: "a conditional write is sure to fail only if no earlier update of its entry can make it succeed",
    ruleRef: "C5",
    ...withChange({ nodeClass: StaleForecastNode }),
    kinds: ["validity"],
  },
  {
    name: "expiry-ignores-renewal",
    rule: "a key lease expires only at the revision that was timed",
    ruleRef: "C6",
    ...withState(UnconditionalExpiryState),
  },
  {
    name: "early-expiry",
    rule: "a node waits longer than a key lease lasts, because clocks drift",
    ruleRef: "C6",
    source: SOURCES.leases,
    ...withChange({ nodeClass: NoDriftExpiryNode }, { ...WITH_MASTER, faults: ["store"] }),
  },
]);
