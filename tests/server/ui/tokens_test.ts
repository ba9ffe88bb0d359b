import { machine } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { TestTokens } from "../http/access.ts";
import { chromiumTest, closeBrowser } from "../../learn/lab/browser.ts";
import { FakeTerminal, paxos } from "../../cli/fake_terminal.ts";
import { failOnce, Hall } from "../../machine/actions/hall.ts";
import { visit } from "./visit.ts";

Deno.test.afterAll(closeBrowser);

chromiumTest("the page shows which resources are nearly exhausted, and what each token uses", async () => {
  const tokens = new TestTokens({
    shop: { write: ["shop/"], maxBytes: 20_000, maxLeases: 5 },
    mail: { write: ["m/"] },
  });
  await using tab = await visit({ tokens });
  const { http, http: { servers }, page, sees } = tab;
  const config = `${servers.directory}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }));
  assertEquals((await paxos(["quota", "10kB"], new FakeTerminal(null, { PAXOS_CONFIG: config }))).code, 0);
  await http.ask("PUT", "/values/shop/k?ttl=1h", { body: "x".repeat(10_000), authorization: "Bearer shop" });

  await page.goto(http.url("/"));
  await tab.signIn("mail");
  await sees("#overview h2", "Needs attention");
  await sees("#overview p", /the store holds .* raise the quota/);
  const cells = await page.locator("#overview tr", { hasText: "shop" }).locator("td").allTextContents();
  assertEquals(cells.slice(0, 4), ["shop", "10.1 kB of 20 kB", "1", "1 of 5"]);
  await page.setViewportSize({ width: 360, height: 740 });
  assertEquals(await page.evaluate("document.documentElement.scrollWidth"), 360, "the page fits on a phone");

  await tab.client.kv.delete("shop/k");
  await sees("#overview h2", "Healthy");
});

chromiumTest("the page shows the calls that the token may make, with their names as text", async () => {
  const Machine = machine({ name: "m", collections: {}, commands: { "<b>add": () => 1, hidden: () => 2 } });
  const tokens = new TestTokens({ shop: { write: ["_machine/commands/<b>add/"] } });
  await using tab = await visit({ tokens, createMachine: () => new Machine() });
  await tab.client.connect(Machine).do("<b>add");
  await tab.page.goto(tab.http.url("/ui/"));
  await tab.signIn("shop");
  await tab.sees("#machine tr", "<b>addcommand1");
  assertEquals(await tab.page.getByText("hidden").count(), 0);
});

chromiumTest(
  "the page says that a view is partial, names nothing beyond it, and follows the token's rights",
  async () => {
    const reading = (...read: string[]) => ({ viewer: { read } });
    const tokens = new TestTokens(reading("_machine/notes/"));
    await using tab = await visit({ tokens, createMachine: () => new Hall() });
    const { page, sees, client } = tab;
    await client.connect(Hall).do("later", 0);
    await failOnce(client, "mail", 1);
    await page.goto(tab.http.url("/ui/"));
    await tab.signIn("viewer");
    await sees("#overview p", /1 action has failed.*1 timer has failed/);
    assertEquals(/mail|hook|crash|seats/.exec((await page.locator("main").textContent())!), null);
    await sees("main > p", "Partial view: this token may read only _machine/notes/");

    await page.evaluate('location.hash = "collection=seats"');
    await sees("#collections .problem", "Permission denied");
    tokens.replace(reading("_machine/s", "_machine/seats/"));
    await sees("#collections nav", /^seats 0$/);
    assertEquals(await page.getByText("Permission denied").count(), 0);

    tokens.replace(reading(""));
    await sees("#overview p", "has failed (mail)");
    assertEquals(await page.getByText("Partial view").count(), 0);
  },
);
