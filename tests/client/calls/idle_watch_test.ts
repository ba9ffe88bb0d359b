// Idle watchers of the library, with real servers in virtual time.
import { assertEquals } from "../../assert.ts";
import { Site } from "../../operator/site.ts";
import { Volume } from "../../operator/volume.ts";
import { longTest, repeatedTest } from "../../permissions.ts";

for (const master of [false, true]) {
  for (const fault of ["a power cut of all nodes", "a refill of each node"]) {
    const test = master ? repeatedTest : longTest;
    test(`idle watchers get no gap from ${fault}, ${master ? "with" : "without"} a master`, async () => {
      using site = new Site({ seed: 1, master });
      await site.run(async () => {
        await site.bootstrap();
        await site.sleep(10_000);
        using client = await site.client();
        const updates = client.kv.watch("quiet", { from: 0 });
        await updates.next();
        const update = updates.next().catch(site.fail);
        const event = client.watch({ key: "quiet" }).next();
        await site.sleep(1000);
        for (let count = 0; count < 9; count++) await client.kv.put("other", "x".repeat(1_000_000));
        await site.sleep(1000);
        const isRefill = fault.includes("refill");
        for (const names of isRefill ? site.names.map((name) => [name]) : [site.names]) {
          for (const name of names) await site.stop(site.node(name), isRefill ? "kill" : "power");
          for (const name of names) await site.start(name, isRefill ? new Volume() : undefined);
          await site.healthy();
          await site.sleep(40_000);
        }
        await client.kv.put("quiet", "new");
        assertEquals([(await update)?.value?.written[0]?.text, (await event).value?.kind], ["new", "update"]);
      });
    });
  }
}
