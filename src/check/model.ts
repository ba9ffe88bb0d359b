import type { PeerMessage } from "../node/messages.ts";
import { MAX_SESSIONS } from "../node/state/limits.ts";
import type { Bug } from "../sim/bugs/bug.ts";
import type { Cluster } from "../sim/world/cluster.ts";
import type { NodeClass } from "../sim/world/host.ts";
import type { Subject } from "../sim/subject.ts";
import type { Facts, Verdict } from "./facts.ts";

/** The bounds of a model. The search tries everything within them, and says nothing about the rest. */
export interface Bounds {
  /** The proposers, each with its highest number. */
  readonly numbers: Readonly<Record<string, number>>;
  /** The receivers of each message type. Other nodes never receive it. Types without an entry reach all nodes. */
  readonly reach: Readonly<Partial<Record<PeerMessage["type"], readonly string[]>>>;
  /** The number of instances to decide. */
  readonly instances: number;
  /** The total number of crashes. After each one the machine restarts. */
  readonly crashes: number;
  /** How often a node loses its disk. */
  readonly losses: Readonly<Record<string, number>>;
  /** The number of clock ticks per lease; 0 without leases. */
  readonly ticks: number;
}

/** Something that must be possible. Otherwise the model would prove nothing. */
export interface Sometimes {
  /** A description. */
  readonly name: string;
  /** Returns whether it has happened. */
  readonly holds: (nodes: readonly Facts[], verdict: Verdict) => boolean;
}

/** A model without its nodes. */
export interface Plan {
  readonly name: string;
  /** A short description. */
  readonly summary: string;
  readonly bounds: Bounds;
  /** Whether the model includes the founding of the cluster in instance 0. */
  readonly founding?: boolean;
  /** Nodes that ask to join. */
  readonly newcomers?: readonly string[];
  /** A member that the operator wants to remove. */
  readonly removes?: string;
  /** Returns the class of the nodes, with a planted bug if there is one. */
  readonly compose: (plan: Plan, bug: Bug | null) => NodeClass;
  /** What must be possible with three nodes. With other numbers only the first one counts. */
  readonly sometimes: readonly Sometimes[];
}

/** A cluster to explore. */
export interface Model extends Plan {
  readonly nodes: readonly string[];
  /** Its machines. */
  readonly cluster: Cluster;
  /** The name of the rule that is switched off. */
  readonly bug: Bug | null;
  /** The classes on the machines, for the search and for the simulator. */
  readonly subject: Subject & { readonly nodeClass: NodeClass };
}

/** Creates the model for this number of nodes, with a rule switched off. */
export function modelOf(plan: Plan, nodeCount = 3, bug: Bug | null = null): Model {
  const { nodeClass: _, ...machine } = bug?.subject ?? {};
  const nodeClass = plan.compose(plan, bug);
  // The simulator's checker would miss the clients, because the search proposes the values.
  const tolerates = [...(machine.tolerates ?? []), "validity" as const];
  const { newcomers = [], founding = false } = plan;
  const nodes = [...["A", "B", "C", "D", "E"].slice(0, nodeCount), ...newcomers];
  const hosts = nodes.map((name, seed) => {
    return { name, clock: { rate: 1, offsetMs: 0 }, seed, joins: newcomers.includes(name) };
  });
  return {
    ...plan,
    // The other possibilities depend on the size of a quorum.
    sometimes: nodeCount === 3 ? plan.sometimes : plan.sometimes.slice(0, 1),
    nodes,
    cluster: { hosts, maxSessions: MAX_SESSIONS, founded: !founding, version: 1 },
    bug,
    subject: { ...machine, nodeClass, nodes: nodeCount, tolerates },
  };
}
