// Composes a node from its parts, each either a learner's answer or the shipped one.
import type { BaseChain } from "../../paxos/chain/chain.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import { Resolution } from "../../paxos/strategies/resolution.ts";
import { SingleRoundTrip } from "../../paxos/strategies/single_round_trip.ts";
import { Synchronization } from "../../paxos/strategies/synchronization.ts";
import { ExerciseChain, type ExerciseOptions } from "./exercise_chain.ts";
import { ShippedLease } from "./shipped_lease.ts";

export type Strategy = (Base: Constructor<BaseChain>) => Constructor<BaseChain>;

export type PartName = "acceptor" | "resolution" | "synchronization" | "skipping" | "lease" | "counting";

export type Answers = Readonly<Partial<Record<PartName, Strategy>>>;

export type NodeClass = new (options: ExerciseOptions) => ExerciseChain;

/**
 * The shipped parts, innermost first. `acceptor` and `counting` are last, because they change the instances that the
 * others create.
 */
const SHIPPED: Readonly<Record<PartName, Strategy>> = {
  synchronization: Synchronization,
  resolution: Resolution,
  skipping: SingleRoundTrip,
  lease: ShippedLease,
  acceptor: (Base) => Base,
  counting: (Base) => Base,
};

/** The parts without which the chain does not work. */
export const BASIC: readonly PartName[] = ["acceptor", "counting", "resolution", "synchronization"];
export const WITH_SKIPPING: readonly PartName[] = [...BASIC, "skipping"];
export const WITH_LEASE: readonly PartName[] = [...WITH_SKIPPING, "lease"];

/** Returns a node that has the named parts. Those without an answer are the shipped ones. */
export function compose(parts: readonly PartName[], answers: Answers): NodeClass {
  const names = (Object.keys(SHIPPED) as PartName[]).filter((name) => parts.includes(name));
  const add = (Base: Constructor<BaseChain>, name: PartName) => (answers[name] ?? SHIPPED[name])(Base);
  return names.reduce(add, ExerciseChain) as NodeClass;
}
