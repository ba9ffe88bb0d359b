// Failures of unlock and close. They must not skip the other steps, hide an error, or fail a clean exit.
import { runNode } from "../../../src/embed/run_node.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { StateStore } from "../../../src/system/storage/state_store.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

/**
 * Makes these calls fail on all files until it is disposed of. Like close(2), a failed close still frees the
 * descriptor.
 */
function failing(...calls: readonly ("close" | "unlockSync")[]): Disposable {
  const { prototype } = Deno.FsFile;
  const { close, unlockSync } = prototype;
  for (const call of calls) {
    prototype[call] = function (this: Deno.FsFile) {
      if (call === "close") close.call(this);
      throw new Error(`planted failure of ${call}`);
    };
  }
  return { [Symbol.dispose]: () => void Object.assign(prototype, { close, unlockSync }) };
}

for (const calls of [["unlockSync"], ["close"], ["unlockSync", "close"]] as const) {
  systemTest(`a node stops cleanly and restarts with its data after a failure of ${calls.join(" and ")}`, async () => {
    using directory = temporaryDirectory("paxos-closing-");
    {
      await using node = await runNode({ stateDir: directory.path });
      await node.client.kv.put("colour", "green");
      using _faults = failing(...calls);
      assertEquals(await node.stop(), null);
    }
    await using node = await runNode({ stateDir: directory.path });
    const read = await node.client.kv.get("colour");
    assertEquals("entry" in read && read.entry?.text, "green");
  });
}

systemTest("a failed close does not hide that the node is already running", () => {
  using directory = temporaryDirectory("paxos-closing-");
  const store = StateStore.open(`${directory.path}/A.json`);
  using _faults = failing("close");
  assertThrows(() => StateStore.open(store.path), StateError, "already running");
  store.close();
});
