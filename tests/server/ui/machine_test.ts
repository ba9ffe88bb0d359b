import { assertEquals } from "../../assert.ts";
import { chromiumTest, closeBrowser } from "../../learn/lab/browser.ts";
import { failOnce, Hall, HOSTILE } from "../../machine/actions/hall.ts";
import { TestTokens } from "../http/access.ts";
import { visit } from "./visit.ts";

Deno.test.afterAll(closeBrowser);

chromiumTest("the page lists items and failed actions as text, within a token's rights", async () => {
  const tokens = new TestTokens({ all: { read: [""] }, notes: { read: ["_machine/notes/"] } });
  await using tab = await visit({ tokens, createMachine: () => new Hall() });
  const { page, sees, follow, client } = tab;
  await client.connect(Hall).do("seat", { hall: "main hall", count: 30, guest: HOSTILE });
  await failOnce(client, "mail", 27);
  await failOnce(client, "hook", 1);
  await page.goto(tab.http.url("/ui/"));
  await tab.signIn("all");

  await sees("#collections nav", "seats 30");
  await sees("#collections tr", '["main hall",25]"<img src=x');
  await page.locator("#collections").getByRole("link", { name: "Next page" }).click();
  await sees("#collections tr", '["main hall",26]');
  await page.getByLabel("Key of an item").fill("main hall, 7");
  await follow('["main hall",7]');
  await sees("#item pre", '{"guest":"<img');
  assertEquals(await page.locator("#collections tbody tr").count(), 1);

  await follow("See why");
  await sees("#timers tr", /hook1 of .*<img src=x/);
  await sees("#backlogs tr", "mail00027");
  await follow("27");
  await sees("#timers tr", /mail1 of 1.*<img src=x/);
  await sees("#timers code", "paxos machine retry mail");
  assertEquals(await page.locator("#timers tbody tr").count(), 25);
  await page.locator("#timers").getByRole("link", { name: "Next page" }).click();
  await sees("#timers a", "First page");
  assertEquals(await page.locator("#timers tbody tr").count(), 2);
  await page.setViewportSize({ width: 360, height: 740 });
  assertEquals(await page.evaluate("document.documentElement.scrollWidth"), 360, "the page fits on a phone");
  assertEquals(await page.locator("main img").count(), 1);

  await page.getByRole("button", { name: "Sign out" }).click();
  await tab.signIn("notes");
  await sees("#collections nav", /^notes 0$/);
  await page.evaluate('location.hash = "kind=action&name=mail&state=failed"');
  await sees("#backlogs tr", /^\(other\).*27/);
  await sees("#timers .problem", "_machine/.timers");
  assertEquals(await page.getByText("<img").count(), 0);
});
