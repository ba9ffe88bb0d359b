// Restores of backups that record another build than the nodes have, or none.
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { NewNotes, OldNotes, RenamedNotes } from "../machine/releases.ts";
import { systemTest } from "../permissions.ts";
import { fileOf, start } from "./backup_cluster.ts";

const REPLACE = ["--overwrite", "--delete"];

async function oldBackup(): Promise<string> {
  await using cluster = await start(OldNotes, undefined, 2);
  await cluster.call("add", "a");
  return await cluster.backup();
}

systemTest("after a restore of another build's backup, the nodes' build takes over if it fits", async (t) => {
  const backup = await oldBackup();
  const { "_machine/.layout": _, ...items } = JSON.parse(backup).values;
  const withoutRecord = fileOf(items, { backup_machine: "notes" });

  await t.step("restore ends when it has, with and without a record", async () => {
    await using cluster = await start(NewNotes, undefined, 2);
    const nodes = [...cluster.servers.running.values()].map(({ node }) => node);
    for (const file of [backup, withoutRecord]) {
      await cluster.restore(0, file, ...REPLACE);
      assert(nodes.every(({ state }) => state.dataVersion!.blocker === null));
      assertEquals(await cluster.client.connect(NewNotes).ask("count"), "new 1");
      await cluster.servers.until("it is recorded", () => nodes.every(({ state }) => state.dataVersion!.isOwn));
    }
  });

  await t.step("it also does after recover", async () => {
    await using cluster = await start(NewNotes, backup, 2);
    assertEquals(await cluster.client.connect(NewNotes).ask("count"), "new 1");
  });

  await t.step(
    "a forced restore fails with the reason if it does not fit, and a repair lets it take over",
    async () => {
      await using cluster = await start(RenamedNotes, undefined, 2);
      const printed = await cluster.restore(1, backup, ...REPLACE, "--force");
      for (const part of ["the items are written", "does not fit", "_machine/notes/a"]) {
        assertStringIncludes(printed, part);
      }
      await cluster.run(0, ["kv", "put", "--repair", "_machine/notes/a", '{"body":"a"}', "--expect", '{"text":"a"}']);
      assertEquals(await cluster.client.connect(RenamedNotes).ask("count"), "renamed 1");
    },
  );
});
