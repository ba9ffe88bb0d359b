import type { Entry } from "../../store/entry.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { MasterNode, PlainNode } from "../../mod.ts";
import type { Acceptor, AcceptorState } from "../../paxos/instance/acceptor.ts";
import { PaxosInstance } from "../../paxos/instance/instance.ts";
import type { Learner } from "../../paxos/instance/learner.ts";
import type { Proposer } from "../../paxos/instance/proposer.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import type { Violation } from "../world/events.ts";
import type { Subject } from "../storms/subject.ts";
import { BRIEF_STORM_MS, LEASE_STORM_MS } from "../faults/fault_profile.ts";
import { type PartClasses, withParts } from "../world/with_parts.ts";
import type { MachineState } from "../../machine/run/machine_state.ts";
import { Members } from "../../store/members.ts";
import type { NodeClass } from "../world/host.ts";

/** A mixin that plants a bug in any node class. */
export type Slip = <B extends Constructor<ReplicatedValue>>(Base: B) => B;

/** A planted bug: the real node with one rule disabled. Storms must detect it. */
export interface Bug {
  /** The name for `--bug`. */
  readonly name: string;
  /** The missing rule, as a sentence about the real node. */
  readonly rule: string;
  /** The label of the rule, such as `S3`, in `src/docs/internals/safety.md`. */
  readonly ruleRef: string;
  /** A reference for the rule, or for a real system that had this bug. */
  readonly source: string;
  /** The cluster with the bug. */
  readonly subject: Subject;
  /** The bug as a mixin, if it is independent of the strategies. `paxos check` requires this. */
  readonly slip?: Slip;
  /** The same cluster without the bug. */
  readonly control: Subject;
  /** The violations that the bug can cause. */
  readonly kinds: readonly Violation["kind"][];
}

/** A bug as it is declared. If `source` is omitted, the rule is from this project's safety argument. */
export type BugDefinition = Omit<Bug, "source"> & { readonly source?: string };

/** Sets `kinds`, the violations that a bug can cause, on each of these bugs that does not name its own. */
export function causing(
  kinds: Bug["kinds"],
  bugs: readonly (Omit<BugDefinition, "kinds"> & Partial<Bug>)[],
): BugDefinition[] {
  return bugs.map((bug) => ({ kinds, ...bug }));
}

export const SOURCES = {
  simple: "Lamport, Paxos Made Simple, section 2.2",
  learning: "Lamport, Paxos Made Simple, section 2.3",
  storage: "Lamport, Paxos Made Simple, section 2.5",
  chain: "Lamport, Paxos Made Simple, section 3",
  example: "https://github.com/cocagne/multi-paxos-example",
  live: "Chandra, Griesemer and Redstone, Paxos Made Live, section 5",
  leases: "Gray and Cheriton, Leases, SOSP 1989",
  safety: "this project's safety argument",
} as const;

/** A correct cluster without a master. Three nodes and short storms are enough for most bugs, and easy to read. */
export const PLAIN: Subject = { nodes: 3, stormMs: BRIEF_STORM_MS, founded: true };

/** `PLAIN` with nodes that always run both phases, which keeps counterexamples short. */
export const TEXTBOOK: Subject = { ...PLAIN, nodeClass: PlainNode };

/** `PLAIN` with frequent membership changes and disk losses. */
export const WITH_CHURN: Subject = { ...PLAIN, restless: true };

/** Adds a joining node, so that one entry can replace one member with another. */
export const REPLACING: Subject = { ...WITH_CHURN, joining: 1, stormMs: 1500 };

/** `PLAIN` with transactions and key leases. */
export const WITH_STORE: Subject = { ...PLAIN, faults: ["store"] };

/** `PLAIN` with state files that are rolled back. */
export const WITH_COPIES: Subject = { ...PLAIN, faults: ["copies"] };

/** `PLAIN` with an operator's actions and mistakes. */
export const WITH_OPERATOR: Subject = { ...PLAIN, faults: ["operator"] };

/** A correct cluster with a master. */
export const WITH_MASTER: Subject = { nodeClass: MasterNode, nodes: 3, stormMs: LEASE_STORM_MS, aimed: true };

export type Change = Pick<Subject, "nodeClass" | "hostClass" | "tolerates">;

/** Pairs a correct cluster with its buggy variant. */
export function withChange(change: Change, control: Subject = PLAIN): Pick<Bug, "subject" | "control"> {
  return { subject: { bare: true, ...control, ...change }, control: { bare: true, ...control } };
}

/** Plants a bug by replacing parts of the control's node class, or of `PlainNode` if it names none. */
export function withBuggyParts(
  classes: PartClasses,
  control: Subject,
  tolerates?: Subject["tolerates"],
): Pick<Bug, "subject" | "control"> {
  const nodeClass = withParts(control.nodeClass ?? PlainNode, classes);
  return withChange({ nodeClass, ...(tolerates && { tolerates }) }, control);
}

/** Returns a node class with another class of replicated state. */
export function nodeWithState(State: typeof MachineState, Base: typeof ReplicatedValue = PlainNode): NodeClass {
  return class extends Base {
    override readonly state: MachineState = new State(
      new Members(this.options.founders),
      this.options.createMachine?.(),
      this.options.maxSessions,
    );
  };
}

/** Plants a bug by applying a mixin to `PlainNode`. */
export function withMixin(slip: Slip, tolerates: Subject["tolerates"] = []): Pick<Bug, "slip" | "subject" | "control"> {
  return { slip, ...withChange({ nodeClass: slip(PlainNode), tolerates }) };
}

/** Plants a bug by replacing the proposer, acceptor or learner of `PlainNode`. */
export function withRoles(classes: Roles, tolerates?: Subject["tolerates"]): Pick<Bug, "slip" | "subject" | "control"> {
  return withMixin(nodeWith(classes), tolerates);
}

/** Replacement classes for the Paxos roles. */
export interface Roles {
  /** The proposer. */
  readonly proposer?: typeof Proposer<Entry>;
  /** The acceptor. */
  readonly acceptor?: typeof Acceptor<Entry>;
  /** The learner. */
  readonly learner?: typeof Learner;
}

/** Returns a mixin that replaces the Paxos roles of a node class. */
export function nodeWith({ proposer, acceptor, learner }: Roles): Slip {
  return (Base) =>
    class extends Base {
      override createInstance(state?: AcceptorState<Entry>): PaxosInstance<Entry> {
        const usual = super.createInstance();
        const { name, quorumSize } = usual;
        const instance = new PaxosInstance<Entry>(
          name,
          quorumSize,
          proposer ? new proposer(name, quorumSize) : usual.proposer,
          acceptor ? new acceptor() : usual.acceptor,
          learner ? new learner(quorumSize) : usual.learner,
        );
        if (state !== undefined) instance.restoreAcceptor(state);
        return instance;
      }
    };
}
