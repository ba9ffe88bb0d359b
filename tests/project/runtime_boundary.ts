// The node and its strategies know users' code only as a `MachineRuntime`.

const MACHINE = "src/machine/";

/**
 * The files of `src/machine` that decide when and where a node runs calls. The others define a machine and its rows.
 * They also serve clients and tools, so they cannot use a runtime.
 */
const RUNTIME_FILES: readonly RegExp[] = [
  /^run\/(\w*runtime\w*|background_work|call_counts|maintenance|reports|scheduler|time_\w+)\.ts$/,
  /^run\/commands\/(answer_expiry|batch_output|command_runner|entry_\w+|reservation|speculation)\.ts$/,
  /^run\/queries\/(?!read_set\.ts)/,
  /^deploys\/(?!(bound_calls|build_id|build_record|data_version|deploy_record|layout|lost_collections|objections)\.ts)/,
  /^indexes\/(index_health|indexer)\.ts$/,
  /^timers\/timer_(audit|queue|report)\.ts$/,
];

/** Who may import these files, although it is the node or they belong to the runtime. */
const ENTRANCES: Readonly<Record<string, RegExp>> = {
  "run/machine_runtime.ts": /^src\/node\/(?!strategies\/|flow\/)/,
  "run/runtime_node.ts": /^src\/(node\/|mod\.ts)/,
  // A node without peers starts only once it has migrated.
  "deploys/rollout.ts": /^src\/embed\//,
  // The node owns the state, but may use only what a `ChainState` has.
  "run/machine_state.ts": /^src\/node\/(context|replicated_value)\.ts$/,
  // The type of what `createMachine` returns.
  "program.ts": /^src\/node\/ports\.ts$/,
  // It compares the members' machines, and runs no code.
  "deploys/machine_check.ts": /^src\/(node\/(membership|replication)|server\/host)\//,
  // The text of a call, and what a query has returned or thrown.
  "run/call.ts": /^src\/node\/execution\//,
  "run/queries/query_run.ts": /^src\/node\/execution\//,
  "run/machine_errors.ts": /^src\/node\/execution\/query_replies\.ts$/,
};

/** The members that `MachineState` adds to `ChainState` to reach the machine. */
const MACHINE_MEMBERS = /^(program|data|indexes|query)$/;
/** The members of `MachineRuntime` that are public only for its own parts and the simulator. */
const RUNTIME_PARTS = /^(timeLimit|rollout|background|timerAudit)$/;
const RUNTIME_ONLY = /^(policyOf|dataVersion|changedIn)$/;
const HIDDEN_FROM_STRATEGIES = /^(timer|outputs|machine|createMachine|runWithin)$/;

/** The conversion of an old vote is exempt, because it must redo what replicas of 0.9 did with a machine's rows. */
function isBesideRuntime(path: string): boolean {
  return path.startsWith("src/node/") && !/\/old_(vote|limits)\.ts$/.test(path);
}

function isRuntime(path: string): boolean {
  return path.startsWith(MACHINE) && RUNTIME_FILES.some((pattern) => pattern.test(path.slice(MACHINE.length)));
}

/** The simulator may import any file, because it plants bugs. */
export function mayImportMachine(path: string, target: string): boolean {
  if (!target.startsWith(MACHINE) || path.startsWith("src/sim/") || isRuntime(path)) return true;
  if (!isRuntime(target) && !isBesideRuntime(path)) return true;
  return ENTRANCES[target.slice(MACHINE.length)]?.test(path) ?? false;
}

/** The machine can also be reached without an import. `owner` is the name before a dot. */
export function bypassesRuntime(path: string, name: string, owner?: string): boolean {
  if (!isBesideRuntime(path)) return false;
  if (owner === "state" && MACHINE_MEMBERS.test(name)) return true;
  if (RUNTIME_PARTS.test(name) || RUNTIME_ONLY.test(name)) return true;
  return path.startsWith("src/node/strategies/") && HIDDEN_FROM_STRATEGIES.test(name);
}
