// The build that `--from` names, and what the dry run learns about migrations.
import type { KeyedFunctions } from "../../machine/keyed/keyed_machine.ts";
import { defineMachine } from "../../machine/machine.ts";
import type { DeclaredStep } from "../../machine/migrations/build.ts";
import { programOf } from "../../node/machine/replicated/program.ts";
import type { StateMachine } from "../../node/state/state_machine.ts";
import { loadComposition } from "../../server/user_code/node_file.ts";
import { withWatchedGlobals } from "../../server/user_code/stubbed_globals.ts";
import type { Build } from "../../sim/storms/subject.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { sampleInDeploy } from "./bound_samples.ts";
import { awaitPromisesOf } from "./time_limit.ts";

/** Loads the build that `machine` is to replace. */
export async function loadDeployed(path: string, machine: StateMachine | undefined): Promise<Build> {
  if (programOf(machine ?? null)?.build === undefined) {
    throw new UsageError(
      "--from needs a state machine with migrations, or one from machine(): name its file with --node",
    );
  }
  const { name }: KeyedFunctions = Object(machine).definition;
  const { createMachine: createOriginal } = await loadComposition(path, false);
  const deployed = createOriginal?.();
  await awaitPromisesOf(path);
  // A deployed machine has its upgrades behind it.
  const { previous: _, upgrade: __, ...definition }: KeyedFunctions = Object(deployed).definition ?? {};
  if (definition.name !== undefined && definition.name !== name) {
    throw new UsageError(
      `the machine is called ${JSON.stringify(name)} in the new file, but ${JSON.stringify(definition.name)} in ` +
        `${path}: a deploy cannot rename it, so correct the name, or give --from another file`,
    );
  }
  if (!definition.collections || definition.everyNode) {
    throw new UsageError(`${path} does not fit --from: name a build of ${name} with collections and without everyNode`);
  }
  if (!definition.sample) throw new UsageError(`${path} has no sample(random, state) to make old data with: add one`);
  const Machine = defineMachine(definition as never);
  // A new file with the library of 0.7 needs the index rows that only the old file's own library writes.
  const keepsLibrary = definition.migrations && programOf(machine!)!.indexes === undefined;
  const createMachine = keepsLibrary ? createOriginal! : () => new Machine();
  return { createMachine, sample: sampleInDeploy(new Machine(), machine!), mayHaveBugs: true };
}

/** Watches the steps of the migrations in a dry run. */
export class MigrationWatch {
  /** What a step has last thrown. A refused page keeps only the text. */
  thrown: unknown;
  readonly #called = new Set<string>();

  constructor(private readonly create: () => StateMachine) {}

  /** Creates a machine whose conversions fail if they use a global clock or random source. */
  readonly createMachine = (): StateMachine => {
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

function stepsOf(machine: StateMachine): readonly DeclaredStep[] {
  return programOf(machine)?.build?.steps as DeclaredStep[] ?? [];
}

function refuseImpure(what: string): never {
  throw new Error(`the conversion calls ${what}, so each read gives another value: use only the item, or use walk`);
}
