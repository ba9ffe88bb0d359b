// The scenarios of indexes.ts.
import assert from "node:assert/strict";
import { encodeKey } from "../../../src/machine/define/key_encoding.ts";
import { MACHINE_PREFIX } from "../../../src/machine/machine_keys.ts";
import { until } from "../../support/until.ts";
import { awaitService } from "./load.ts";
import { connectShop } from "./model.ts";
import type { ScenarioRun } from "./scenario_run.ts";
import { type Row, VICTIM } from "./shop.ts";

const VICTIM_KEY = `${MACHINE_PREFIX}orders/${encodeKey(VICTIM)}`;
/** The build `strictKey` cannot index it. */
const REFUND: Row = [VICTIM, 0, -500];

export async function changes(run: ScenarioRun): Promise<void> {
  const { deployment, model } = run;
  await deployment.bootstrap("first", model);
  await run.phase("New index", () => deployment.roll("ABC", "twoIndexes"));
  await run.phase("Changed function", () => deployment.roll("ABC", "changedKey"));
  await run.phase("Rollback of the function", () => deployment.roll("CBA", "twoIndexes"));
  assert.equal(await deployment.dataVersion(), 1);
  await run.phase("Renamed field", async () => {
    await deployment.roll("ABC", "renamedField");
    await deployment.followMigration("renamedField");
  });
}

export async function badItem(run: ScenarioRun): Promise<void> {
  const { deployment, model } = run;
  const { client, names } = deployment.cluster;

  async function expectFinding(name: string, code: string, readyz: 200 | 503): Promise<void> {
    const text = await run.finding(name, code);
    for (const part of ["orders.byPrice", VICTIM_KEY, "the price is negative"]) {
      assert(text.includes(part), `the finding lacks "${part}"`);
    }
    await deployment.awaitReadyz(name, readyz);
  }

  /** The old build writes the item while it still has a majority, and goes on serving once it has lost that. */
  async function breakIndex(): Promise<{ old: string; updated: string[] }> {
    const old = await deployment.leader();
    const updated = names.filter((name) => name !== old);
    await deployment.roll(updated.slice(0, 1), "strictKey");
    const shop = connectShop(client, { node: old });
    await until("the old node has run the command", () => shop.do("fill", [REFUND]), {
      holds: () => true,
      retryErrors: true,
    });
    model.rows[VICTIM] = REFUND;
    await deployment.deploy(updated.slice(1), "strictKey");
    for (const name of updated) await expectFinding(name, "index_failed", 503);
    return { old, updated };
  }

  async function repair(): Promise<void> {
    const found = await client.kv.get(VICTIM_KEY);
    assert(found.outcome === "value" && found.entry?.text, "the item cannot be read");
    const item = JSON.stringify({ customer: 0, price: 5 });
    await deployment.paxos(["kv", "put", "--repair", VICTIM_KEY, item, "--expect", found.entry.text]);
    model.rows[VICTIM] = [VICTIM, 0, 500];
    for (const name of names) {
      await deployment.cluster.until(name, "no finding is left", ({ troubles }) => troubles.length === 0);
      await deployment.awaitReadyz(name, 200);
    }
  }

  await deployment.bootstrap("twoIndexes", model);
  await run.phase("Bad item, and rollback", async (calls) => {
    const { updated } = await breakIndex();
    await awaitService(deployment, calls);
    await deployment.roll(updated, "twoIndexes");
  });
  await repair();
  await run.phase("Bad item, and repair", async (calls) => {
    await breakIndex();
    await awaitService(deployment, calls);
    await repair();
  });
  await deployment.roll(names, "twoIndexes");
  await run.phase("Bad item with no old node left, and repair", async (calls) => {
    const { old } = await breakIndex();
    await deployment.roll([old], "strictKey");
    for (const name of names) await expectFinding(name, "index_halted", 200);
    await until("the index is refused", () => calls.some(({ failure }) => failure?.includes("byPrice has failed")));
    await repair();
  }, ({ name }) => name === "byPrice");
}
