// Spares the short suite two costs that each of its hundreds of nodes would pay. The long suite, and nodes in their own
// processes, take neither shortcut.
import { serverPlatform } from "../../src/system/platform/server_platform.ts";

const MIN_RESERVE_BYTES = 8_000_000;

const { outputOf } = serverPlatform;
const blockSizes = new Map<number, string>();

/** From now on, `stat -f` runs once per device and not once per node. Forking a process with a large heap is slow. */
export function rememberBlockSizes(): void {
  serverPlatform.outputOf = (program, args) => {
    if (program !== "stat" || !args.includes("%S")) return outputOf(program, args);
    const { dev } = Deno.statSync(args.at(-1)!);
    if (!blockSizes.get(dev)) blockSizes.set(dev, outputOf(program, args));
    return blockSizes.get(dev)!;
  };
}

/** Undoes `rememberBlockSizes`. */
export function measureBlockSizes(): void {
  serverPlatform.outputOf = outputOf;
}

/** Gives a node a sparse reserve file, so that it does not write megabytes of random bytes in its first seconds. */
export function addSparseReserve(statePath: string): void {
  using file = Deno.openSync(statePath.replace(/json$/, "reserve"), { write: true, create: true, mode: 0o600 });
  if (file.statSync().size < MIN_RESERVE_BYTES) file.truncateSync(MIN_RESERVE_BYTES);
}
