import { HostLookups } from "../../../src/system/platform/host_lookups.ts";
import { assertEquals, assertRejects } from "../../assert.ts";

Deno.test("DNS lookups that begin to hang wait together, and delay neither known nor new names", async () => {
  const hanging = Promise.withResolvers<string[]>();
  let dead: string[] = [];
  let asked: string[] = [];
  const lookups = new HostLookups((host) => {
    asked.push(host);
    return dead.includes(host) ? hanging.promise : Promise.resolve([`${host}${dead.length}`]);
  });
  await Promise.all(["a", "b", "c"].map((host) => lookups.find(host)));
  [dead, asked] = [["a", "b"], []];
  const first = lookups.find("a");
  const found = await Promise.all(["a", "b", "c", "d"].map((host) => lookups.find(host)));
  assertEquals(found.flat(), ["a0", "b0", "c0", "d2"]);
  assertEquals(asked, ["a", "d"]);
  hanging.reject(new Error("timed out"));
  await assertRejects(() => first, Error, "timed out");
  assertEquals(await lookups.find("c"), ["c2"]);
  await assertRejects(() => lookups.find("b"), Error, "timed out");
});
