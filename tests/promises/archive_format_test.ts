// `archive_1/archive.db` was written when format 1 was introduced, and must never change.
import { assertEquals } from "../assert.ts";
import { paxos } from "../cli/fake_terminal.ts";
import { itemsOf, SampleArchive } from "../backup/archive/sample.ts";
import { systemTest } from "../permissions.ts";

systemTest("an archive of format 1 keeps its points and views, and can be continued", async () => {
  using archive = new SampleArchive();
  archive.writer[Symbol.dispose]();
  Deno.copyFileSync(new URL("archive_1/archive.db", import.meta.url), archive.path);
  archive.writer = archive.open();
  [archive.revision, archive.time] = [10, archive.writer.last!.time];
  archive.write({ later: "key" });
  assertEquals((await paxos(["verify", archive.path])).code, 0);
  const first = { "_machine/": '{"name":"shop","version":1}', "_machine/orders/a%20shop!#a7!": '{"euros":1}' };
  const odd = { "nul\0": "\ud800", "bytes": { value: "/w==", binary: true as const, flags: "7" } };
  assertEquals(archive.read("20/1"), itemsOf({ ...first, ...odd, gone: "1" }));
  assertEquals(archive.read("2026-02-01 08:00:03Z"), itemsOf({ ...first, ...odd }));
  assertEquals(archive.read("latest"), itemsOf({ other: "cluster", later: "key" }));
  const columns = (view: string) => archive.query(`SELECT name FROM pragma_table_info('${view}')`).join(" ");
  assertEquals(["orders", "_items", "_versions", "_status"].map(columns), [
    "key value revision time store_key",
    "collection key value revision time deleted_at store_key is_binary flags",
    "collection key value revision time position store_key is_binary flags",
    "revision time age_seconds",
  ]);
  assertEquals(archive.query("SELECT key, value, deleted_at FROM _items WHERE collection = 'orders'"), [
    ['["a shop",7]', '{"euros":1}', "2026-02-01T08:00:04.000Z"],
  ]);
});
