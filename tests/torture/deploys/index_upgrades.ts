// The scenarios of indexes.ts with the nodes, the command line or the library of 0.7, which stores indexes as rows.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { MACHINE_PREFIX } from "../../../src/node/state/machine_keys.ts";
import { NEWEST_VERSION } from "../../../src/node/state/rules.ts";
import { fromFileUrl, join } from "../../../src/system/platform/paths.ts";
import type { Program } from "../../support/paxos_process.ts";
import { checkOut } from "../../support/releases.ts";
import { until } from "../../support/until.ts";
import { withOwnLibrary } from "../upgrade_programs.ts";
import type { Build, Deployment } from "./deployment.ts";
import { awaitService, type Call, underLoad } from "./load.ts";
import { type Model, PATIENT } from "./model.ts";
import type { ScenarioRun } from "./scenario_run.ts";
import { log } from "./script.ts";

type Backup = Readonly<{ path: string; rows: Model["rows"] }>;

const THIS_CHECKOUT = new URL("../../../", import.meta.url);

export async function upgrade(run: ScenarioRun): Promise<void> {
  const { deployment, model } = run;
  const old = withOwnLibrary(await checkOutOld(deployment));
  await deployment.bootstrap("twoIndexes", model, old);
  const backup = await backUp(run, old);
  await run.phase("This release on two nodes", () => deployment.roll("AB", "twoIndexes"));
  await run.phase("Rollback to 0.7", () => deployment.roll("BA", "twoIndexes", old));
  await finishUpgrade(run, "This release", "twoIndexes");
  await restoreInEachWay(run, backup, "twoIndexes", old);
}

export async function upgradeVersion(run: ScenarioRun): Promise<void> {
  const { deployment, model } = run;
  const old = withOwnLibrary(await checkOutOld(deployment));
  await deployment.bootstrap("newCommand", model, old);
  const backup = await backUp(run, old);
  await run.phase("This release and version 4 on one node, and back", async (calls) => {
    await deployment.roll("A", "newIndex");
    await awaitService(deployment, calls);
    await deployment.roll("A", "newCommand", old);
  });
  await finishUpgrade(run, "This release and version 4", "newIndex");
  await restoreInEachWay(run, backup, "newIndex", old);
}

/** Nodes of 0.7 must be able to finish and read the rows that this release has begun to fill. */
export async function lateRollback(run: ScenarioRun): Promise<void> {
  const { deployment, model } = run;
  const old = withOwnLibrary(await checkOutOld(deployment));
  await deployment.bootstrap("newCommand", model, old);
  const waitsForRows = ({ failure }: Call) => /is being filled/.test(failure!);
  await run.phase("Switch on this release, and rollback to 0.7", async (calls) => {
    await deployment.roll("AB", "newIndex");
    await deployment.awaitSwitch("newIndex");
    await awaitService(deployment, calls);
    await deployment.roll("CBA", "newIndex", old);
    await deployment.followMigration("newIndex");
  }, waitsForRows);
}

export async function oldLibrary(run: ScenarioRun): Promise<void> {
  const { deployment, model } = run;
  const release = await checkOutOld(deployment);
  const bundle = bundleWith(deployment, release);
  await deployment.bootstrap("twoIndexes", model, withOwnLibrary(release), bundle);
  await run.phase("This release with the library of 0.7", async () => {
    await deployment.roll("ABC", "twoIndexes", undefined, bundle);
    await awaitProtocol(deployment);
  });
  await run.phase("This library on two nodes", () => deployment.roll("AB", "twoIndexes"));
  await run.phase("Rollback of the library", () => deployment.roll("BA", "twoIndexes", undefined, bundle));
  await finishUpgrade(run, "This library", "twoIndexes");
  await run.phase("The library of 0.7 without its rows, and back", async (calls) => {
    await deployment.deploy(["A"], "twoIndexes", undefined, bundle);
    assert.match(await run.finding("A", "migration_mistake"), /the data has no stored indexes/);
    await deployment.awaitReadyz("A", 503);
    await awaitService(deployment, calls);
    await deployment.roll("A", "twoIndexes");
  });
}

export async function oldLibraryStart(run: ScenarioRun): Promise<void> {
  const { deployment, model } = run;
  const bundle = bundleWith(deployment, await checkOutOld(deployment));
  await deployment.bootstrap("twoIndexes", model, undefined, bundle);
  await run.phase("New cluster with the library of 0.7", () => awaitProtocol(deployment));
  assert(await hasRows(deployment), "the library of 0.7 has stored no index");
  const backup = await backUp(run);
  await restore(run, backup);
  await deployment.audit(model);
  await recover(run, backup, "twoIndexes", bundle);
  await deployment.audit(model);
}

export async function newLibrary(run: ScenarioRun): Promise<void> {
  const { deployment, model } = run;
  const old = withOwnLibrary(await checkOutOld(deployment));
  const bundle = bundleWith(deployment, THIS_CHECKOUT);
  await deployment.bootstrap("twoIndexes", model, old, bundle);
  await run.phase("From this library to that of 0.7, on 0.7", () => deployment.roll("ABC", "twoIndexes", old));
  await run.phase("This library on 0.7", () => deployment.roll("ABC", "twoIndexes", old, bundle));
  await finishUpgrade(run, "This release under the bundle", "twoIndexes", bundle);
}

async function finishUpgrade(run: ScenarioRun, title: string, build: Build, bundle?: string): Promise<void> {
  const { deployment } = run;
  assert(await hasRows(deployment), "the rows of the indexes are gone before the upgrade");
  await run.phase(title, async () => {
    await deployment.roll("ABC", build, undefined, bundle);
    await awaitCleanUp(deployment, build);
  });
}

async function restoreInEachWay(run: ScenarioRun, backup: Backup, build: Build, old: Program): Promise<void> {
  const ways = {
    "Restore of 0.7's backup": () => restore(run, backup),
    "Restore of 0.7's backup by 0.7": () => restore(run, backup, old),
    "Backup and restore by 0.7": async () => restore(run, await backUp(run, old), old),
    "Recovery from 0.7's backup": () => recover(run, backup, build),
  };
  for (const [title, action] of Object.entries(ways)) {
    log(title);
    await action();
    await awaitCleanUp(run.deployment, build);
    await run.deployment.audit(run.model);
  }
}

async function backUp({ deployment, model }: ScenarioRun, program?: Program): Promise<Backup> {
  const path = join(deployment.cluster.directory, `${crypto.randomUUID()}.json`);
  await deployment.paxos(["backup", path, "--checksum"], program);
  return { path, rows: [...model.rows] };
}

/** Changes some orders first, so that a stale index would show. */
async function restore({ deployment, model }: ScenarioRun, { path, rows }: Backup, program?: Program): Promise<void> {
  await underLoad(deployment, model, (calls) => awaitService(deployment, calls));
  await deployment.paxos(["restore", path, "--overwrite", "--delete"], program);
  model.rows = [...rows];
}

async function recover({ deployment, model }: ScenarioRun, backup: Backup, build: Build, bundle?: string) {
  const { cluster } = deployment;
  await cluster.kill();
  for (const name of cluster.names) cluster.wipe(name);
  const configuration = JSON.parse(Deno.readTextFileSync(cluster.configFile));
  const node = join(cluster.directory, "machine_A.ts");
  Deno.writeTextFileSync(cluster.configFile, JSON.stringify({ ...configuration, node, join: true }));
  await deployment.paxos(["recover", "A", "--from", backup.path]);
  await deployment.deploy(cluster.names, build, undefined, bundle);
  model.rows = [...backup.rows];
}

async function awaitCleanUp(deployment: Deployment, build: Build): Promise<void> {
  await deployment.followMigration(build);
  await until("the rows of the indexes are gone", async () => !await hasRows(deployment), { intervalMs: 200 });
}

async function hasRows({ cluster }: Deployment): Promise<boolean> {
  const result = await cluster.client.kv.list(`${MACHINE_PREFIX}.index`, { ...PATIENT, limit: 1 });
  assert(result.outcome === "value", "the rows of the indexes could not be listed");
  return result.entries.length > 0;
}

function awaitProtocol({ cluster }: Deployment): Promise<void> {
  return cluster.until("A", "it has the newest protocol version", ({ rules }) => rules?.version === NEWEST_VERSION);
}

function checkOutOld({ cluster }: Deployment): Promise<URL> {
  return checkOut("0.7", Deno.makeTempDirSync({ dir: cluster.directory }));
}

/** Bundles the builds with the library of a checkout, and returns the name of the file. */
function bundleWith({ cluster }: Deployment, checkout: URL): string {
  const map = fromFileUrl(new URL("src/npm_import_map.json", checkout));
  const args = ["bundle", "--quiet", `--import-map=${map}`, "--output=bundle.mjs", "builds.ts"];
  execFileSync(Deno.execPath(), args, { cwd: cluster.directory });
  return "bundle.mjs";
}
