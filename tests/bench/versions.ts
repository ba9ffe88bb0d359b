// What benchmarks need to compare this checkout with another version.
import { existsSync } from "node:fs";
import { resolve, toFileUrl } from "@std/path";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { runOrThrow } from "../network/hosts.ts";
import type { Cluster } from "../support/cluster.ts";
import { checkOut } from "../support/releases.ts";
import { median, printTable } from "./table.ts";

/** One figure per round, for this checkout and for the other version. */
interface Comparison {
  readonly title: string;
  readonly mode: string;
  readonly ours: readonly number[];
  readonly theirs: readonly number[];
}

/** Nodes that are started as a `program` would lack the V8 flags of `paxos serve`. */
export function passV8FlagsToPrograms(): void {
  const flag = selfCommand(["serve"]).args.find((arg) => arg.startsWith("--v8-flags="))!;
  Deno.env.set("DENO_V8_FLAGS", flag.replace("--v8-flags=", ""));
}

/** Returns the URL of `main.ts` in a checkout, or in a copy of a release or commit that is removed with `stack`. */
export async function programOf(version: string, stack: AsyncDisposableStack): Promise<string> {
  // Tasks run in the repository root, but the user means a path from where they are.
  const path = resolve(Deno.env.get("INIT_CWD") ?? ".", version, "main.ts");
  if (existsSync(path)) return toFileUrl(path).href;
  const directory = await Deno.makeTempDir({ prefix: "paxos-bench-" });
  stack.defer(() => Deno.remove(directory, { recursive: true }));
  return new URL("main.ts", await checkOut(version, directory)).href;
}

/** Like `programOf`, but with the Deno and V8 flags that this version gives its own nodes. */
export async function serverOf(version: string, stack: AsyncDisposableStack): Promise<readonly string[]> {
  const main = await programOf(version, stack);
  const self = new URL("src/cli/shared/self.ts", main);
  if (!existsSync(self)) throw new Error(`${version} lacks src/cli/shared/self.ts: name "previous" or a later commit`);
  const args: string[] = (await import(self.href)).selfCommand(["serve"]).args.slice(0, -1);
  // The import map decides which version's library a machine gets.
  const map = new URL("src/npm_import_map.json", main);
  return args.map((arg) => arg.startsWith("--import-map=") ? `--import-map=${map}` : arg);
}

/** Downloads the packages of other versions, whose nodes will run without a network. */
export async function fetchPackagesOf(versions: readonly string[] = []): Promise<void> {
  await using stack = new AsyncDisposableStack();
  for (const version of versions) {
    const main = await programOf(version, stack);
    const map = new URL("src/npm_import_map.json", main);
    await runOrThrow(Deno.execPath(), "cache", "--quiet", "--no-config", `--import-map=${map}`, main);
  }
}

/** Waits until all members are admitted. Another version may choose its quota only afterwards. */
export async function awaitBootstrap(cluster: Cluster): Promise<void> {
  await cluster.founded();
  for (const name of cluster.names) await cluster.until(name, "it has a quota", ({ usage }) => Boolean(usage?.quota));
}

/** Ratios are taken round by round, so that a change in the host's speed affects both sides. */
export function printComparisons(other: string, comparisons: readonly Comparison[]): void {
  printTable([
    ["Workload", "Mode", "This checkout", other, "Ratio", "Lowest", "Highest"],
    ...comparisons.map(({ title, mode, ours, theirs }) => {
      const ratios = ours.map((figure, round) => figure / theirs[round]!);
      const range = [median(ratios), Math.min(...ratios), Math.max(...ratios)];
      return [title, mode, median(ours), median(theirs), ...range.map((ratio) => ratio.toFixed(2))];
    }),
  ]);
}
