import { FollowingNode } from "../../../src/mod.ts";
import type { Input } from "../../../src/node/ports.ts";
import { SPACE_CHANGED } from "../../../src/node/replication/space_guard.ts";
import type { FileSystem } from "../../../src/system/storage/atomic_file.ts";
import { REAL_HOST } from "../../../src/system/storage/state_store.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";

systemTest("a node that releases its disk reserve logs that, and measures its free space at once", async () => {
  await using servers = new Servers();
  let failures = 0;
  let hasMeasured = false;
  const openSync: FileSystem["openSync"] = (path, mode) => {
    const file = Deno.openSync(path, mode);
    const { writeSync } = file;
    file.writeSync = (bytes) => {
      if (/A\..*journal\.json$/.test(path) && failures-- > 0) {
        throw Object.assign(new Error("planted"), { code: "ENOSPC" });
      }
      return writeSync.call(file, bytes);
    };
    return file;
  };
  class ObservedNode extends FollowingNode {
    override step(input: Input): void {
      hasMeasured ||= input.kind === "timer" && input.name === SPACE_CHANGED;
      super.step(input);
    }
  }
  await servers.start("A", { machine: { ...REAL_HOST, files: { ...Deno, openSync } }, nodeClass: ObservedNode });
  await Promise.all(["B", "C"].map((name) => servers.start(name)));
  const client = await servers.client();
  await client.propose("first", { node: "A" });
  await client.propose("second", { node: "A" });
  Deno.writeTextFileSync(servers.stateFile("A").replace(/json$/, "reserve"), "");
  failures = 1;
  assertEquals((await client.propose("x".repeat(200_000), { node: "A" })).outcome, "chosen");
  assert(servers.events.some(([, event]) => event.kind === "trouble" && event.text.includes("deleted its reserve")));
  assert(hasMeasured);
});
