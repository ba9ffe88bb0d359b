// The initial state of a run: the nodes, the missing rule, and who delivers the messages.
import { planOf } from "../../../sim/model_checker/gallery.ts";
import { modelOf } from "../../../sim/model_checker/model.ts";
import { MAX_SESSIONS } from "../../../store/limits.ts";
import { QuorumCheck } from "../../../node/membership/quorum_check.ts";
import {
  FollowingNode,
  MasterNode,
  ReplicatedValue,
  Resolution,
  SingleRoundTrip,
  Synchronization,
} from "../../../mod.ts";
import type { AcceptorState } from "../../../paxos/instance/acceptor.ts";
import type { PaxosInstance } from "../../../paxos/instance/instance.ts";
import type { Entry, EntryDraft } from "../../../store/entry.ts";
import { findBug } from "../../../sim/bugs/index.ts";
import type { NodeClass } from "../../../sim/world/host.ts";
import type { Schedule } from "../../../sim/shrink/schedule.ts";
import type { Subject } from "../../../sim/storms/subject.ts";
import type { Shortcut } from "../../../sim/world/world_options.ts";
import type { Constructor } from "../../../paxos/strategies/constructor.ts";
import { withParts } from "../../../sim/world/with_parts.ts";

/** The parameters of a run. Shared links contain these keys, so they must keep their names. */
export interface Start {
  readonly nodes: number;
  readonly seed: number;
  /** The planted bug; `null` if all rules are on. */
  readonly rule: string | null;
  readonly master: boolean;
  /** Whether the student delivers the messages. */
  readonly byHand: boolean;
  readonly slowDisks: boolean;
  /** The model of `paxos check` that provides the nodes. Usually there is none. */
  readonly model?: string;
  /** The last of the `PARTS` that the nodes have, in the lessons that add them one by one. */
  readonly upTo?: keyof typeof PARTS;
  /**
   * The strategies that are switched on in free play. Without this and `upTo`, the nodes are those of `paxos serve`.
   */
  readonly strategies?: readonly Strategy[];
  /** The number of the first proposal, if it is not 1. */
  readonly firstNumber?: number;
}

/**
 * A node without strategies. The bare chain would never propose, so this class prepares once per instance, like the
 * starter file.
 */
class PassiveNode extends ReplicatedValue {
  override decisionWanted(): void {
    const { proposalId, leading } = this.paxos.proposer;
    // Prepare only once, unless the promises came from an earlier instance and a higher ID has overtaken them.
    if (proposalId !== null && (leading || !this.promisedEarlier)) return;
    const prepare = this.paxos.prepare();
    this.paxos.proposeValue(this.nextEntry());
    this.broadcast(prepare);
  }
}

type Base = typeof ReplicatedValue;

/** The parts of Multi-Paxos in the order of the lessons. Each adds itself to a node class. */
export const PARTS = {
  Chain: (): Base => PassiveNode,
  Resolution: (Base: Base): Base => Resolution(Base),
  Synchronization: (Base: Base): Base => Synchronization(Base),
  SingleRoundTrip: (Base: Base): Base => SingleRoundTrip(Base),
  // `MasterNode` already contains all the other parts, which it needs, so this ignores the base class.
  MasterLease: (): Base => MasterNode,
} as const;

export type Strategy = Exclude<keyof typeof PARTS, "Chain">;

export const STRATEGIES = Object.keys(PARTS).slice(1) as readonly Strategy[];

export const DEFAULT_START: Start = { nodes: 3, seed: 1, rule: null, master: false, byHand: false, slowDisks: false };

/**
 * The start for runs that show a chain. Proposal numbers begin at 7, because from 1 they would be confused with
 * instance numbers.
 */
export const CHAIN_START: Start = { ...DEFAULT_START, firstNumber: 7 };

const NAMES = ["A", "B", "C", "D", "E", "F", "G"];
/** How many clients can wait at the same time. A further value displaces the first client's. */
const CLIENTS = 100;

/** Returns the nodes for the simulator. They have already admitted each other. */
export function scheduleOf({ nodes, seed, slowDisks }: Start): Schedule {
  const shortcuts: Shortcut[] = ["clients", ...(slowDisks ? [] : ["saves"] as const)];
  return {
    hosts: NAMES.slice(0, nodes).map((name, index) => (
      { name, clock: { rate: 1, offsetMs: 0 }, seed: seed * 8 + index, joins: false }
    )),
    maxSessions: MAX_SESSIONS,
    founded: true,
    clients: CLIENTS,
    shortcuts,
    judge: "agreement",
    calmFromMs: 0,
    events: [],
  };
}

type Classes =
  & Pick<Start, "rule" | "master" | "model" | "nodes">
  & Partial<Pick<Start, "byHand" | "upTo" | "strategies" | "firstNumber">>;

/** Returns the node and host classes to simulate. Throws a `RangeError` for an unknown bug or model. */
export function subjectOf(start: Classes): Subject {
  const { rule, master, model, nodes, byHand, firstNumber } = start;
  const bug = rule === null ? undefined : findBug(rule);
  if (rule !== null && bug === undefined) throw new RangeError(`there is no rule ${JSON.stringify(rule)}`);
  const plan = model === undefined ? undefined : planOf(model);
  if (model !== undefined && plan === undefined) throw new RangeError(`there is no model ${JSON.stringify(model)}`);
  if (plan !== undefined) return modelOf(plan, nodes, bug).subject;
  const strategies = strategiesOf(start);
  const usual = strategies !== null ? compose(strategies) : master ? MasterNode : FollowingNode;
  const { nodeClass = usual, ...subject } = bug?.subject ?? {};
  const Node = byHand || strategies !== null ? withoutQuorumCheck(nodeClass) : nodeClass;
  return { ...subject, nodeClass: firstNumber === undefined ? Node : countingFrom(firstNumber, Node as Base) };
}

/**
 * Turns off two optimizations of a server, so that the nodes do what the lessons teach and the page can draw.
 *
 * - An instance chooses one value. A server proposes all waiting values together, of which a card would show the last.
 * - A master renews its lease in an instance. An idle server extends it by a poll, unless the entry has another field.
 */
export function asTaught(subject: Subject): Subject {
  class AsTaught extends (subject.nodeClass as Base) {
    override nextEntry(): EntryDraft | null {
      const entry = super.nextEntry();
      if (entry?.updates === undefined && entry?.lease === undefined) return entry;
      return { ...entry, updates: entry.updates?.slice(0, 1) ?? [] };
    }
  }
  return { ...subject, nodeClass: AsTaught };
}

function countingFrom(firstNumber: number, Base: Base): NodeClass {
  return class extends Base {
    override createInstance(acceptor?: AcceptorState<Entry>): PaxosInstance<Entry> {
      const instance = super.createInstance(acceptor);
      instance.proposer.highestNumber = Math.max(instance.proposer.highestNumber, firstNumber - 1);
      return instance;
    }
  };
}

/** Returns the strategies that were picked one by one; `null` if the nodes come ready-made. */
export function strategiesOf({ upTo, strategies }: Pick<Start, "upTo" | "strategies">): readonly Strategy[] | null {
  return upTo === undefined ? strategies ?? null : STRATEGIES.slice(0, Object.keys(PARTS).indexOf(upTo));
}

function compose(strategies: readonly Strategy[]): NodeClass {
  const first = strategies.includes("Resolution") ? ReplicatedValue : PARTS.Chain();
  return strategies.reduce((Base, name) => PARTS[name](Base), first);
}

/**
 * Disables the quorum check. It would mistake manual delivery for a partition, and it sends messages that no lesson
 * explains.
 */
function withoutQuorumCheck(Base: NodeClass): NodeClass {
  return withParts(Base as Constructor<ReplicatedValue>, { QuorumCheck: DisabledQuorumCheck }) as NodeClass;
}

class DisabledQuorumCheck extends QuorumCheck {
  override asked(): void {}
}
