// Maintains the `DeployRecord` in the layout.
import type { BuildRecord, DataModel, DeployRecord, Keys, KnownMisfit, Program } from "../program.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../machine_keys.ts";
import { formatLayout, type Layout, parseLayout, RECORDED_VERSIONS, versionIn } from "./layout.ts";
import { fnv1a } from "../../common/hash.ts";
import { withMisfits } from "./build_record.ts";
import { firstKnownRevision, rowIn } from "../timers/timer_versions.ts";
import type { CommandPlace } from "../../store/state_machine.ts";

function stepsHash({ steps }: DataModel, version: number): number {
  return fnv1a(steps.filter((step) => step.version === version).map(({ id }) => id).join());
}

function amend(keys: Keys, change: DeployRecord): void {
  const layout = parseLayout(keys.peek(LAYOUT_KEY));
  keys.set(LAYOUT_KEY, formatLayout({ ...layout, deploy: { ...layout.deploy, ...change } }));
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

/** Runs the next page of a migration, and switches the version first if need be. */
export function migrate(keys: Keys, _version: number, _now: number, program: Program, place: CommandPlace): void {
  const { model, calls } = program;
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
    applied,
    oldestCaller: calls.oldest,
  });
}

/** Makes a build the one that runs calls. If it has a new version, both take effect together. */
export function takeOver(
  keys: Keys,
  { version, build }: Readonly<{ version: number; build: BuildRecord }>,
  now: number,
  program: Program,
  place: CommandPlace,
): void {
  amend(keys, { build, mustFit: undefined });
  // A fix for a halted migration takes over without a page, so that it serves even if the page fails again.
  if (versionIn(keys.peek(MACHINE_PREFIX)) !== version) migrate(keys, version, now, program, place);
}

/** Removes the other builds from the record. They were taken for bundles of this one, but may be canaries. */
export function keepSoleBuild(keys: Keys, id: number): void {
  const record = parseLayout(keys.peek(LAYOUT_KEY)).deploy?.build;
  if (record?.ids.includes(id)) amend(keys, { build: { ...record, ids: [id] } });
}

/** Replaces the counted misfits. Unknown fields stay, because replicas do not look for them in what commands write. */
export function correctMisfits(keys: Keys, found: readonly KnownMisfit[]): void {
  const record = parseLayout(keys.peek(LAYOUT_KEY)).deploy?.build;
  if (record === undefined) return;
  const misfits = record.misfits.filter(({ count }) => count === undefined);
  amend(keys, { build: withMisfits({ ...record, misfits }, found) });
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
