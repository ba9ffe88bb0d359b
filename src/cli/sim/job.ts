// The storms that one core runs.
import { ReplicatedValue } from "../../service/replicated_value.ts";
import { ConfigurationError } from "../../platform/errors.ts";
import { loadComposition } from "../shared/node_file.ts";
import { findBug } from "../../sim/bugs/index.ts";
import type { ExtraFault } from "../../sim/faults/extra_faults.ts";
import type { Search } from "../../sim/search.ts";
import type { StormResult, Subject } from "../../sim/subject.ts";
import { MASTER_STORM_MS } from "../../sim/faults/fault_profile.ts";

import { definitionOf } from "./own_machine.ts";

/** The options of the storms, as plain data for a worker. */
export interface SimJob {
  /** The name of the rule that is switched off. */
  readonly bug: string | null;
  /** The file with the user's own node. */
  readonly nodeFile: string | null;
  /** Whether the nodes have a master. */
  readonly master: boolean;
  /** The number of nodes; `null` means that each seed decides. */
  readonly nodes: number | null;
  /** The faults that storms have only on request. */
  readonly faults: readonly ExtraFault[];
}

/** A message to a worker. */
export type SimRequest =
  /** The first message. The answer is `SimReady`. */
  | { readonly kind: "job"; readonly job: SimJob }
  /** Asks for the storms of some seeds. The answer is a list of `SeedOutcome`. */
  | { readonly kind: "seeds"; readonly seeds: Seeds };

/** Consecutive seeds. */
export interface Seeds {
  readonly first: number;
  readonly count: number;
}

/** The result of a seed. */
export interface SeedOutcome {
  readonly seed: number;
  /** The storm. It may begin with the storm of another seed. */
  readonly result: StormResult;
}

/** The first answer of a worker. */
export interface SimReady {
  /** Why it cannot do the job; `null` if it can. */
  readonly trouble: string | null;
}

/** Returns the cluster to simulate. Rejects with a `ConfigurationError` if the user's file cannot be simulated. */
export async function loadSubject({ bug, nodeFile, master, nodes, faults }: SimJob): Promise<Subject> {
  const composition = await loadComposition(nodeFile ?? undefined, master);
  // The checkers look into the node, so the class must extend ours.
  if (!(composition.nodeClass.prototype instanceof ReplicatedValue)) {
    throw new ConfigurationError(
      `The node class of ${nodeFile} does not extend ReplicatedValue, so the simulator cannot look into it: ` +
        "compose it from the classes of src/mod.ts, as in: export default class MyNode extends Resolution(...) {}",
    );
  }
  const machine = bug === null ? composition.createMachine?.() : undefined;
  const definition = machine === undefined ? null : definitionOf(machine);
  return {
    ...(definition !== null && { sample: definition.sample, check: definition.check }),
    ...(master && { stormMs: MASTER_STORM_MS }),
    ...bug === null ? composition : findBug(bug)?.subject,
    ...(nodes !== null && { nodes }),
    // A strategy of the user's own may be simpler than ours.
    ...(nodeFile !== null && { losesForGood: false }),
    ...(faults.length > 0 && { faults }),
  };
}

/** Runs the storms of consecutive seeds in one block. */
export function runSeeds(search: Search, { first, count }: Seeds): SeedOutcome[] {
  return Array.from({ length: count }, (_, index) => ({ seed: first + index, result: search.run(first + index) }));
}
