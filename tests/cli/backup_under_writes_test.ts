import type { KvStep } from "../../src/client/kv/types.ts";
import { assert, assertEquals } from "../assert.ts";
import { longTest, repeatedTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { backupOf, bulk, succeed } from "./backup_commands.ts";

/** Backups follow each other until the writers have used this many instances. */
const MIN_INSTANCES = 10;

async function backUpUnderWrites(bulkKeys: number): Promise<void> {
  await using servers = await startStore();
  const accounts = ["a0", "a1", "a2", "z0", "z1", "z2"];
  const initial = { ...bulk(bulkKeys), ...Object.fromEntries(accounts.map((key) => [key, "100"])) };
  await succeed(servers, "restore - --timeout 20", initial);
  const { kv } = await servers.client();
  const log: [instance: number, steps: KvStep[]][] = [];
  let isWriting = true;
  const writers = [0, 1, 2].map(async (writer) => {
    for (let moved = 1; isWriting; moved++) {
      const [from, to] = moved % 2 === 0 ? "az" : "za";
      const steps: KvStep[] = [
        { op: "set", key: `a${writer}`, value: String(100 - moved) },
        { op: "set", key: `z${writer}`, value: String(100 + moved) },
        { op: "delete", key: `${from}/token${writer}` },
        { op: "set", key: `${to}/token${writer}`, value: "" },
      ];
      const outcome = await kv.txn(steps, { timeoutMs: 20_000 });
      assert(outcome.outcome === "chosen");
      log.push([outcome.instanceNumber, steps]);
    }
  });
  const backups = [];
  try {
    // A slow disk may hold the writers up for a whole backup.
    do {
      assert(backups.length < 200, "the writers make no progress");
      backups.push(await backupOf(servers));
    } while (backups.at(-1).instance < backups[0].instance + MIN_INSTANCES);
  } finally {
    isWriting = false;
    await Promise.all(writers);
  }
  for (const { instance, values } of backups) {
    assertEquals(accounts.reduce((sum, key) => sum + Number(values[key]), 0), 600);
    const expected = { ...initial };
    for (const step of log.flatMap(([chosenAt, steps]) => chosenAt < instance ? steps : [])) {
      if (step.op === "set") expected[step.key] = step.value as string;
      else if (step.op === "delete") delete expected[step.key];
    }
    assertEquals(values, expected);
  }
}

// Three pages, so that one is neither the first nor the last.
longTest("a backup is a consistent snapshot although transactions run between its pages", () => backUpUnderWrites(110));
repeatedTest("a backup of five pages is a consistent snapshot while transactions run", () => backUpUnderWrites(210));
