/// <reference lib="dom" />
// What free play tells a student about values and nodes, and where it says it.
import type { Page } from "playwright-core";
import { encodeRun } from "../../../src/learn/lab/link.ts";
import { decide, elect, switchOff } from "../../../src/learn/lab/model/actions.ts";
import { FREE_PLAY, withStrategy } from "../../../src/learn/lab/model/free_play.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { scheduleOf } from "../../../src/learn/lab/model/start.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { browserTest, closeBrowser } from "./browser.ts";
import { caption, go, isInSight, key, removePauses, settle, tap } from "./learner.ts";

Deno.test.afterAll(closeBrowser);

const LAPTOP = [1366, 680] as const;
const PHONE = [390, 720] as const;

async function linkTo(run: Run): Promise<string> {
  return `#play=${await encodeRun(run, run.last.index)}`;
}

/** Returns the texts in the chain of the node with this position. */
async function chainOf(page: Page, row: number): Promise<string[]> {
  return (await page.locator(".chains tbody tr").nth(row).locator("[data-state]").allTextContents()).filter(Boolean);
}

function values(page: Page): Promise<string[]> {
  return page.locator(".orders li").allTextContents();
}

browserTest("a value that is told while another is under way gets its own instance", async ({ open }) => {
  const page = await open("#hold", LAPTOP);
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(3_600_000);
  await go(page, "#play");
  await tap(page, "Tell A");
  await page.clock.runFor(100);
  await tap(page, "Tell A");
  const waiting = await values(page);
  await page.clock.runFor(60_000);
  assertEquals(await chainOf(page, 1), ["tea", "coffee"]);
  assertEquals(waiting, ["coffee to A: waiting at A for its turn.", "tea to A: waiting for a majority in @1."]);
  assertEquals(await values(page), ["coffee to A: chosen in @2.", "tea to A: chosen in @1."]);
  await page.fill(".time input", "0");
  assertEquals(await values(page), []);
});

browserTest("values stay listed after they have left the chains, and move no button", async ({ open }) => {
  const page = await open("#play", LAPTOP);
  await removePauses(page);
  const place = () => page.getByText("Switch A off").boundingBox();
  await tap(page, "Tell A");
  await settle(page);
  const before = await place();
  for (let count = 1; count < 12; count++) await tap(page, "Tell A");
  await settle(page);
  assertEquals([(await values(page)).length, (await values(page)).at(-1)], [12, "tea to A: chosen in @1."]);
  assertEquals(await place(), before);
});

browserTest("a value that is told to a node that is off has its reason in sight", async ({ open }) => {
  for (const size of [LAPTOP, PHONE]) {
    const page = await open("#play", size);
    await tap(page, "Switch A off");
    await page.evaluate(() => scrollTo(0, 0));
    await tap(page, "Tell A");
    assertEquals(await values(page), ["tea to A: not chosen. A was off, so it never got the request."]);
    assert(await isInSight(page.locator(".orders li")), `at ${size}`);
  }
});

browserTest("a value that is told to a follower names the master", async ({ open }) => {
  const run = new Run(withStrategy(FREE_PLAY, "MasterLease", true));
  elect(run, "B");
  const page = await open(await linkTo(run));
  await tap(page, "Tell A");
  assertStringIncludes((await values(page)).join(), "A has sent the client on to the master, B.");
});

browserTest("a restarted node has not skipped a value that it had learned", async ({ open }) => {
  const run = new Run(FREE_PLAY);
  for (const drink of ["tea", "coffee"]) decide(run, "A", drink);
  switchOff(run, "C");
  decide(run, "A", "juice");
  const page = await open(await linkTo(run));
  await removePauses(page);
  await page.locator(".card").last().click();
  await tap(page, "Switch C on");
  await settle(page);
  assertEquals(await chainOf(page, 2), ["tea", "coffee", "juice"]);
  await page.fill(".time input", String(run.last.index + 1));
  assertStringIncludes(await caption(page), "C had learned coffee @2, but had not saved that before its restart.");
});

browserTest("a change that needs a new cluster asks before it discards the student's run", async ({ open }) => {
  const run = new Run(FREE_PLAY);
  decide(run, "A", "tea");
  const page = await open(await linkTo(run));
  const answers = [false, false, true];
  page.on("dialog", (dialog) => answers.shift() ? dialog.accept() : dialog.dismiss());
  const master = page.getByLabel("MasterLease");
  await master.click();
  assertEquals([await chainOf(page, 0), await master.isChecked()], [["tea"], false]);
  await page.click(".more summary");
  await page.getByLabel("How many").selectOption("5");
  assertEquals([await chainOf(page, 0), await page.getByLabel("How many").inputValue()], [["tea"], "3"]);
  await page.getByLabel("SingleRoundTrip").click();
  assertEquals(answers, [true], "a change that repeats the run asks nothing");
  await master.click();
  assertEquals([await values(page), await master.isChecked()], [[], true]);
  // An untouched run has nothing to lose.
  await master.click();
  assertEquals(await master.isChecked(), false);
});

browserTest("the answers to a copied link and to a wrong file appear in the window", async ({ open }) => {
  for (const size of [LAPTOP, PHONE]) {
    const page = await open("#play", size);
    await page.click(".more summary");
    await tap(page, "Copy a link to this run");
    assert(await isInSight(page.getByText(/Copied|does not let the page copy/)), `at ${size}`);
    await page.getByLabel("Open a trace").setInputFiles(import.meta.filename!);
    assert(await isInSight(page.getByText("it is not a trace")), `at ${size}`);
  }
});

browserTest("Pause and Step are in the window with seven nodes", async ({ open }) => {
  const link = await linkTo(new Run({ ...FREE_PLAY, nodes: 7 }));
  for (const size of [LAPTOP, PHONE, [1280, 590] as const]) {
    const page = await open(link, size);
    for (const button of await page.locator(".time button").all()) assert(await isInSight(button), `at ${size}`);
  }
});

browserTest("the keyboard reaches a single wire, cuts it, and keeps its place", async ({ open }) => {
  const page = await open("#play", LAPTOP);
  await key(page, "Wire A–C");
  await page.keyboard.press("1");
  assertStringIncludes(await caption(page), "Messages from A to C and from C to A are lost.");
  const focus = page.locator(":focus").evaluate((button) => [button.textContent, getComputedStyle(button).opacity]);
  assertEquals(await focus, ["Wire A–C", "1"]);
});

browserTest("a click on an action counts although the caption changes while the button is down", async ({ open }) => {
  const page = await open("#play", LAPTOP);
  await removePauses(page);
  await page.getByText("Switch A off").hover();
  await page.mouse.down();
  await page.press(".tell input", "Enter");
  await settle(page);
  await page.mouse.up();
  assertStringIncludes(await caption(page), "A: no power.");
});

browserTest("a recording without clients does not offer to tell a node a value", async ({ open }) => {
  const page = await open(await linkTo(new Run(FREE_PLAY, { ...scheduleOf(FREE_PLAY), clients: 0 })));
  assertEquals([await page.isVisible(".time"), await page.isVisible(".tell")], [true, false]);
});
