/// <reference lib="dom" />
// What the ticket shop's page tells a customer when something goes wrong. The tests share one shop, and the last one
// ends its quorum. If PAXOS_SCREENSHOTS names a directory, they save pictures there.
import type { Page } from "playwright-core";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { chromiumTest, closeBrowser, newContext } from "../learn/lab/browser.ts";
import { needs, Project, removeProjects } from "../support/tickets.ts";

const PHONE = { width: 390, height: 720 };
const LAPTOP = { width: 1366, height: 680 };

let shop: Promise<Project> | undefined;

Deno.test.afterAll(async () => {
  await closeBrowser();
  await (await shop)?.[Symbol.asyncDispose]();
  removeProjects();
});

async function startShop(): Promise<Project> {
  const project = await Project.create();
  project.edit("shop.ts", "now + HOLD_MS", 'now + (seat === "E1" ? 5000 : HOLD_MS)');
  await project.startAll();
  return project;
}

/** Registers a test with a new customer on a phone, who has filled in the form. */
function customerTest(name: string, run: (page: Page, shop: Project) => Promise<void>): void {
  chromiumTest(name, async () => {
    const project = await (shop ??= startShop());
    await using context = await newContext();
    context.setDefaultTimeout(30_000);
    const page = await context.newPage();
    const errors: string[] = [];
    page.on("pageerror", ({ message }) => void errors.push(message));
    await page.setViewportSize(PHONE);
    await page.goto(project.origin("A"));
    await page.waitForSelector("text=Live from");
    await page.fill("#buy [name=name]", "Ann");
    await page.fill("#buy [name=email]", `${crypto.randomUUID().slice(0, 8)}@example.com`);
    await run(page, project);
    assertEquals(errors, []);
  }, needs);
}

async function hold(page: Page, seat: string): Promise<void> {
  await page.click(`[aria-label="${seat}, free"]`);
  await page.waitForSelector(`[aria-label="${seat}, yours"]`);
  await message(page);
}

/** Waits for the answer to a request, and returns its message, which must be in the window. */
async function message(page: Page): Promise<string> {
  await page.waitForSelector("[aria-busy]", { state: "detached" });
  const { y, height } = (await page.locator("#message").boundingBox())!;
  assert(y >= 0 && Math.floor(y + height) <= PHONE.height, `the message is outside the window, at ${y}`);
  return (await page.textContent("#message"))!;
}

async function submit(page: Page, form: "#buy" | "#find"): Promise<string> {
  await page.click(`${form} button`);
  return await message(page);
}

/** Clicks twice, with the second click after the answer to the first. Returns the final message. */
async function doubleClick(page: Page, selector: string): Promise<string> {
  for (const clickCount of [1, 2]) {
    await page.hover(selector);
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await message(page);
  }
  return await message(page);
}

async function screenshots(page: Page, name: string): Promise<void> {
  const directory = Deno.env.get("PAXOS_SCREENSHOTS");
  if (!directory) return;
  for (const [device, size] of Object.entries({ laptop: LAPTOP, phone: PHONE })) {
    await page.setViewportSize(size);
    await page.evaluate(() => document.querySelector(":focus")?.scrollIntoView({ block: "nearest" }));
    await page.screenshot({ path: `${directory}/shop-${name}-${device}.png` });
  }
}

customerTest("an expired hold is announced, and Buy asks before it buys the rest", async (page) => {
  for (const seat of ["E1", "E2"]) await hold(page, seat);
  await page.waitForSelector('[aria-label="E1, free"]');
  assertStringIncludes(await page.innerText("#buy"), "Your hold on E1 has expired.");
  await screenshots(page, "expired");
  assertEquals(
    await doubleClick(page, "#buy button"),
    "Nothing was bought, because your hold on E1 has expired. Press Buy again for only E2.",
  );
  await screenshots(page, "asks");
  assertEquals(await submit(page, "#buy"), "You bought E2.");
  assertEquals(await page.locator("#lapsed").isVisible(), false);
});

customerTest("a customer whose only hold has expired starts afresh with the next seat", async (page) => {
  await hold(page, "E1");
  await page.waitForSelector("text=has expired");
  assertEquals(await page.textContent("#message"), "");
  await hold(page, "E3");
  assertEquals(await submit(page, "#buy"), "You bought E3.");
});

customerTest("a tap on a seat does not replace the outcome of a purchase that is under way", async (page) => {
  await hold(page, "E4");
  const tapped = Promise.withResolvers<void>();
  await page.route(/\/buy/, (route) => tapped.promise.then(() => route.continue()));
  await page.click("#buy button");
  await page.click('[aria-label="E5, free"]');
  tapped.resolve();
  assertEquals(await message(page), "You bought E4.");
  assertEquals(await page.textContent("#basket"), "You hold no seats.");
});

customerTest("a double click on a seat holds it", async (page) => {
  assertEquals(await doubleClick(page, '[aria-label^="D5,"]'), "You selected D5.");
});

customerTest("a released seat does not count as expired", async (page) => {
  for (const seat of ["D1", "D2"]) await hold(page, seat);
  await page.click('[aria-label="D1, yours"]');
  assertEquals(await message(page), "You released D1.");
  assertEquals(await submit(page, "#buy"), "You bought D2.");
});

customerTest("a second tap on Buy keeps the confirmation", async (page) => {
  assertEquals(await submit(page, "#buy"), "Select a seat first.");
  await hold(page, "A1");
  assertEquals([await submit(page, "#buy"), await submit(page, "#buy")], Array(2).fill("You bought A1."));
});

customerTest("the page and the shop both refuse a name of only spaces", async (page, shop) => {
  await hold(page, "B1");
  await page.fill("#buy [name=name]", "   ");
  assertEquals(await submit(page, "#buy"), "You selected B1.");
  assertEquals(await page.locator("#buy [name=name]:invalid:focus").count(), 1);
  const token = await page.evaluate(() => sessionStorage.token);
  const data = { seats: ["B1"], token, name: "   ", email: "ann@example.com" };
  assertEquals((await page.request.post(`${shop.origin("A")}/buy`, { data })).status(), 400);
});

customerTest("an address that only the browser accepts gets a plain answer in both forms", async (page) => {
  await hold(page, "C1");
  for (const form of ["#buy", "#find"] as const) {
    await page.fill(`${form} [name=email]`, "ann@example");
    assertEquals(await submit(page, form), "ann@example is not a valid e-mail address.");
  }
  await screenshots(page, "address");
});

customerTest("neither a failed search nor another address leaves the previous orders", async (page) => {
  await hold(page, "C2");
  await submit(page, "#buy");
  await page.waitForSelector("#orders li");
  await page.route("**/orders?*", (route) => route.fulfill({ status: 500 }), { times: 1 });
  assertEquals([await submit(page, "#find"), await page.textContent("#orders")], ["Something went wrong.", ""]);
  await submit(page, "#find");
  assertStringIncludes((await page.textContent("#orders"))!, "C2 for Ann");
  await page.fill("#find input", "no address");
  assertEquals(await page.textContent("#orders"), "");
});

customerTest("an idle tab stops saying Live without a quorum, and resumes with one", async (page, shop) => {
  // The page's clock advances only by these steps, which end before it would renew a quiet stream.
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(1000);
  await page.reload();
  await page.waitForSelector("text=Live from");
  for (const name of ["B", "C"]) await shop.kill(name);
  await page.clock.runFor(8000);
  await page.waitForSelector("text=Reconnecting…");
  await screenshots(page, "no-quorum");
  await page.clock.resume();
  await shop.start("B");
  await page.waitForSelector("text=Live from");
});
