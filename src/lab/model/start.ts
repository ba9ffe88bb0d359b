// The initial state of a run: the machines, the missing rule, and who delivers the messages.
import { planOf } from "../../check/gallery.ts";
import { modelOf } from "../../check/model.ts";
import { MAX_SESSIONS } from "../../node/state/limits.ts";
import { QuorumCheck } from "../../node/peers/quorum_check.ts";
import { MasterNode, PlainNode } from "../../mod.ts";
import type { Chain } from "../../node/chain.ts";
import { findBug } from "../../sim/bugs/index.ts";
import type { NodeClass } from "../../sim/world/host.ts";
import type { Schedule } from "../../sim/shrink/schedule.ts";
import type { Subject } from "../../sim/subject.ts";
import type { Shortcut } from "../../sim/world/world_options.ts";
import type { Constructor } from "../../strategies/constructor.ts";

/** The initial state of a run in short form. */
export interface Start {
  /** How many machines there are. */
  readonly nodes: number;
  /** The random seed. */
  readonly seed: number;
  /** The planted bug; `null` if all rules are on. */
  readonly rule: string | null;
  /** Whether the machines have a master. */
  readonly master: boolean;
  /** Whether the learner delivers the messages. */
  readonly byHand: boolean;
  /** Whether saves take time. */
  readonly slowDisks: boolean;
  /** The model of `paxos check` that provides the machines. Usually there is none. */
  readonly model?: string;
}

/** Three machines that follow all rules. */
export const USUAL_START: Start = { nodes: 3, seed: 1, rule: null, master: false, byHand: false, slowDisks: false };

const NAMES = ["A", "B", "C", "D", "E", "F", "G"];
/** How many clients can wait at the same time. */
const CLIENTS = 8;

/** Returns the machines for the simulator. They have already admitted each other. */
export function scheduleOf({ nodes, seed, slowDisks }: Start): Schedule {
  const shortcuts: Shortcut[] = ["clients", ...(slowDisks ? [] : ["saves"] as const)];
  return {
    hosts: NAMES.slice(0, nodes).map((name, index) => (
      { name, clock: { rate: 1, offsetMs: 0 }, seed: seed * 8 + index, joins: false }
    )),
    maxSessions: MAX_SESSIONS,
    founded: true,
    // Machines that know only one version need not say so to each other.
    version: 1,
    clients: CLIENTS,
    shortcuts,
    judge: "agreement",
    calmFromMs: 0,
    events: [],
  };
}

/** What determines the classes of the cluster. */
type Classes = Pick<Start, "rule" | "master" | "model" | "nodes"> & Partial<Pick<Start, "byHand">>;

/** Returns the classes of the cluster. Throws a `RangeError` if there is no such rule. */
export function subjectOf({ rule, master, model, nodes, byHand }: Classes): Subject {
  const bug = rule === null ? undefined : findBug(rule);
  if (rule !== null && bug === undefined) throw new RangeError(`there is no rule ${JSON.stringify(rule)}`);
  const plan = model === undefined ? undefined : planOf(model);
  if (model !== undefined && plan === undefined) throw new RangeError(`there is no model ${JSON.stringify(model)}`);
  if (plan !== undefined) return modelOf(plan, nodes, bug).subject;
  const { nodeClass = master ? MasterNode : PlainNode, ...subject } = bug?.subject ?? {};
  return { ...subject, nodeClass: byHand ? patient(nodeClass) : nodeClass };
}

/** Where the learner delivers the messages, a machine that does not answer has not lost its connections. */
function patient(Base: NodeClass): NodeClass {
  return class extends (Base as Constructor<Chain>) {
    override readonly reach: QuorumCheck = new PatientReach(this);
  } as NodeClass;
}

class PatientReach extends QuorumCheck {
  override asked(): void {}
}
