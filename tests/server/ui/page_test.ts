import { uiFiles } from "../../../src/server/http/ui_files.ts";
import { Counts } from "../../../src/server/http/counts.ts";
import { uiResponse } from "../../../src/server/http/ui_route.ts";
import { observe } from "../../../src/server/ui/jobs.ts";
import { observedSeconds } from "../../../src/server/ui/plots.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { TestTokens } from "../http/access.ts";
import { HttpCluster } from "../http/service.ts";
import { chromiumTest, closeBrowser } from "../../learn/lab/browser.ts";
import { systemTest } from "../../permissions.ts";
import { FAILED_JOB, visit } from "./visit.ts";

Deno.test.afterAll(closeBrowser);

systemTest("the node serves only the page's files, and lists folders and jobs in pages", async () => {
  await using http = await HttpCluster.start({ ui: uiFiles });
  for (const path of ["/", "/ui/src/ui/none.ts", "/ui/src/version.ts", "/ui/..%2Fdeno.json"]) {
    assertEquals((await http.ask("GET", path))[0], 404, path);
  }
  const { url, headers } = await fetch(http.url("/ui"), { method: "HEAD" });
  assertEquals(url, http.url("/ui/"));
  assertStringIncludes(headers.get("content-security-policy")!, "frame-ancestors 'none'");

  const { kv } = await http.servers.client();
  await kv.txn([...["a/1", "a/2", "b"].map((key) => ({ op: "set", key, value: "" } as const)), {
    ...FAILED_JOB,
    key: "c/j",
  }]);
  const pagesOf = async (path: string): Promise<unknown[]> => {
    const response = await fetch(new URL(path, http.url("/")));
    const next = /<(.*)>/.exec(response.headers.get("link") ?? "")?.[1];
    return [await response.json(), ...next ? await pagesOf(next) : []];
  };
  assertEquals(await pagesOf("/values?prefix=&keys&separator=/&limit=1"), [["a/"], ["b"], ["c/"]]);
  assertEquals((await http.ask("GET", "/values?prefix=&separator=/"))[0], 400);
  const pages = await pagesOf("/jobs?limit=2") as Record<string, unknown>[][];
  assertEquals(pages.map((jobs) => jobs.map((job) => [job.key, job.holder, job.exit_code])), [[], [[
    "c/j",
    "web-1",
    7,
  ]]]);
});

Deno.test("the period of a plot's peak counts only the time in which the page observed the node", () => {
  const at = (seconds: number, uptime = seconds) => ({
    atMs: 1000 * seconds,
    metrics: new Map([["uptime_seconds", uptime]]),
  });
  assertEquals(observedSeconds([at(500)]), 0);
  assertEquals(observedSeconds([at(500), at(502), at(504)]), 4);
  assertEquals(observedSeconds([at(500), at(502), at(560), at(562)]), 4);
  assertEquals(observedSeconds([at(500), at(502, 1), at(504, 3)]), 2);
});

Deno.test("the plotted counter of writes includes every update of a chosen entry", () => {
  const counts = new Counts();
  for (const entry of [{ operations: [{}, {}] as never }, {}]) {
    counts.add({ kind: "chosen", instanceNumber: 1, entry, results: [] });
  }
  assertEquals(counts.updates, 2);
});

Deno.test("/ui says why its files cannot be loaded", async () => {
  const response = await uiResponse(() => Promise.reject(new Error("no permission")), "/ui/");
  assertEquals([response.status, response.body], [503, "no permission\n"]);
});

Deno.test("the page shows an election's holder as running only after a recent renewal", () => {
  const job = {
    key: "k",
    kind: "service",
    holder: "h",
    state: "claimed",
    run: null,
    result: null,
    exit_code: null,
  } as const;
  const first = observe(undefined, { ...job, revision: 1, ttl_ms: 5000 }, 0);
  const stateAt = (ms: number, revision: number, ttl_ms: number | null = 5000) =>
    observe(first, { ...job, revision, ttl_ms }, ms).state;
  assertEquals([stateAt(3000, 1), stateAt(3000, 2), stateAt(6000, 1)], ["claimed", "running", "silent"]);
  assertEquals(stateAt(60_000, 2), "claimed", "the tab was hidden");
  assertEquals(stateAt(3000, 2, null), "claimed", "the key lease has ended");
});

chromiumTest("the page signs in, shows a token's keys live and as text, and clears when it is removed", async () => {
  const tokens = new TestTokens({ sesame: { name: "viewer", read: ["app/"] } });
  await using tab = await visit({ tokens });
  const { http, page, client: { kv }, sees } = tab;
  await kv.put("app/<b>", "<img src=x onerror=alert(1)>");
  await page.goto(http.url("/"));
  await tab.signIn("sesame");
  await sees("#overview", "as seen by node A");
  await tab.follow("<b>");
  await sees("pre", "<img src=x");
  await kv.put("app/<b>", "second");
  await sees("#versions", /second.*History.*<img src=x/);
  assert(![page.url(), ...tab.requests].some((url) => url.includes("sesame")));
  assertEquals(await page.context().cookies(), []);

  tokens.replace({});
  await sees("form", "does not accept that token");
  assertEquals([await page.locator("section").count(), await page.evaluate("sessionStorage.length")], [0, 0]);
});
