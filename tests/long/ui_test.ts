// The page at /ui with odd data, failures, a proxy and other sites.
import { assert, assertEquals, assertRejects } from "../assert.ts";
import { TestTokens } from "../server/http/access.ts";
import { chromiumTest, closeBrowser } from "../learn/lab/browser.ts";
import { sleep } from "../support/until.ts";
import { FAILED_JOB, visit } from "../server/ui/visit.ts";

Deno.test.afterAll(closeBrowser);

const LOOPBACK = { hostname: "127.0.0.1", port: 0, onListen: () => {} };

chromiumTest("the page shows odd keys, and binary, large and deleted values", async () => {
  await using tab = await visit();
  const { http, page, client: { kv }, sees, follow } = tab;
  const labels = {
    "": '""',
    "..": "..",
    "a+b &#?%\\": "a+b &#?%\\",
    "x\n": '"x\\n"',
    "\u202e": '"\\u{202e}"',
    "é😀": "é😀",
  };
  for (const [index, key] of [...Object.keys(labels), "\ud800", "d//"].entries()) await kv.put(key, `value ${index}`);
  const bytes = new Uint8Array(700_000).fill(255);
  await kv.put("binary", bytes);
  await kv.put("large", "x".repeat(1_000_000));
  await page.goto(http.url("/ui"));
  for (const [index, label] of Object.values(labels).entries()) {
    await follow(label);
    await sees("#versions", new RegExp(`value ${index}.*(no older|history reaches back)`));
  }
  await sees("li", "no URL can name this key");
  await follow("large");
  await sees("#versions", "1 MB · only the start is shown");
  await follow("binary");
  await sees("pre", "ff ff");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Download").click()]);
  assertEquals(Deno.readFileSync(await download.path()), bytes);
  await kv.delete("binary");
  await sees("#versions", /does not exist.*deleted.*ff ff/);
  for (const name of ["d/", "/", "d//"]) await follow(name);
  await sees("pre", "value 7");
});

chromiumTest("the page lists keys in pages, shows leases, and searches a large store for jobs on request", async () => {
  await using tab = await visit();
  const { http, page, client: { kv }, sees } = tab;
  for (let from = 1000; from < 2200; from += 50) {
    await kv.txn(Array.from({ length: 50 }, (_, at) => ({ op: "set", key: `k${from + at}`, value: "" })));
  }
  await kv.txn([{ ...FAILED_JOB, key: "z/job" }]);
  await kv.put("leased", "", { ttlMs: 600_000 });
  await page.goto(http.url("/ui/"));
  await sees("#leases", /of 10 min.*leased/);
  await tab.follow("Next page");
  await sees("li", "k1100");
  await sees("#jobs", /None found.*Only the first keys/);
  await page.getByText("Search all keys").click();
  await sees("#jobs", "failed with exit code 7");
  await kv.delete("z/job");
  await sees("#jobs", "None found");
  await page.getByLabel("Prefix").pressSequentially("k219");
  await sees("ul", /^k2190.*k2199$/);
});

chromiumTest("the page throttles its reads of a busy store, and makes none while it is hidden", async () => {
  await using tab = await visit();
  const { http, page, client: { kv }, requests } = tab;
  const startMs = performance.now();
  await page.goto(http.url("/ui/"));
  for (let count = 0; count <= 300; count++) await kv.put(`k${999 - count}`, "");
  await tab.sees("li", "k699");
  assert(requests.filter((url) => url.includes("/values")).length <= 1 + (performance.now() - startMs) / 1000);
  const hide = (value: boolean) =>
    page.evaluate(`Object.defineProperty(document, "hidden", { value: ${value}, configurable: true });
      document.dispatchEvent(new Event("visibilitychange", { bubbles: true }))`);
  await hide(true);
  await kv.put("after", "");
  requests.length = 0;
  // Longer than any pause of the page.
  await sleep(3500);
  assertEquals(requests, []);
  await hide(false);
  await tab.sees("li", "after");
});

chromiumTest("the page reports a silent member, a lost quorum and an unreachable node, and recovers", async () => {
  await using tab = await visit();
  const { http, page, sees } = tab;
  await http.ask("PUT", "/values/k", { body: "kept" });
  await page.goto(http.url("/ui/#key=k"));
  http.servers.running.get("C")!.stop();
  await sees("#overview", /Degraded.*no answer/);
  http.servers.running.get("B")!.stop();
  await sees("#overview", "No quorum");
  await sees("#keys", /own copy.*kept/);
  await page.context().setOffline(true);
  await sees("#overview", "The node does not answer");
  await page.context().setOffline(false);
  await http.servers.start("B");
  await tab.client.kv.put("k", "again", { timeoutMs: 60_000 });
  await sees("#versions", /again.*kept/);
});

chromiumTest("the page works behind a proxy's path, with and without a secure context, and signs out", async () => {
  await using tab = await visit({ tokens: TestTokens.only("sesame") });
  const { http, page, sees } = tab;
  await tab.client.kv.put("proxied", "");
  const stop = new AbortController();
  await using proxy = Deno.serve(LOOPBACK, ({ url, headers }) => {
    const path = url.split("/paxos")[1];
    const missing = new Response(null, { status: 404 });
    return path
      ? fetch(http.url(path), { headers, redirect: "manual", signal: stop.signal }).catch(() => missing)
      : missing;
  });
  using _ = { [Symbol.dispose]: () => stop.abort() };
  for (const [host, path] of [["127.0.0.1", "/"], ["insecure.test", "/ui"]]) {
    await page.goto(`http://${host}:${proxy.addr.port}/paxos${path}`);
    await tab.signIn("wrong");
    await sees("form", "does not accept");
    await tab.signIn("sesame");
    await sees("li", "proxied");
    await page.reload();
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.reload();
    await sees("form", "needs a token");
  }
  assertEquals(tab.requests.filter((url) => !url.includes("/paxos/")), []);
});

chromiumTest("a site on another port can only link to the page, and no value runs as a script or page", async () => {
  await using tab = await visit();
  const { http, page, client: { kv } } = tab;
  await kv.put("script", "globalThis.hasRun = true");
  await kv.put("page", "<html><script>globalThis.hasRun = true</script>");
  const html = `<script src="${http.url("/values/script")}"></script><iframe src="${http.url("/ui/")}"></iframe>
    <a href="${http.url("/ui")}">cluster</a>`;
  await using other = Deno.serve(LOOPBACK, () => new Response(html, { headers: { "content-type": "text/html" } }));
  // The refused frame logs a violation.
  page.removeAllListeners("console");
  await page.goto(`http://127.0.0.1:${other.addr.port}/`);
  assertEquals(await page.evaluate("globalThis.hasRun"), undefined);
  assert(!tab.requests.some((url) => url.endsWith("ui.js")));
  await tab.follow("cluster");
  await tab.sees("li", "script");
  assertEquals(await page.evaluate(`import("${http.url("/values/script")}").catch(() => "refused")`), "refused");
  assertEquals(await page.evaluate('fetch("../values/k", { method: "PUT" }).then(({ status }) => status)'), 403);
  await page.goto(http.url("/values/page"));
  assertEquals(await page.evaluate("[document.contentType, globalThis.hasRun]"), ["text/plain", undefined]);
  await assertRejects(() => page.goto(http.url("/v1/kv/page?raw")), Error, "Download is starting");
});
