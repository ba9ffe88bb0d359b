/// <reference lib="dom" />
// How lessons and puzzles take clicks and keys, and how they keep the student's place.
import type { Page } from "playwright-core";
import { CHALLENGES } from "../../../src/learn/lab/lessons/challenges.ts";
import { LESSONS } from "../../../src/learn/lab/lessons/index.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { browserTest, closeBrowser } from "./browser.ts";
import { caption, deliver, finishLesson, go, isInSight, removePauses, settle, tap } from "./learner.ts";

Deno.test.afterAll(closeBrowser);

async function press(page: Page, ...labels: readonly string[]): Promise<void> {
  for (const label of labels) {
    await settle(page);
    await tap(page, label);
  }
  await settle(page);
}

/** Clicks a place several times in quick succession, but lets the page finish in between. */
async function multiClick(page: Page, label: string, times: number): Promise<void> {
  await page.getByRole("button", { name: label, exact: true }).hover();
  for (let clickCount = 1; clickCount <= times; clickCount++) {
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await settle(page);
  }
}

function stepOf(page: Page): Promise<string | null> {
  return page.textContent(".count");
}

browserTest("puzzle 10 counts a solution of one's own after Show me, and not before", async ({ open }) => {
  const page = await open("#puzzle-speak-before-save");
  await removePauses(page);
  const isSolved = () => page.getByRole("link", { name: "Puzzle 10, solved" }).isVisible();
  await press(page, "Show me", "Continue", "Back", "Continue");
  assertEquals(await isSolved(), false);
  await press(page, "Back", "Back", "Tell A: tea");
  for (const name of ["A>B prepare", "B>A promise", "A>B accept", "B>A accepted"]) await deliver(page, name, tap);
  await press(page, "Restart B", "Tell C: coffee");
  for (const name of ["C>B prepare", "B>C promise", "C>B accept", "B>C accepted"]) await deliver(page, name, tap);
  assertStringIncludes(await caption(page), CHALLENGES[0]!.steps[1]!.caption);
  await press(page, "Continue");
  assertEquals(await isSolved(), true);
});

browserTest("puzzle 10 says when an attempt has failed", async ({ open }) => {
  const page = await open("#puzzle-speak-before-save");
  await removePauses(page);
  for (const label of ["Tell A: tea", "Tell C: coffee"]) {
    assertEquals(await page.locator(".lost").count(), 0);
    await press(page, label);
    while (await page.locator(".letter").count() > 0) await deliver(page, "", tap);
  }
  assertStringIncludes(await caption(page), "Not this time.");
  await press(page, "Again");
  assertEquals(await page.locator(".lost").count(), 0);
});

browserTest("a double click neither skips feedback nor answers the next question", async ({ open }) => {
  const page = await open("#lesson-skipping", [1366, 680]);
  await removePauses(page);
  await multiClick(page, "One", 2);
  assertStringIncludes(await caption(page), "“One” is wrong.");
  await multiClick(page, "Continue", 2);
  assertEquals(await page.locator(".text .feedback").count(), 0);
  assertStringIncludes((await stepOf(page))!, "Step 2 of");
});

browserTest("a held key presses one button", async ({ open }) => {
  for (const key of ["1", "Enter"]) {
    const page = await open("#lesson-skipping");
    await removePauses(page);
    await page.locator(".buttons button").first().focus();
    for (let repeats = 0; repeats < 3; repeats++) {
      await page.keyboard.down(key);
      await settle(page);
    }
    assertStringIncludes((await stepOf(page))!, "Step 1 of");
    assertEquals(await page.locator(".text .feedback").count(), 1);
    await page.evaluate(() => localStorage.clear());
  }
});

browserTest("digits press a puzzle's buttons, and the left arrow and quick clicks undo", async ({ open }) => {
  const page = await open("#puzzle-duplicate-counts-twice");
  await removePauses(page);
  await settle(page);
  for (const key of ["1", "1", "1", "ArrowLeft"]) {
    await page.keyboard.press(key);
    await settle(page);
  }
  assertStringIncludes(await caption(page), "2 moves so far.");
  await multiClick(page, "Undo", 2);
  assert((await caption(page)).endsWith("Still possible."));
});

browserTest("a phone shows Undo beside a puzzle's other buttons", async ({ open }) => {
  const page = await open("#puzzle-accept-promise-not-saved", [390, 720]);
  await removePauses(page);
  await press(page, "Tell C: coffee");
  await page.evaluate(() => scrollTo(0, 0));
  assert(await isInSight(page.getByRole("button", { name: "Undo" })));
});

browserTest("the start page continues an unfinished lesson at its step, and else the next one", async ({ open }) => {
  const page = await open("#lesson-copies");
  const follow = async (label: string) => {
    await page.click("header a");
    assertEquals(await page.textContent(".entries .main b"), label);
    await page.click(".entries .main");
    await page.waitForSelector(".caption");
    await settle(page);
  };
  await finishLesson(page, LESSONS[0]!, tap);
  await follow("Continue: lesson 2");
  while ((await stepOf(page))!.startsWith("Step 1 ")) await press(page, (await page.textContent(".buttons button"))!);
  const text = await caption(page);
  await follow("Continue: lesson 2");
  assertEquals(await caption(page), text);
  await go(page, "#lesson-copies");
  assertStringIncludes((await stepOf(page))!, "Step 1 of");
});

browserTest("a reload, and Back from a puzzle, keep the step of a lesson with its answers", async ({ open }) => {
  const page = await open("#lesson-adoption");
  await page.emulateMedia({ reducedMotion: "reduce" });
  const view = async () => {
    await page.waitForSelector(".count");
    await settle(page);
    return [await page.textContent(".caption"), await page.locator(".card:visible").allTextContents()];
  };
  await finishLesson(page, LESSONS[3]!, tap, 1, async () => {
    const before = await view();
    await page.reload();
    assertEquals(await view(), before);
  });
  const end = await view();
  await tap(page, "Puzzle: break it yourself");
  await page.waitForSelector(".puzzle");
  await page.goBack();
  assertEquals(await view(), end);
});

browserTest("a number in the address is the number on the page", async ({ open }) => {
  const page = await open("#hold");
  for (const place of ["Lesson 7", "Lesson 8", "Lesson 13", "Puzzle 2", "Puzzle 10"]) {
    await go(page, `#${place.toLowerCase().replace(" ", "-")}`);
    assertStringIncludes((await page.textContent("h1"))!, `${place} of`);
  }
  for (const hash of ["#lesson-0", "#lesson-14", "#puzzle-12", "#puzzle-none"]) {
    await go(page, hash);
    assertEquals(await page.textContent("h1"), "Three nodes. One answer.");
  }
});
