import type { Entry } from "../../node/entry.ts";
import type { ReplicatedValue } from "../../service/replicated_value.ts";
import { MasterNode, PlainNode } from "../../mod.ts";
import type { Acceptor, AcceptorState } from "../../paxos/acceptor.ts";
import { PaxosInstance } from "../../paxos/instance.ts";
import type { Learner } from "../../paxos/learner.ts";
import type { Proposer } from "../../paxos/proposer.ts";
import type { Constructor } from "../../strategies/constructor.ts";
import type { Violation } from "../world/events.ts";
import type { Subject } from "../subject.ts";
import { AIMED_STORM_MS, BRIEF_STORM_MS } from "../faults/fault_profile.ts";

/** A mixin that removes a rule from any class of nodes. */
export type Slip = <B extends Constructor<ReplicatedValue>>(Base: B) => B;

/** A planted bug: one rule of the real node is switched off. The storms must find it. */
export interface Bug {
  /** The name for `--bug`. */
  readonly name: string;
  /** The missing rule, as a sentence about the real node. */
  readonly rule: string;
  /** The name of the rule or the section in `src/docs/internals/safety.md`. */
  readonly ruleRef: string;
  /** A source about the rule, or about a program with this bug. */
  readonly source: string;
  /** The cluster with the bug. */
  readonly subject: Subject;
  /** The change of the nodes, if it does not depend on a strategy. Then `paxos check` can use it too. */
  readonly slip?: Slip;
  /** The same cluster without the bug. */
  readonly control: Subject;
  /** The violations that the bug can cause. */
  readonly kinds: readonly Violation["kind"][];
}

/** Sources for several bugs. */
export const SOURCES = {
  simple: "Lamport, Paxos Made Simple, section 2.2",
  learning: "Lamport, Paxos Made Simple, section 2.3",
  storage: "Lamport, Paxos Made Simple, section 2.5",
  chain: "Lamport, Paxos Made Simple, section 3",
  example: "https://github.com/cocagne/multi-paxos-example",
  live: "Chandra, Griesemer and Redstone, Paxos Made Live, section 5",
  leases: "Gray and Cheriton, Leases, SOSP 1989",
  safety: "src/docs/internals/safety.md",
} as const;

/** A correct cluster without a master. Three nodes and short storms are enough for most bugs, and easy to read. */
export const PLAIN: Subject = { nodes: 3, stormMs: BRIEF_STORM_MS, founded: true };

/** The same cluster with changing members and lost disks. */
export const RESTLESS: Subject = { ...PLAIN, restless: true };

/** The same cluster, where one entry may replace a member by another. */
export const REPLACING: Subject = { ...RESTLESS, joining: 1, stormMs: 1500 };

/** A correct cluster with a master. */
export const WITH_MASTER: Subject = { nodeClass: MasterNode, nodes: 3, stormMs: AIMED_STORM_MS, aimed: true };

/** The changes that make up a bug. */
export type Change = Pick<Subject, "nodeClass" | "hostClass" | "tolerates">;

/** Applies the changes to a cluster. */
export function changed(change: Change, control: Subject = PLAIN): Pick<Bug, "subject" | "control"> {
  return { subject: { ...control, ...change }, control };
}

/** Applies a mixin to the usual node. */
export function slipped(slip: Slip, tolerates: Subject["tolerates"] = []): Pick<Bug, "slip" | "subject" | "control"> {
  return { slip, ...changed({ nodeClass: slip(PlainNode), tolerates }) };
}

/** Replaces roles of the usual node. */
export function roles(classes: Roles, tolerates?: Subject["tolerates"]): Pick<Bug, "slip" | "subject" | "control"> {
  return slipped(nodeWith(classes), tolerates);
}

/** Classes that replace some of the roles. */
export interface Roles {
  /** The proposer. */
  readonly proposer?: typeof Proposer<Entry>;
  /** The acceptor. */
  readonly acceptor?: typeof Acceptor<Entry>;
  /** The learner. */
  readonly learner?: typeof Learner;
}

/** Replaces the roles of any class of nodes. */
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
