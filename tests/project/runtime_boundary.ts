// The chain, the strategies and the service know users' code only as a `Runtime`.

const MACHINE = "src/node/machine/";
const OLDER = `${MACHINE}older/`;

/** Returns whether a file belongs to the keyed runtime. What the runtimes share must not depend on it. */
function isKeyedOnly(path: string): boolean {
  return /^src\/node\/machine\/(keyed|actions|timers|indexes|deploys)\/(?!machine_versions)/.test(path);
}

/**
 * Returns whether a file is in the part of `node/machine` that every replica applies. That cannot use the node or a
 * runtime. The `derived` indexes are a cache, but commands read them, so they follow the same rules.
 */
export function isReplicated(path: string): boolean {
  return /^src\/node\/machine\/(\w+\/)?(replicated|derived)\//.test(path);
}

/** The only imports that lead into `older`, apart from those of the simulator. */
const OLDER_ENTRANCES: Readonly<Record<string, RegExp>> = {
  "replicated/older_kinds.ts": /^src\/node\/apply\/chain_state\.ts$/,
  "older_runtime.ts": /^src\/node\/machine\/runtimes\.ts$/,
  // A keyed machine can have `previous` too, so these three hooks are not in that runtime.
  "version_upgrades.ts": /^src\/node\/machine\/deploys\/machine_versions\.ts$/,
  "upgrade_output.ts": /^src\/node\/machine\/calls\/execution\.ts$/,
  "unknown_names.ts": /^src\/node\/machine\/deploys\/call_routing\.ts$/,
  // The dry run of `sim` saves and restores every machine as a whole.
  "replicated/checkpoints.ts": /^src\/cli\/sim\/replica\.ts$/,
};

/** The files that may reach the older kinds through the state. */
const OLDER_USERS = /^src\/node\/(machine\/(older\/|calls\/invariants)|apply\/|state\/(deprecated|state_machine))/;

/** The files that may be imported from outside, and by whom. The simulator, which plants bugs, may import any. */
const ENTRANCES: Readonly<Record<string, RegExp>> = {
  "runtime.ts": /^src\/node\/(replica|service|strategies)\//,
  "runtimes.ts": /^src\/node\/replica\/(internal_parts|part_classes)\.ts$/,
  // The released part `node.machines`, which negotiates versions and runs no code.
  "deploys/machine_versions.ts": /^src\/(node\/replica|server\/host)\//,
  "calls/call_names.ts": /^src\/(server\/host|cli)\//,
  // A node without peers starts only once it has migrated.
  "keyed/keyed_runtime.ts": /^src\/embed\//,
};

/** The files that may use `state.runner`, for the machine's versions, its use of time, and its errors. */
const RUNNER_READERS = [
  "flow/flow_control.ts",
  "replica/cluster_time.ts",
  "replica/lifecycle.ts",
  "replica/membership/member_changes.ts",
  "replica/parts.ts",
  "replica/peers/heartbeats.ts",
  "replica/versions/first_quota.ts",
].map((path) => `src/node/${path}`);
const RUNNER_FACTS = /^(identity|version|isKeyed|hasOwnState|wantsTime|takeMistakes|warnings)$/;

const RUNTIME_ONLY = /^(policyOf|DATA_VERSION|DEFERS_COMMANDS|DEFERS_UPGRADE|CHANGED_IN)$/;
const HIDDEN_FROM_STRATEGIES = /^(timer|outputs|machine|createMachine|runWithin)$/;

function isBesideRuntime(path: string): boolean {
  return /^src\/node\/(?!machine\/|state\/|apply\/)/.test(path);
}

/** Returns the violation, or `null` for a permitted import; `undefined` if the rules of the layers decide. */
export function checkMachineImport(path: string, target: string): string | null | undefined {
  if (!target.startsWith(MACHINE) || path.startsWith("src/sim/")) return undefined;
  if (target.startsWith(OLDER) && !path.startsWith(OLDER)) {
    return OLDER_ENTRANCES[target.slice(OLDER.length)]?.test(path) ? null : `it imports ${target}: use OlderKinds`;
  }
  if (isReplicated(path) || (isReplicated(target) && !isBesideRuntime(path))) return undefined;
  const isAllowed = path.startsWith(MACHINE)
    ? !isKeyedOnly(target) || isKeyedOnly(path) || path === `${MACHINE}runtimes.ts`
    : ENTRANCES[target.slice(MACHINE.length)]?.test(path);
  return isAllowed ? null : `it imports ${target}: use the Runtime`;
}

/** The machine can also be reached without an import. `owner` is the name before a dot. */
export function bypassesRuntime(path: string, name: string, owner?: string): boolean {
  if (name === "OLDER_KINDS") return !OLDER_USERS.test(path);
  if (!isBesideRuntime(path)) return false;
  if (name === "runner") return !RUNNER_READERS.includes(path);
  if (owner === "runner") return !RUNNER_FACTS.test(name);
  return RUNTIME_ONLY.test(name) || (path.startsWith("src/node/strategies/") && HIDDEN_FROM_STRATEGIES.test(name));
}
