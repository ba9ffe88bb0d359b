// A build ID comes from a definition's `buildId`, or else from the files that `serve` has loaded. It never comes from
// the text of functions, which bundlers and runtimes change.
import { fnv1a } from "../../common/hash.ts";

const DECLARED = "id ";
/** Stands for an absent ID in the layout. */
export const NO_BUILD_ID = "none";

export function declaredBuildId(text: string): string {
  return DECLARED + fnv1a(text).toString(36);
}

export function sourceBuildId(hash: number): string {
  return `source ${hash.toString(36)}`;
}

export function isDeclared(id: string | undefined): boolean {
  return id?.startsWith(DECLARED) ?? false;
}

/** An embedded node may have no ID. It then matches every build that has no declared ID. */
export function isSameBuild(a: string = NO_BUILD_ID, b: string = NO_BUILD_ID): boolean {
  return a === b || (a === NO_BUILD_ID && !isDeclared(b)) || (b === NO_BUILD_ID && !isDeclared(a));
}
