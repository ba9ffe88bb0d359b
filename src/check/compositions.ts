// The classes that the models run. They are those of the server, but the search replaces clocks and random numbers.
import type { Entry } from "../node/entry.ts";
import type { NodeOptions } from "../node/ports.ts";
import { ReplicatedValue } from "../service/replicated_value.ts";
import { MasterNode, PlainNode } from "../mod.ts";
import type { Constructor } from "../strategies/constructor.ts";
import { Resolution, type Resolving } from "../strategies/resolution.ts";
import { SingleRoundTrip } from "../strategies/single_round_trip.ts";
import type { Plan } from "./model.ts";
import { WINDOW_MS } from "./names.ts";
import { Searched } from "./searched.ts";

/** One decision. A node that learns it stays in the instance, so that the search sees everything that the roles can still do. */
class OneDecision extends Resolution(ReplicatedValue) {
  // No call of super here, because it would begin the next instance.
  override learn(entry: Entry): void {
    const { instanceNumber } = this;
    this.out.put({ kind: "chosen", beforeSave: true, instanceNumber, entry, results: [] });
  }
}

/** Only the search ends these leases. */
class PatientMaster extends MasterNode {
  constructor(options: NodeOptions) {
    super({ ...options, settings: { ...options.settings, leaseWindowMs: WINDOW_MS } });
  }
}

type NodeBase = Constructor<ReplicatedValue & Resolving>;

/** A bug that is not a mixin has its own class, which the model uses for its nodes. */
const compose = (Base: NodeBase): Plan["compose"] => (plan, bug) =>
  Searched(bug?.slip?.(Base) ?? bug?.subject.nodeClass as NodeBase | undefined ?? Base, plan);

/** The roles of one instance. */
export const oneDecision: Plan["compose"] = compose(OneDecision);

/** The chain, with nodes that catch up from each other. */
export const chain: Plan["compose"] = compose(PlainNode);

/** The chain, with proposers that prepare once for many instances. */
export const roundTrip: Plan["compose"] = compose(SingleRoundTrip(PlainNode));

/** The chain with leases. */
export const leasing: Plan["compose"] = compose(PatientMaster);
