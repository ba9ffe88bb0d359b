/// <reference lib="dom" />
import { encodeStory } from "../../../src/learn/lab/link.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { browserTest, closeBrowser } from "./browser.ts";
import { caption, go, removePauses, settle, tap } from "./learner.ts";
import { STORY } from "./story.ts";

Deno.test.afterAll(closeBrowser);

browserTest("selecting a diagram event rewinds a lesson's nodes and code, without moving the buttons", async (lab) => {
  const page = await lab.open("#lesson-round", [1280, 760]);
  await removePauses(page);
  await settle(page);
  const place = await page.locator(".buttons .main").boundingBox();
  await page.click(".code summary");
  for (let step = 0; step < 2; step++) {
    await tap(page, "Continue");
    await settle(page);
    assertEquals(await page.locator(".buttons .main").boundingBox(), place);
  }
  const cards = () => page.locator(".card").allTextContents();
  const present = await cards();
  await page.getByRole("option", { name: "“prepare 1.A” from A to B arrives" }).click({ position: { x: 5, y: 15 } });
  assertEquals((await cards()).map((text) => text.includes("promised 1.A")), [true, true, false]);
  assertStringIncludes((await page.textContent(".code [aria-current]"))!, 'return { type: "promise"');
  await page.getByRole("button", { name: "Back to now" }).click();
  assertEquals(await cards(), present);
  await page.press(".events", "Home");
  assertEquals((await cards()).map((text) => text.includes("promised 1.A")), [true, false, false]);
  await tap(page, "Continue");
  await settle(page);
  assertEquals(await page.locator(".stage.past").count(), 0);
});

browserTest("a failed run opens at its cause, steps through its events, and shows markup as text", async ({ open }) => {
  const markup = "<img src=x>";
  const events = STORY.events.map((event) => ({ ...event, effect: markup }));
  const page = await open(`#run=${await encodeStory({ ...STORY, verdict: [markup], events })}`, [390, 844]);
  assertEquals([await page.textContent("h1"), await page.textContent(".verdict")], [STORY.title, markup]);
  assertStringIncludes((await page.textContent(".event.cause"))!, "“accept 1.A tea” from A to B is lost");
  await page.keyboard.press("ArrowRight");
  assertEquals(await page.textContent(".event"), `Event 7 of 13, at 1.5 sC: restartsC: ${markup}`);
  assertStringIncludes((await page.getByRole("option", { selected: true }).textContent())!, "C: restarts");
  assert(await page.locator(".cause .arrow").isVisible());
  assertEquals(await page.locator("img").count(), 0);
  await go(page, `#run=${await encodeStory({ ...STORY, nodes: [] })}`);
  assertStringIncludes(await caption(page), "This link cannot be shown");
});

browserTest("a click in the diagram rewinds free play while a message is flying", async ({ open }) => {
  const page = await open("#play");
  await tap(page, "Tell A");
  await page.waitForFunction(() => {
    if (document.querySelector('.flying[data-key*="promise"]') === null) return false;
    return document.querySelector(".stop")!.dispatchEvent(new Event("click", { bubbles: true }));
  });
  await settle(page);
  assertEquals(await page.locator(".card .promised").allTextContents(), ["promised 7.A", "", ""]);
});

browserTest("a diagram keeps its scroll position, and a master's renewals do not cancel a click", async ({ open }) => {
  const page = await open("#play", [1366, 500]);
  await page.getByLabel("Speed").selectOption("8");
  await page.getByLabel("MasterLease").check();
  await tap(page, "Tell A");
  await page.getByText("is chosen, and all have learned it").waitFor();
  const renewals = page.locator(".label", { hasText: "renews" }).last();
  const awaitRenewal = async () => {
    const text = await renewals.textContent();
    await renewals.filter({ hasNotText: text! }).waitFor({ state: "attached" });
  };
  // After two renewals in the last row, no message of an earlier instance is under way.
  const awaitIdle = () =>
    page.waitForFunction(() => /renews.*–/.test([...document.querySelectorAll(".label.note")].at(-1)!.textContent));
  await awaitIdle();
  const list = page.locator(".events");
  await list.evaluate((list) => list.scrollTo(0, 0));
  await awaitRenewal();
  assertEquals(await list.evaluate((list) => [list.scrollTop, list.scrollHeight > list.clientHeight]), [0, true]);
  await tap(page, "Tell A");
  await list.locator(".label", { hasText: "client" }).nth(1).waitFor({ state: "attached" });
  await awaitIdle();
  assertEquals(await list.evaluate((list) => list.scrollTop), 0);
  await list.hover({ position: { x: 10, y: 55 } });
  await page.mouse.down();
  const index = Number(await page.inputValue(".time input"));
  await page.waitForFunction(
    (index) => document.querySelector<HTMLInputElement>(".time input")!.valueAsNumber > index,
    index + 20,
  );
  await page.mouse.up();
  assert(Number(await page.inputValue(".time input")) < index);
});
