import { Resources } from "../../../src/system/platform/resources.ts";
import { assertEquals, assertRejects } from "../../assert.ts";

Deno.test("resources are released in reverse order after a failure, even if one release fails too", async () => {
  const released: number[] = [];
  const build = (resources: Resources) => {
    resources.adopt(1, (one) => released.push(one));
    resources.adopt(2, () => Promise.reject(new Error("stuck")));
    resources.adopt(3, async (three) => released.push(await three));
    return Promise.reject(new Error("failed"));
  };
  await assertRejects(() => Resources.acquire(build), Error, "stuck");
  assertEquals(released, [3, 1]);
});

Deno.test("resources are kept after a success, and released only once", async () => {
  let count = 0;
  const kept = await Resources.acquire((resources) => Promise.resolve(resources.adopt(resources, () => count++)));
  assertEquals(count, 0);
  await kept.release();
  await kept.release();
  assertEquals(count, 1);
});
