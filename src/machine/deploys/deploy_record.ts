// Maintains the `DeployRecord` in the layout.
import type { DataModel, DeployRecord, Keys, Program } from "../program.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../machine_keys.ts";
import { formatLayout, type Layout, NO_LAYOUT, parseLayout, RECORDED_VERSIONS, versionIn } from "./layout.ts";
import { fnv1a } from "../../common/hash.ts";
import { isSameBuild, NO_BUILD_ID } from "./build_id.ts";
import { firstKnownRevision, rowIn } from "../timers/timer_versions.ts";
import type { CommandPlace } from "../../store/state_machine.ts";

function stepsHash({ steps }: DataModel, version: number): number {
  return fnv1a(steps.filter((step) => step.version === version).map(({ id }) => id).join());
}

function amend(keys: Keys, change: DeployRecord): void {
  const layout = parseLayout(keys.peek(LAYOUT_KEY));
  if (layout === NO_LAYOUT) return;
  const deploy = { ...layout.deploy, ...change, ...(layout.steps.length === 0 && { buildId: undefined }) };
  keys.set(LAYOUT_KEY, formatLayout({ ...layout, deploy }));
}

/** Makes the library state the version of each timer from this switch on, because `calls` may be corrected later. */
function startTimerVersions(keys: Keys, from: number | null, version: number): void {
  const layout = parseLayout(keys.peek(LAYOUT_KEY));
  if (layout.deploy?.timerVersion !== undefined) return;
  const revision = from === null ? 0 : firstKnownRevision(rowIn(keys, MACHINE_PREFIX)!, layout.deploy);
  const deploy = {
    ...layout.deploy,
    timerVersion: from ?? undefined,
    timersSince: { version: from ?? version, revision },
  };
  keys.set(LAYOUT_KEY, formatLayout({ ...layout, deploy }));
}

/** Runs the next page of a migration, and records the build if that has switched the version. */
export function migrate(keys: Keys, _version: number, _now: number, program: Program, place: CommandPlace): void {
  const { model, buildId = NO_BUILD_ID, calls } = program;
  const from = versionIn(keys.peek(MACHINE_PREFIX));
  const { oldest, version } = model;
  if (from !== version) startTimerVersions(keys, from, version);
  const { deploy = {} } = parseLayout(keys.peek(LAYOUT_KEY));
  program.migrate(keys, place);
  if (from === version) return amend(keys, deploy);
  const applied: Record<number, number> = {};
  for (let number = Math.max(oldest, version - RECORDED_VERSIONS) + 1; number <= version; number++) {
    const hash = number > (from ?? 0) ? stepsHash(model, number) : deploy.applied?.[number];
    if (hash !== undefined) applied[number] = hash;
  }
  amend(keys, {
    ...deploy,
    ...parseLayout(keys.peek(LAYOUT_KEY)).deploy,
    buildId,
    applied,
    oldestCaller: calls.oldest,
  });
}

/** Hands the pending steps to another build, or with `null` to any that declares no ID. */
export function handOver(keys: Keys, buildId: string | null): void {
  amend(keys, { buildId: buildId ?? NO_BUILD_ID });
}

/** Returns whether a build may run the pending steps, and the calls that convert what they read. */
export function mayConvert({ deploy }: Layout, buildId: string | undefined): boolean {
  return deploy?.buildId === undefined || isSameBuild(deploy.buildId, buildId);
}

/**
 * Returns the versions whose steps in the build differ from those that took effect. Ignores a migration that was
 * deleted or emptied.
 */
export function editedVersions(model: DataModel, { deploy }: Layout): number[] {
  return [...new Set(model.steps.map(({ version }) => version))].filter((version) => {
    const applied = deploy?.applied?.[version];
    return applied !== undefined && applied !== stepsHash(model, version);
  });
}
