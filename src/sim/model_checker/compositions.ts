// The node classes that the models run: the server's own, with the search in control of time and randomness.
import type { PaxosMessage } from "../../paxos/instance/messages.ts";
import type { ChainMessage } from "../../protocol/messages.ts";
import type { Entry } from "../../store/entry.ts";
import type { NodeOptions } from "../../node/ports.ts";
import { ReplicatedValue } from "../../node/replicated_value.ts";
import { FollowingNode, MasterNode, PlainNode } from "../../mod.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import { Resolution, type Resolving } from "../../paxos/strategies/resolution.ts";
import type { Plan } from "./model.ts";
import { WINDOW_MS } from "./names.ts";
import { SearchDriven } from "./search_driven.ts";
import { ANNOUNCE } from "../../node/strategies/distinguished_learner.ts";

/** Single-decree Paxos. The node stays in the instance after learning, so the search covers late messages too. */
class OneDecision extends Resolution(ReplicatedValue) {
  // No call of super here, because it would begin the next instance.
  override learn(entry: Entry): void {
    const { instanceNumber } = this;
    this.out.put({ kind: "chosen", beforeSave: true, instanceNumber, entry, results: [] });
  }
}

/** A master whose lease is so long that only the search's clock ticks can expire it. */
class LongLeaseMaster extends MasterNode {
  constructor(options: NodeOptions) {
    super({ ...options, settings: { ...options.settings, leaseWindowMs: WINDOW_MS } });
  }
}

/** The default node in an idle cluster, where it never sets the timer that announces a decision. */
class IdleNode extends FollowingNode {
  override timerFired(name: string): void {
    if (name !== ANNOUNCE) super.timerFired(name);
  }
}

/** The default node under load. Forwarding only decides who proposes what, and the search tries every choice anyway. */
class LoadedNode extends FollowingNode {
  override isUnderLoad(): boolean {
    return true;
  }

  override forwardsTo(): null {
    return null;
  }

  /** Names B as a learner in each accept, as if B had forwarded an update. */
  override addressed(message: PaxosMessage<Entry>): ChainMessage {
    return { ...super.addressed(message), ...(message.type === "accept" && this.name !== "B" && { learners: ["B"] }) };
  }

  /** Only the proposer of a decision announces it. The other nodes would say the same, and multiply the states. */
  override timerFired(name: string): void {
    if (name !== ANNOUNCE || this.decidedId?.node === this.name) super.timerFired(name);
  }
}

type NodeBase = Constructor<ReplicatedValue & Resolving>;

/** Applies a planted bug, which is either a mixin over `Base` or a complete replacement class. */
const compose = (Base: NodeBase): Plan["compose"] => (plan, bug) =>
  SearchDriven(bug?.slip?.(Base) ?? bug?.subject.nodeClass as NodeBase | undefined ?? Base, plan);

export const oneDecision: Plan["compose"] = compose(OneDecision);

/** The chain of textbook nodes, which catch up from each other. They have a seventh of the default node's states. */
export const textbook: Plan["compose"] = compose(PlainNode);

export const chain: Plan["compose"] = compose(IdleNode);

/** The chain of default nodes under load, which may skip phase 1 after their first instance. */
export const roundTrip: Plan["compose"] = compose(LoadedNode);

export const leasing: Plan["compose"] = compose(LongLeaseMaster);
