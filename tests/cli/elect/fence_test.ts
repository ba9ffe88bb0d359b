import { DatabaseSync } from "node:sqlite";
import { assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

systemTest("the SQL in elect.md rejects a stale fencing token", () => {
  const text = Deno.readTextFileSync(new URL("../../../src/docs/guides/elect.md", import.meta.url));
  const [create, update] = [...text.matchAll(/^```sql\n([^]*?)^```/gm)].map(([, sql]) => sql!);
  using database = new DatabaseSync(":memory:");
  database.exec(create!);
  const changes = (fence: number) => database.prepare(update!.replaceAll("7", String(fence))).run().changes;
  assertEquals([7, 7, 9, 7, 8, 9].map(changes), [1, 1, 1, 0, 0, 1]);
});
