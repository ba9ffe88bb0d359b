// The job description and messages shared by `paxos sim` and its workers.
import { ReplicatedValue } from "../../node/replicated_value.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { loadComposition } from "../../server/user_code/node_file.ts";
import { withStubbedTimers } from "../../server/user_code/stubbed_globals.ts";
import { describeUserError } from "../../server/user_code/user_file.ts";
import { findBug } from "../../sim/bugs/index.ts";
import type { ExtraFault } from "../../sim/faults/extra_faults.ts";
import { actionSamples } from "../../sim/storms/action_samples.ts";
import type { Search } from "../../sim/storms/search.ts";
import type { StormResult, Subject } from "../../sim/storms/subject.ts";
import { MASTER_STORM_MS } from "../../sim/faults/fault_profile.ts";

import { boundSampleOf, definitionOf } from "./machine_definition.ts";
import { loadDeployed } from "./migrations.ts";
import { awaitPromisesOf, endsInTime, withPromiseLimit } from "./time_limit.ts";

/** The options of the storms, as plain data for a worker. */
export interface SimJob {
  readonly bug: string | null;
  /** The file that exports the user's node class or state machine. */
  readonly nodeFile: string | null;
  /** The file with the deployed build of that state machine. */
  readonly fromFile?: string | undefined;
  readonly master: boolean;
  /** The number of nodes; `null` means that each seed decides. */
  readonly nodes: number | null;
  readonly faults: readonly ExtraFault[];
}

/** A message to a worker. */
export type SimRequest =
  /** The first message. The answer is whether the worker has loaded the job. */
  | { readonly kind: "job"; readonly job: SimJob }
  /** Asks for the storms of some seeds. The answer is a list of `SeedOutcome`, or `null` after an error. */
  | { readonly kind: "seeds"; readonly seeds: Seeds };

/** Consecutive seeds. */
export interface Seeds {
  readonly first: number;
  readonly count: number;
}

export interface SeedOutcome {
  readonly seed: number;
  /** The storm's result. The storm may share a prefix with that of another seed. */
  readonly result: StormResult;
}

/** Returns the cluster to simulate. Rejects with a `ConfigurationError` if the user's file cannot be simulated. */
export async function loadSubject({ bug, nodeFile, fromFile, master, nodes, faults }: SimJob): Promise<Subject> {
  const composition = await loadComposition(nodeFile ?? undefined, master);
  if (nodeFile !== null) await awaitPromisesOf(nodeFile);
  // The checkers inspect the node's internals.
  if (!(composition.nodeClass.prototype instanceof ReplicatedValue)) {
    throw new ConfigurationError(
      `The node class of ${nodeFile} does not extend ReplicatedValue, so the simulator cannot inspect it: ` +
        "compose it from the classes of src/mod.ts, as in: export default class MyNode extends Resolution(...) {}",
    );
  }
  const machine = bug === null ? composition.createMachine?.() : undefined;
  const definition = machine && definitionOf(machine);
  const describeError = (error: unknown) => describeUserError(error, nodeFile!);
  const check = (collections: unknown) => {
    try {
      definition?.check(collections);
    } catch (error) {
      throw new Error(describeError(error));
    }
  };
  return {
    ...(machine && { sample: boundSampleOf(machine), check, endsInTime }),
    ...(fromFile !== undefined && { earlierBuilds: [await loadDeployed(fromFile, machine)] }),
    // No claim of an action would lapse in a short storm.
    ...(master && actionSamples(composition).length === 0 && { stormMs: MASTER_STORM_MS }),
    ...bug === null ? composition : findBug(bug)?.subject,
    ...(nodes !== null && { nodes }),
    // Heal every link after the faults, because a user's strategy may need all of them.
    ...(nodeFile !== null && { losesForGood: false, describeError }),
    ...(faults.length > 0 && { faults }),
  };
}

/** Runs the storms of consecutive seeds in one block. */
export async function runSeeds(search: Search, { first, count }: Seeds): Promise<SeedOutcome[]> {
  // Stub the timers, because a real one would call a node long after its storm has ended.
  const outcomes = await withPromiseLimit(() =>
    withStubbedTimers(() =>
      Array.from({ length: count }, (_, index) => ({ seed: first + index, result: search.run(first + index) }))
    )
  );
  // Wait a turn, so that an error from a user's async method is reported before the outcomes are.
  await nextTurn();
  return outcomes;
}

/** Yields to the event loop, so that signals and unhandled rejections are reported. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve));
}
