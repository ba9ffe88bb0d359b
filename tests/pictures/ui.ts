// A screenshot of the page at /ui, on a real cluster with sample keys.
import { sleep } from "../support/until.ts";
import { FAILED_JOB, visit } from "../server/ui/visit.ts";

/** Long enough for the charts to have a line. */
const LOAD_MS = 60_000;

export async function screenshotUi(file: URL): Promise<void> {
  await using tab = await visit({ hasEvents: true });
  const { http, page, client: { kv }, sees } = tab;
  for (const key of ["shop/dark-mode", "shop/new-checkout"]) await kv.put(key, "on");
  for (const value of ["off", "on"]) await kv.put("shop/beta", value);
  await kv.put("shop/web-1", "up", { ttlMs: 600_000 });
  await kv.txn([{ ...FAILED_JOB, key: "shop/nightly-report" }]);
  await page.setViewportSize({ width: 1280, height: 760 });
  await page.goto(http.url("/ui/"));
  for (const name of ["shop/", "beta"]) await tab.follow(name);
  for (const endMs = performance.now() + LOAD_MS; performance.now() < endMs; await sleep(20)) {
    await http.ask("PUT", "/values/load", { body: "x" });
  }
  await sees("#versions", /on.*off/);
  await sees("#jobs", "shop/nightly-report");
  await sees("#leases", "shop/web-1");
  Deno.writeFileSync(file, await page.screenshot({ fullPage: true }));
}
