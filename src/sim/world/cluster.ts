// The hosts of a simulated cluster.
import { SLOW_MS } from "../../machine/run/time_limit.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { NodeOptions } from "../../node/ports.ts";
import { MachineState } from "../../machine/run/machine_state.ts";
import { Members } from "../../store/members.ts";
import { BootstrapChecker } from "../checkers/bootstrap.ts";
import { type CheckedCluster, ClustersChecker } from "../checkers/clusters.ts";
import { stepCheckers } from "../checkers/all.ts";
import { ActionChecker } from "../checkers/actions.ts";
import { actionsOfAllBuilds } from "../storms/action_samples.ts";
import { BatchedReadChecker } from "../checkers/batches.ts";
import { OrderChecker } from "../checkers/order.ts";
import { sendsBatches } from "../storms/batch_workload.ts";
import { IndexChecker } from "../checkers/indexes.ts";
import { InvariantChecker } from "../checkers/invariant.ts";
import { RollbackChecker } from "../checkers/promises.ts";
import { TrueChain } from "../checkers/true_chain.ts";
import type { Logging } from "./logging.ts";
import { bootstrappedStates, type Creation, siblingStates } from "./bootstrap.ts";
import { type Clock, DEFAULT_NODE } from "./host.ts";
import { hasBulkWork, machineView } from "../storms/machine_view.ts";
import type { Subject } from "../storms/subject.ts";
import { LEASE_STORM_SETTINGS, STORM_MS, STORM_SETTINGS } from "../faults/fault_profile.ts";
import { withChangingWindow } from "../faults/operator.ts";
import { nodeWithSmallLimits, withSmallLimits } from "./small_limits.ts";
import type { WorldOptions } from "./world_options.ts";

/** A host of a cluster, as plain data. */
export interface Machine {
  /** The name of the host's node. */
  readonly name: string;
  /** The host's clock drift and offset. */
  readonly clock: Clock;
  /** The seed of the host's random generator. */
  readonly seed: number;
  /** Whether the node joins an existing cluster instead of bootstrapping. */
  readonly joins: boolean;
  /** The initial members according to this host's configuration, if it is misconfigured. */
  readonly file?: readonly string[];
}

/** A cluster, as plain data. */
export interface Cluster {
  /** The hosts. */
  readonly hosts: readonly Machine[];
  /** How many sessions the nodes keep. Without it, the table grows and shrinks as on a server. */
  readonly maxSessions?: number;
  /**
   * Whether that table is soon full.
   *
   * @internal
   */
  readonly crowded?: boolean;
  /**
   * Whether the hosts keep journals, as servers do.
   *
   * @internal
   */
  readonly logging?: Logging;
  /**
   * Whether the leader stays without load, as on servers that are apart.
   *
   * @internal
   */
  readonly keepsLeader?: boolean;
  /** Whether the nodes check for rollback after each start, as servers do. */
  readonly recalls?: boolean;
  /** Whether the run begins after bootstrap. */
  readonly founded: boolean;
  /** How empty nodes create a cluster. The default is `waitForAll`. */
  readonly creation?: Creation;
}

/** Returns the options for a world with this cluster. */
export function worldOf(
  { hosts, maxSessions, founded, creation, recalls, logging, crowded = false, keepsLeader }: Cluster,
  subject: Subject,
): Pick<WorldOptions, "hosts" | "hostClass" | "checkers" | "chain" | "clusters" | "tolerates" | "describeError"> {
  const { createMachine, hostClass, tolerates, describeError, nodeClass: givenClass = DEFAULT_NODE } = subject;
  const isSmall = subject.faults?.includes("store");
  const nodeClass = isSmall ? nodeWithSmallLimits(givenClass, crowded) : givenClass;
  const names = hosts.filter(({ joins }) => !joins).map(({ name }) => name);
  const founders = listOf(names);
  const windowsDiffer = subject.faults?.includes("operator") && founded;
  const earlierMachines = subject.earlierBuilds?.map((build) => build.createMachine);
  const waitForAll = creation !== "request";
  const before = (names: readonly string[]) => {
    const state = new MachineState(new Members(listOf(names)), createMachine?.(), maxSessions);
    return isSmall ? withSmallLimits(state, crowded) : state;
  };
  const initial: ReadonlyMap<string, NodeState> = founded
    ? bootstrappedStates(names, earlierMachines?.[0] ?? createMachine)
    : siblingStates(creation === "siblings" ? names : [], before(names).save());
  const checked = (names: readonly string[], start?: NodeState): CheckedCluster => {
    const state = before(names);
    if (start !== undefined) state.restore(start.snapshot);
    const chain = new TrueChain(state, start?.instanceNumber);
    const checkers = [
      ...stepCheckers(chain, createMachine !== undefined),
      ...(actionsOfAllBuilds(subject).length > 0 ? [new ActionChecker(chain)] : []),
      ...(sendsBatches(subject) ? [new BatchedReadChecker(chain, before(names)), new OrderChecker()] : []),
      ...(subject.createChecker ? [subject.createChecker(chain)] : []),
    ];
    return { chain, checkers };
  };
  const first = checked(names, initial.get(names[0]!));
  const clusters = new ClustersChecker(first, checked, tolerates);
  // The short lease of other storms does not outlast three round trips on a busy link.
  const settings = subject.aimed || subject.faults?.includes("links") ? LEASE_STORM_SETTINGS : STORM_SETTINGS;
  return {
    hosts: hosts.map(({ name, clock, seed, joins, file }) => ({
      name,
      address: name,
      founders: file ? listOf(file) : founders,
      join: joins,
      ...(!waitForAll && { waitForAll, startsAtClock: true }),
      settings: keepsLeader ? { ...settings, keepsLeader } : settings,
      nodeClass: windowsDiffer ? withChangingWindow(nodeClass) : nodeClass,
      clock,
      seed,
      ...(maxSessions !== undefined && { maxSessions }),
      ...(subject.faults?.includes("links") && { hasFlowControl: true }),
      // The reports of recent refusals must have expired when the liveness phase begins.
      ...(subject.faults?.includes("disks") && { sharedUntilMs: (subject.stormMs ?? STORM_MS) / 2 }),
      ...(logging && { sizes: logging.sizes, logsChanges: logging.except !== name }),
      recalls: recalls ?? subject.faults?.includes("copies") ?? false,
      ...(createMachine && { createMachine, runWithin: simulatedDurations(subject) }),
      ...(earlierMachines && { earlierMachines }),
      ...(initial.has(name) && { initial: initial.get(name)! }),
    })),
    checkers: [
      clusters,
      new BootstrapChecker(initial, waitForAll),
      ...(subject.faults?.includes("copies") ? [new RollbackChecker()] : []),
      ...(hasBulkWork(subject) ? [new IndexChecker(subject)] : []),
      ...(subject.check ? [new InvariantChecker(subject.check, machineView(subject))] : []),
    ],
    clusters,
    chain: first.chain,
    ...(hostClass && { hostClass }),
    ...(tolerates && { tolerates }),
    ...(describeError && { describeError }),
  };
}

/**
 * Real durations would make a storm irreproducible. Instead, every third call counts as slow, so that nodes share its
 * output.
 */
function simulatedDurations({ endsInTime }: Subject): NonNullable<NodeOptions["runWithin"]> {
  let calls = 0;
  return (limitMs, run) => {
    const call = (): void => run(() => 0);
    if (endsInTime === undefined) call();
    else if (!endsInTime(limitMs, call)) return Infinity;
    return ++calls % 3 === 0 ? SLOW_MS : 0;
  };
}

/** Maps node names to addresses. In the simulator a node's address is its name. */
export function listOf(names: readonly string[]): ReadonlyMap<string, string> {
  return new Map(names.map((name) => [name, name]));
}
