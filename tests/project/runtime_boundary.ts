// The chain, the strategies and the service know users' code only as a `Runtime`.

const MACHINE = "src/machine/run/";

/** Returns whether a file belongs to the keyed runtime. What the runtimes share must not depend on it. */
function isKeyedOnly(path: string): boolean {
  return /^src\/node\/machine\/(keyed|actions|timers|indexes|deploys)\/(?!machine_check)/.test(path);
}

/**
 * Returns whether a file is in the part of `node/machine` that every replica applies. That cannot use the node or a
 * runtime. The `derived` indexes are a cache, but commands read them, so they follow the same rules.
 */
export function isReplicated(path: string): boolean {
  return /^src\/node\/machine\/(\w+\/)?(replicated|derived)\//.test(path);
}

/** The files that may be imported from outside, and by whom. The simulator, which plants bugs, may import any. */
const ENTRANCES: Readonly<Record<string, RegExp>> = {
  "runtime.ts": /^src\/node\/(replica|service|strategies)\//,
  "runtimes.ts": /^src\/node\/replica\/(parts|part_classes)\.ts$/,
  // The type of what `createMachine` returns.
  "replicated/program.ts": /^src\/node\/replica\/ports\.ts$/,
  // It compares the members' machines, and runs no code.
  "deploys/machine_check.ts": /^src\/(node\/replica|server\/host)\//,
  "calls/call_names.ts": /^src\/(server\/host|cli)\//,
  // A node without peers starts only once it has migrated.
  "keyed/keyed_runtime.ts": /^src\/embed\//,
};

/** The only file that may use `state.runner`, for the machine's errors. */
const RUNNER_READER = "src/node/lifecycle.ts";

const RUNTIME_ONLY = /^(policyOf|dataVersion|defersCommands|changedIn)$/;
const HIDDEN_FROM_STRATEGIES = /^(timer|outputs|machine|createMachine|runWithin)$/;

function isBesideRuntime(path: string): boolean {
  return /^src\/node\/(?!machine\/|state\/|apply\/)/.test(path);
}

/** Returns the violation, or `null` for a permitted import; `undefined` if the rules of the layers decide. */
export function checkMachineImport(path: string, target: string): string | null | undefined {
  if (!target.startsWith(MACHINE) || path.startsWith("src/sim/")) return undefined;
  if (isReplicated(path) || (isReplicated(target) && !isBesideRuntime(path))) return undefined;
  const isAllowed = path.startsWith(MACHINE)
    ? !isKeyedOnly(target) || isKeyedOnly(path) || path === `${MACHINE}runtimes.ts`
    : ENTRANCES[target.slice(MACHINE.length)]?.test(path);
  return isAllowed ? null : `it imports ${target}: use the Runtime`;
}

/** The machine can also be reached without an import. `owner` is the name before a dot. */
export function bypassesRuntime(path: string, name: string, owner?: string): boolean {
  // A snapshot's shape names its fields, and uses none.
  if (!isBesideRuntime(path) || path === "src/protocol/wire/peer_shapes.ts") return false;
  if (name === "runner") return path !== RUNNER_READER;
  if (owner === "runner") return name !== "takeMistakes";
  return RUNTIME_ONLY.test(name) || (path.startsWith("src/node/strategies/") && HIDDEN_FROM_STRATEGIES.test(name));
}
