// Moving through the panels and collections of the page, on a laptop and on a phone.
import { collection, machine } from "../../../src/machine/machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { chromiumTest, closeBrowser } from "../../learn/lab/browser.ts";
import { failOnce, Hall } from "../../machine/actions/hall.ts";
import { type Tab, visit } from "./visit.ts";

Deno.test.afterAll(closeBrowser);

const LONG_FIELD = "preferredDeliveryWindowStartInLocalTime";

const Store = machine({
  name: "store",
  collections: { orders: collection<number, object>(), paths: collection<string, string>() },
  commands: {
    fill({ orders, paths }) {
      for (let number = 1; number <= 60; number++) orders.set(number, { [LONG_FIELD]: "noon" });
      paths.set("a b/c", "deep");
    },
  },
});

const linkIn = ({ page }: Tab, panel: string, name: string) =>
  page.locator(panel).getByRole("link", { name, exact: true }).first();

async function isOnScreen({ page }: Tab, selector: string): Promise<boolean> {
  const { y } = (await page.locator(selector).first().boundingBox())!;
  return y >= 0 && y < page.viewportSize()!.height;
}

chromiumTest("a link or search in one panel leaves the others as they are", async () => {
  await using tab = await visit({ createMachine: () => new Hall() });
  const { page, sees, client } = tab;
  await client.connect(Hall).do("seat", { hall: "a", count: 30 });
  await failOnce(client, "mail", 1);
  await page.goto(tab.http.url("/ui/#collection=seats&kind=action&state=failed"));
  await linkIn(tab, "#collections", "Next page").click();
  await sees("#collections tr", '["a",26]');
  const keeps = async (keys: string) => {
    await sees("#keys", keys);
    assertEquals(await page.locator("#collections tbody tr").count(), 5);
    assert(await page.locator("#timers tbody").isVisible());
    assert(/collection=seats/.test(page.url()) && /state=failed/.test(page.url()), page.url());
  };
  await linkIn(tab, "#keys", "_machine/").click();
  await keeps("seats/");
  assert(await isOnScreen(tab, "#keys .folder:last-child"));
  await linkIn(tab, "#keys", "All keys").click();
  await page.getByLabel("Prefix").fill("none");
  await keeps("There are no keys here");

  await page.getByLabel("Key of an item").fill("a, 7");
  await sees("#collections tbody", /^\["a",7\]ann$/);
  assert(await page.locator("#timers tbody").isVisible());
  await linkIn(tab, "#timers", "Close").click();
  await page.locator("#timers").waitFor({ state: "hidden" });
  assertEquals([await page.getByLabel("Prefix").inputValue(), await page.getByLabel("Key of an item").inputValue()], [
    "none",
    "a, 7",
  ]);
  await page.goBack();
  await sees("#timers tr", "mail");
});

chromiumTest("a collection has numbered pages, a search by first digits, and items under their own keys", async () => {
  await using tab = await visit({ createMachine: () => new Store() });
  const { http, page, sees, follow } = tab;
  await tab.client.connect(Store).do("fill");
  const keys = () => page.locator("#collections tbody a").allTextContents();
  await page.goto(http.url("/ui/"));
  for (const number of [1, 2]) {
    await sees("#collections p", `Page ${number} of 3`);
    await linkIn(tab, "#collections", "Next page").click();
  }
  await sees("#collections p", "Page 3 of 3");
  await page.reload();
  await follow("Previous page");
  await sees("#collections p", "Page 2 of 3");
  assertEquals((await keys())[0], "26");

  await page.getByLabel("Key of an item").fill("4");
  await sees("#collections tbody", /^4noon40noon/);
  assertEquals(await keys(), ["4", ...Array.from({ length: 10 }, (_, digit) => `4${digit}`)]);

  const long = "x".repeat(3000);
  await page.getByLabel("Key of an item").fill(long);
  await sees("#collections .problem", "no key is longer than");
  for (const route of ["values", "jobs"]) assertEquals((await http.ask("GET", `/${route}?prefix=${long}`))[0], 400);

  await page.getByLabel("Key of an item").fill("");
  await follow("paths 1");
  await follow("a b/c");
  await sees("#item h3", "paths: a b/c");
  await sees("#item pre", "deep");
});

chromiumTest(
  "on a phone, the collections are one tap away, and long field names stay clear of their values",
  async () => {
    await using tab = await visit({ createMachine: () => new Store() });
    const { page, sees } = tab;
    await tab.client.connect(Store).do("fill");
    await page.setViewportSize({ width: 390, height: 720 });
    await page.goto(tab.http.url("/ui/"));
    await sees("#collections td", "noon");
    assertEquals([await isOnScreen(tab, "nav button"), await isOnScreen(tab, "#collections")], [true, false]);
    await page.getByRole("button", { name: "Collections" }).click();
    assert(await isOnScreen(tab, "#collections"));
    const gap = await page.locator(`td[data-name=${LONG_FIELD}]`).first().evaluate((cell) => {
      const value = document.createRange();
      value.selectNodeContents(cell);
      const nameWidth = parseFloat(getComputedStyle(cell, "::before").width);
      return value.getBoundingClientRect().left - cell.getBoundingClientRect().left - nameWidth;
    });
    assert(gap >= 8, `${gap} px between the name and the value`);
  },
);

chromiumTest("on a phone, a finger can hit the number of failed actions", async () => {
  await using tab = await visit({ createMachine: () => new Hall() });
  await failOnce(tab.client, "mail", 1);
  await tab.page.setViewportSize({ width: 390, height: 720 });
  await tab.page.goto(tab.http.url("/ui/"));
  const { width, height } = (await linkIn(tab, "#backlogs", "1").boundingBox())!;
  assert(width >= 32 && height >= 32, `${width} by ${height} px`);
});
