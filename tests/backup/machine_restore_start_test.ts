import { MachineRestore } from "../../src/backup/machine_restore.ts";
import { assert, assertEquals } from "../assert.ts";

Deno.test("a restore closes a new machine whose first build takes over just after its header was read", async () => {
  const header = '{"name":"notes","version":1}';
  const entries = [null, { text: header }];
  const kv = {
    get: () => Promise.resolve({ outcome: "value", entry: entries.shift() }),
    txn: ([{ ifValue }]: [{ ifValue?: string }]) =>
      Promise.resolve(
        ifValue === header ? { outcome: "chosen" } : { outcome: "not_chosen", cause: "condition", failedStep: 0 },
      ),
  };
  const restore = new MachineRestore({ kv } as never, {}, false, () => {});
  await restore.close();
  assert(restore.isClosed);
  assertEquals(entries, []);
});
