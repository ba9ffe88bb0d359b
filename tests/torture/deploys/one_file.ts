/**
 * Moves a machine with `previous` and timers from three real nodes of 0.6 to this checkout and one file, under load:
 *
 *   deno task fault one-file [--items 10000] [--master] [--together]
 *
 * Each node gets the release first and the file later, or with `--together` both in one restart. The file is rolled
 * back once. Then the items and timers are converted, and a backup that 0.6 has taken is restored in place.
 *
 * Fails as `fault deploys` does, and if a timer is lost, runs twice or has a wrong argument.
 *
 * @module
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { ALL_TIMERS } from "../../../src/node/machine/timers/replicated/timer_rows.ts";
import { NEWEST_VERSION } from "../../../src/node/state/rules.ts";
import { join } from "../../../src/system/platform/paths.ts";
import { serverOf } from "../../bench/versions.ts";
import type { Program } from "../../support/paxos_process.ts";
import { sleep, until } from "../../support/until.ts";
import { type Build, Deployment } from "./deployment.ts";
import { awaitService, underLoad } from "./load.ts";
import { answerOf, Model, PATIENT, type Shop } from "./model.ts";
import { conclude, log, optionsOf, parseItems, type Phase } from "./script.ts";

const BILL_CENTS = 1250;
/** How long each mix of builds serves. */
const MIXED_MS = 1000;

const { items, master, together } = optionsOf("tests/torture/deploys/one_file.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      items: { type: "string", default: "10000" },
      master: { type: "boolean", default: false },
      together: { type: "boolean" },
    },
  });
  return { ...values, items: parseItems(values.items) };
});

async function checkTimers({ cluster: { client } }: Deployment, billed: number): Promise<void> {
  const shop: Shop = client.machine(PATIENT);
  const ticks = () => answerOf(shop.ask("ticks"));
  const { length } = await ticks();
  const runs = await until("another timer has run", ticks, { holds: (runs) => runs.length > length, intervalMs: 100 });
  assert(runs.every((count) => count === 1), "a timer has run twice");
  const timers = await client.kv.list(ALL_TIMERS, PATIENT);
  assert(timers.outcome === "value", "the timers could not be listed");
  const others = timers.entries.map(({ text }) => text).filter((text) => !text?.startsWith('["tick",'));
  // A timer states its version once the `eachTimer` of version 3 has converted it.
  const stated = billed === BILL_CENTS ? [{ version: 3 }] : [];
  assert.deepEqual(others, [JSON.stringify(["bill", billed, ...stated])]);
}

async function scenario(deployment: Deployment, old: Program): Promise<void> {
  const { cluster } = deployment;
  const model = new Model(items);
  const backup = join(cluster.directory, "backup.json");

  async function roll(names: string, build: Build, program?: Program): Promise<void> {
    for (const name of names) {
      await deployment.deploy([name], build, program);
      await sleep(MIXED_MS);
    }
  }

  async function phase(title: string, version: 2 | 4, action: () => Promise<unknown>): Promise<void> {
    log(title);
    const startMs = performance.now();
    const calls = await underLoad(deployment, model, (calls) => action().then(() => awaitService(deployment, calls)));
    phases.push({ title, ms: performance.now() - startMs, calls });
    assert.equal(await deployment.dataVersion(), version);
    await deployment.audit(model);
    await checkTimers(deployment, version === 2 ? BILL_CENTS / 100 : BILL_CENTS);
  }

  const awaitProtocol = () =>
    cluster.until("A", "it has the newest protocol version", ({ rules }) => rules?.version === NEWEST_VERSION);

  await deployment.bootstrap("original", model, old);
  const shop: Shop = cluster.client.machine(PATIENT);
  assert.equal((await shop.do("tick", 0)).outcome, "chosen");
  assert.equal((await shop.do("billTomorrow", BILL_CENTS)).outcome, "chosen");
  await phase("Version 2 on 0.6", 2, async () => {
    await roll("ABC", "withPrevious", old);
    await deployment.awaitSwitch("withPrevious");
  });
  await deployment.paxos(["backup", backup, "--checksum"], old);
  const backedUp = [...model.rows];

  if (together) {
    await phase("This release and one file, on two nodes", 2, () => roll("AB", "moved"));
    await phase("Rollback of both", 2, () => roll("BA", "withPrevious", old));
    await phase("This release and one file", 2, () => roll("ABC", "moved").then(awaitProtocol));
  } else {
    await phase("This release", 2, () => roll("ABC", "withPrevious").then(awaitProtocol));
    await phase("One file", 2, () => roll("ABC", "moved"));
    await phase("Rollback of the file", 2, () => roll("CBA", "withPrevious"));
  }
  const current = together ? "moved" : "withPrevious";
  await phase("Version 4 on one node, and back", 2, () => roll("A", "newest").then(() => roll("A", current)));
  await phase("Conversion", 4, () => Promise.all([roll("ABC", "newest"), deployment.followMigration("newest")]));

  await deployment.paxos(["restore", backup, "--overwrite", "--delete"]);
  model.rows = backedUp;
  await phase("Conversion of the backup", 4, () => deployment.followMigration("newest"));
}

async function run(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const old = await serverOf("0.6", stack);
  await Deployment.run({ master, log }, (deployment) => scenario(deployment, old));
}

const phases: Phase[] = [];
await conclude(run(), phases);
