import type { PeerMessage } from "../../protocol/messages.ts";
import { encodeState } from "../../node/node_state.ts";
import { MAX_SESSIONS } from "../../store/limits.ts";
import type { Bug } from "../bugs/bug.ts";
import type { Cluster } from "../world/cluster.ts";
import { Host, type NodeClass } from "../world/host.ts";
import type { Subject } from "../storms/subject.ts";
import type { Facts, Verdict } from "./facts.ts";
import { emptyState } from "./host_state.ts";
import { storageIdOf } from "./names.ts";

/** The bounds of a model. The search tries everything within them, and says nothing about the rest. */
export interface Bounds {
  /** The proposers, each with the highest proposal number it may use. */
  readonly numbers: Readonly<Record<string, number>>;
  /** The receivers of each message type. Other nodes never receive it. Types without an entry reach all nodes. */
  readonly reach: Readonly<Partial<Record<PeerMessage["type"], readonly string[]>>>;
  readonly instances: number;
  /** Maximum number of crashes in the whole cluster. Each is followed by a restart. */
  readonly crashes: number;
  /** Maximum number of disk losses per node. */
  readonly losses: Readonly<Record<string, number>>;
  /** The number of clock ticks per lease; 0 without leases. */
  readonly ticks: number;
}

/** A reachability condition. Some state must satisfy it, or the model passes vacuously. */
export interface ReachabilityCondition {
  readonly name: string;
  readonly holds: (nodes: readonly Facts[], verdict: Verdict) => boolean;
}

/** A model definition, independent of cluster size and planted bug. */
export interface Plan {
  readonly name: string;
  readonly summary: string;
  readonly bounds: Bounds;
  /** Whether the nodes start empty. Instance 0 then counts as one of the `instances`. */
  readonly bootstraps?: boolean;
  readonly joiners?: readonly string[];
  /** A member that the operator wants to remove. */
  readonly removes?: string;
  /** Returns the class of the nodes, with a planted bug if there is one. */
  readonly compose: (plan: Plan, bug: Bug | null) => NodeClass;
  /** Reachability conditions for three nodes. Other cluster sizes use only the first. */
  readonly sometimes: readonly ReachabilityCondition[];
}

/** A cluster to explore. */
export interface Model extends Plan {
  readonly nodes: readonly string[];
  readonly cluster: Cluster;
  readonly bug: Bug | null;
  /** The classes under test, shared by the search and the simulator's replay. */
  readonly subject: Subject & { readonly nodeClass: NodeClass };
}

/** Instantiates a plan for a cluster size, optionally with a planted bug. */
export function modelOf(plan: Plan, nodeCount = 3, bug: Bug | null = null): Model {
  const { nodeClass: _, hostClass = Host, ...overrides } = bug?.subject ?? {};
  const nodeClass = plan.compose(plan, bug);
  // Models have no clients, so the simulator's validity checker would reject every value.
  const tolerates = [...(overrides.tolerates ?? []), "validity" as const];
  const { joiners = [], bootstraps = false } = plan;
  const nodes = [...["A", "B", "C", "D", "E"].slice(0, nodeCount), ...joiners];
  const hosts = nodes.map((name, seed) => {
    return { name, clock: { rate: 1, offsetMs: 0 }, seed, joins: joiners.includes(name) };
  });
  return {
    ...plan,
    // The other conditions depend on the quorum size.
    sometimes: nodeCount === 3 ? plan.sometimes : plan.sometimes.slice(0, 1),
    nodes,
    cluster: { hosts, maxSessions: MAX_SESSIONS, founded: !bootstraps },
    bug,
    subject: { ...overrides, nodeClass, hostClass: withNumberedDisks(hostClass), nodes: nodeCount, tolerates },
  };
}

/** Numbers the storage IDs, so that the simulator replays a path with the cluster IDs and messages of the search. */
function withNumberedDisks(Base: typeof Host): typeof Host {
  return class extends Base {
    #losses = 0;

    override start(): void {
      this.disk.durable ??= encodeState(emptyState(this.founders, storageIdOf(this.name, this.#losses)), this.owner);
      super.start();
    }

    override wipe(): void {
      super.wipe();
      this.#losses++;
    }
  };
}
