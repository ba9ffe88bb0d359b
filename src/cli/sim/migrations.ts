// The build that `--from` names, and what the dry run learns about migrations.
import type { DeclaredStep } from "../../machine/migrations/data_model.ts";
import { programOf, type Replicable } from "../../machine/program.ts";
import { loadComposition } from "../../server/user_code/node_file.ts";
import { withWatchedGlobals } from "../../server/user_code/stubbed_globals.ts";
import type { Build } from "../../sim/storms/subject.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { boundSampleOf } from "./machine_definition.ts";
import { awaitPromisesOf } from "./time_limit.ts";

/** Loads the build that `machine` is to replace. */
export async function loadDeployed(path: string, machine: Replicable | undefined): Promise<Build> {
  if (machine === undefined) throw new UsageError("--from needs a state machine: name its file with --node");
  const { name } = Object(machine).definition;
  const { createMachine } = await loadComposition(path, false);
  if (createMachine === undefined) throw new UsageError(`${path} does not fit --from: name a build of ${name}`);
  const deployed = createMachine();
  await awaitPromisesOf(path);
  const { definition } = Object(deployed);
  if (definition.name !== name) {
    throw new UsageError(
      `the machine is called ${JSON.stringify(name)} in the new build, but ${JSON.stringify(definition.name)} in ` +
        `${path}: a deploy cannot rename it, so correct the name, or give --from another file`,
    );
  }
  if (!definition.sample) throw new UsageError(`${path} has no sample(random, state) to make old data with: add one`);
  return { createMachine, sample: boundSampleOf(deployed), mayHaveBugs: true };
}

/** Watches the steps of the migrations in a dry run. */
export class MigrationWatch {
  /** What a step has last thrown. A refused page keeps only the text. */
  thrown: unknown;
  readonly #called = new Set<string>();

  constructor(private readonly create: () => Replicable) {}

  /** Creates a machine whose conversions fail if they use a global clock or random source. */
  readonly createMachine = (): Replicable => {
    const machine = this.create();
    for (const step of stepsOf(machine)) Object.assign(step, { run: this.#watched(step) });
    return machine;
  };

  /** The versions with a step that has never been called. */
  get untried(): number[] {
    return [...new Set(stepsOf(this.create()).filter(({ id }) => !this.#called.has(id)).map(({ version }) => version))];
  }

  #watched({ id, kind, run }: DeclaredStep): DeclaredStep["run"] {
    return (...given) => {
      this.#called.add(id);
      try {
        // Calls see only the stored result of other steps, so those need not be repeatable.
        return kind === "each" ? withWatchedGlobals(refuseImpure, () => run(...given)) : run(...given);
      } catch (error) {
        this.thrown = error;
        throw error;
      }
    };
  }
}

function stepsOf(machine: Replicable): readonly DeclaredStep[] {
  return programOf(machine)!.model!.steps as DeclaredStep[];
}

function refuseImpure(what: string): never {
  throw new Error(`the conversion calls ${what}, so each read gives another value: use only the item, or use walk`);
}
