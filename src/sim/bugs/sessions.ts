// Planted bugs in deduplicating updates and reporting their outcomes.
import { MachineState } from "../../machine/run/machine_state.ts";
import type { Entry } from "../../store/entry.ts";
import type { Operation, OperationResult, SessionResult, Update } from "../../store/operations.ts";
import { Members } from "../../store/members.ts";
import type { SnapshotMessage } from "../../protocol/messages.ts";
import type { Requester } from "../../node/replication/pending_updates.ts";
import type { ProposedResult, ProposeRequest } from "../../protocol/requests.ts";
import { Sessions, type SessionState, type Tagged } from "../../store/sessions.ts";
import { REFUSALS } from "../../store/refusals.ts";
import { PlainNode } from "../../mod.ts";
import { respond } from "../../node/execution/replies.ts";
import { Writes } from "../../node/execution/writes.ts";
import type { NodeClass } from "../world/host.ts";
import { type BugDefinition, causing, nodeWithState, withChange } from "./bug.ts";
import type { NodeOptions } from "../../node/ports.ts";
import { withParts } from "../world/with_parts.ts";

class NoDeduplicationSessions extends Sessions {
  override resultOf(_update: Tagged, _instanceNumber: number): SessionResult | null {
    return null;
  }
}

/** Never raises the watermark, so an evicted session looks new. */
class NoWatermarkSessions extends Sessions {
  protected override raise(watermark: number, _dropped: SessionState): number {
    return watermark;
  }
}

/** Checks every condition against the default key. */
class WrongKeyConditionState extends MachineState {
  override apply(entry: Entry, instanceNumber: number): OperationResult[] {
    const operations = entry.operations?.map((operation) => this.#judgedByDefaultKey(operation));
    return super.apply({ ...entry, ...(operations && { operations }) }, instanceNumber);
  }

  /** Replaces the condition with one that holds exactly if the default key has the expected value. */
  #judgedByDefaultKey(put: Operation): Operation {
    if (put.kind !== "put" || put.expect === undefined || !put.key) return put;
    const value = this.store.read(put.key);
    return { ...put, expect: put.expect === this.store.read("") ? value : `not ${value}` };
  }
}

/** Returns a node class with a different session table. */
function nodeWithSessions(sessionsClass: typeof Sessions): NodeClass {
  return class extends PlainNode {
    override readonly state: MachineState = stateWith(this.options);
  };

  function stateWith({ founders, createMachine, maxSessions }: NodeOptions): MachineState {
    return new class extends MachineState {
      override readonly sessions: Sessions = new sessionsClass(this.store, maxSessions);
    }(new Members(founders), createMachine?.());
  }
}

class DropsSnapshotSessionsNode extends PlainNode {
  override catchUp(from: string, message: SnapshotMessage): void {
    super.catchUp(from, { ...message, snapshot: { ...message.snapshot, sessions: [], watermark: -1 } });
  }
}

class ExpiredAsNotChosenWrites extends Writes {
  protected override outcomeOf(update: Update, result: SessionResult): ProposedResult {
    return super.outcomeOf(
      update,
      result.kind === "unknown" ? { ...result, kind: "refused", ...REFUSALS.noReason() } : result,
    );
  }
}

/** Checks a condition against the local value before proposing. */
class EarlyConditionWrites extends Writes {
  override propose(requester: Requester, request: ProposeRequest): void {
    const { expect, key = "" } = request.update;
    if (expect === undefined || expect === this.node.state.store.read(key)) {
      return super.propose(requester, request);
    }
    respond(this.node, requester, {
      result: "proposed",
      outcome: "not_chosen",
      instanceNumber: null,
      text: "checked early",
    });
  }
}

class TimeoutAsNotChosenWrites extends Writes {
  protected override outcomeOfLate(): ProposedResult {
    return { ...super.outcomeOfLate(), outcome: "not_chosen" };
  }
}

/** Changes how a node answers clients. */
function nodeWithWrites(writesClass: typeof Writes): NodeClass {
  return withParts(PlainNode, { Writes: writesClass });
}

export const SESSION_BUGS: readonly BugDefinition[] = causing(["linearizability"], [
  {
    // A decides the client's write in instance 5 and dies before it answers. The client asks B again, and instance 6
    // has the same write.
    name: "retry-applies-twice",
    rule: "an update is applied once, however many entries carry it",
    ruleRef: "C1",
    source: "https://github.com/etcd-io/etcd/issues/18424",
    ...withChange({ nodeClass: nodeWithSessions(NoDeduplicationSessions), tolerates: ["chain"] }),
    kinds: ["exactly-once", "linearizability"],
  },
  {
    // A write is applied in instance 5, but the response is lost. Its session is evicted, and the client retries.
    name: "session-table-forgets",
    rule: "a session that was dropped from the table is expired, never new: the watermark tells them apart",
    ruleRef: "C1",
    source: "Ongaro, Consensus: Bridging Theory and Practice, section 6.3",
    ...withChange({ nodeClass: nodeWithSessions(NoWatermarkSessions), tolerates: ["chain"] }),
    kinds: ["exactly-once", "linearizability"],
  },
  {
    name: "catchup-loses-sessions",
    rule: "a snapshot carries the sessions with the value",
    ruleRef: "C1",
    source: "Ongaro, Consensus: Bridging Theory and Practice, section 6.3",
    ...withChange({ nodeClass: DropsSnapshotSessionsNode, tolerates: ["chain"] }),
    kinds: ["exactly-once", "linearizability"],
  },
  {
    // A client's write is applied in instance 1, and its session is dropped from the table. It asks again and is told
    // "not chosen".
    name: "expired-is-not-chosen",
    rule: 'an expired session is answered "unknown": nobody can tell any more whether its update was applied',
    ruleRef: "C3",
    ...withChange({ nodeClass: nodeWithWrites(ExpiredAsNotChosenWrites) }),
  },
  {
    // A node checks the condition against a stale value and reports "not chosen". A retry at another node is applied.
    name: "condition-checked-early",
    rule: "a condition is checked when the entry is applied, never earlier",
    ruleRef: "C2",
    ...withChange({ nodeClass: nodeWithWrites(EarlyConditionWrites) }),
  },
  {
    // The default key holds x, and key a is unset. A write to a that expects no value is wrongly rejected.
    name: "condition-on-another-key",
    rule: "a condition is checked against the update's own key",
    ruleRef: "C2",
    ...withChange({ nodeClass: nodeWithState(WrongKeyConditionState), tolerates: ["chain"] }),
  },
  {
    // x is accepted at A alone, and A's client is told that it has failed. B reads and finds nothing. Then A and B
    // complete x.
    name: "failed-then-succeeds",
    rule: '"not chosen" is never said of a value that may still be chosen: a node that does not know says so',
    ruleRef: "C3",
    source: "https://github.com/scylladb/scylladb/issues/6299",
    // Nodes try for 5 s, which is longer than a usual storm.
    ...withChange({ nodeClass: nodeWithWrites(TimeoutAsNotChosenWrites) }, { nodes: 3 }),
  },
]);
