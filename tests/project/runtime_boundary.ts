// The chain, the strategies and the service know users' code only as a `Runtime`.

/** Every replica applies this part of `node/machine`, so it follows the rules of `node/state`. */
export const REPLICATED = "src/node/machine/replicated/";

/** The files that may be imported, and by whom. */
const ENTRANCES: Readonly<Record<string, RegExp>> = {
  "src/node/machine/runtime.ts": /^src\/node\/(replica|service|strategies)\//,
  "src/node/machine/runtimes.ts": /^src\/node\/replica\/(internal_parts|part_classes)\.ts$/,
  // The released part `node.machines`, which negotiates versions and runs no code.
  "src/node/machine/versions/machine_versions.ts": /^src\/node\/replica\//,
};

/** These need facts that do not depend on the active runtime: the machine's versions, its use of time, its errors. */
const RUNNER_READERS = [
  "flow/flow_control.ts",
  "replica/cluster_time.ts",
  "replica/lifecycle.ts",
  "replica/membership/member_changes.ts",
  "replica/parts.ts",
  "replica/peers/heartbeats.ts",
  "replica/versions/first_quota.ts",
].map((path) => `src/node/${path}`);

const RUNTIME_ONLY = ["policyOf", "DATA_VERSION", "DEFERS_COMMANDS", "DEFERS_UPGRADE", "CHANGED_IN"];

export function isBesideRuntime(path: string): boolean {
  return /^src\/node\/(?!machine\/|state\/)/.test(path);
}

export function checkMachineImport(path: string, target: string): string | null {
  return ENTRANCES[target]?.test(path) ? null : `it imports ${target}: use the Runtime`;
}

/** The machine can also be reached without an import, through `node.state`. */
export function bypassesRuntime(path: string, name: string): boolean {
  return (name === "runner" ? !RUNNER_READERS.includes(path) : RUNTIME_ONLY.includes(name)) && isBesideRuntime(path);
}
