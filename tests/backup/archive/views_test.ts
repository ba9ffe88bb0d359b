import { encodeKey } from "../../../src/machine/define/key_encoding.ts";
import { assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { SampleArchive } from "./sample.ts";

const keyOf = (key: unknown, collection = "orders") => `_machine/${collection}/${encodeKey(key)}`;

systemTest("a collection's view has its current items, with their keys as they were written", () => {
  using archive = new SampleArchive();
  archive.list({ [keyOf(-42)]: "1", [keyOf("7")]: "2", [keyOf(["main hall", 1])]: "3", [keyOf("gone")]: "4", k: "5" });
  archive.write({ [keyOf("7")]: "6" }, { [keyOf("gone")]: null, never: null });
  assertEquals(archive.query("SELECT key, typeof(key), value, revision FROM orders ORDER BY key"), [
    [-42, "integer", "1", 10],
    ["7", "text", "6", 20],
    ['["main hall",1]', "text", "3", 10],
  ]);
  const items = "SELECT collection, key, value, deleted_at FROM _items WHERE value IN ('4', '5') ORDER BY value";
  assertEquals(archive.query(items), [
    ["orders", "gone", "4", "2026-02-01T08:00:03.000Z"],
    ["", "k", "5", null],
  ]);
  assertEquals(archive.query("SELECT value, time FROM _versions WHERE key = 'gone' ORDER BY position"), [
    ["4", "2026-02-01T08:00:01.000Z"],
    [null, "2026-02-01T08:00:03.000Z"],
  ]);
  assertEquals(archive.query("SELECT revision, age_seconds > 86400 FROM _status"), [[30, 1]]);
});

systemTest("the views find a collection and a key without a scan", () => {
  using archive = new SampleArchive();
  archive.list({ [keyOf(1)]: "1" });
  const where = "WHERE collection = 'orders' AND key = 1";
  for (const query of ["orders", "orders WHERE key = 1", `_items ${where}`, `_versions ${where}`]) {
    const plan = archive.query(`EXPLAIN QUERY PLAN SELECT * FROM ${query}`).map((row) => String(row.at(-1)));
    assertEquals(plan.filter((step) => step.startsWith("SCAN")), [], query);
  }
});

systemTest("every collection gets a view, also if SQL reserves its name or ignores its case", () => {
  using archive = new SampleArchive();
  const names = ["order", "Order", "ORDER", "sqlite_master", "line-items", "x';DROP TABLE _log;--"];
  archive.list({});
  archive.write(...names.map((name) => ({ [keyOf(1, name)]: name })));
  const views = ["order", "_Order_2", "_ORDER_3", "_sqlite_master_2", "line-items"];
  assertEquals(views.map((view) => archive.query(`SELECT value FROM "${view}"`).join()), names.slice(0, -1));
  assertEquals([archive.warnings.length, archive.read().length], [3, names.length]);
});

systemTest("keys under _machine/ get no views in a cluster without a machine, where anybody may write them", () => {
  using archive = new SampleArchive();
  archive.list({ [keyOf(1)]: "1" }, "one", null);
  assertEquals(archive.query("SELECT name FROM sqlite_master WHERE name = 'orders'"), []);
});
