/// <reference lib="dom" />
// Plays lessons and puzzles in the browser, by touch or by keyboard.
import type { Page } from "playwright-core";
import { CHALLENGES } from "../../src/lab/challenges/challenge.ts";
import { LESSONS } from "../../src/lab/lessons/index.ts";
import { codesIn } from "../../src/lab/puzzles/board.ts";
import { moveOf, receiverOf } from "../../src/lab/puzzles/moves.ts";
import { PUZZLES } from "../../src/lab/puzzles/puzzles.ts";
import { QUESTIONS, RIGHT_ANSWERS } from "../../src/lab/puzzles/questions.ts";
import { assert, assertEquals } from "../assert.ts";

/** Presses the button with the given label. */
export type Press = (page: Page, label: string) => Promise<void>;

export const tap: Press = (page, label) => page.getByRole("button", { name: label, exact: true }).tap();

/** Tabs to the button and presses Enter. */
export const key: Press = async (page, label) => {
  for (let tabs = 0; tabs < 30; tabs++) {
    if (await page.evaluate(() => document.activeElement?.textContent) === label) {
      return await page.keyboard.press("Enter");
    }
    await page.keyboard.press("Tab");
  }
  throw new Error(`the keyboard does not reach "${label}"`);
};

/** Follows a link within the page. */
export async function go(page: Page, hash: string): Promise<void> {
  const before = await page.$("main");
  await page.evaluate((hash) => void (location.hash = hash), hash);
  await before!.waitForElementState("hidden");
}

export async function caption(page: Page): Promise<string> {
  return (await page.textContent(".caption .text"))!;
}

/** Skips animations until the page is idle. */
export async function settle(page: Page): Promise<void> {
  await page.waitForFunction(() => {
    const busy = document.querySelector<HTMLElement>(".busy button");
    busy?.click();
    return busy === null;
  });
}

/** Each prepare arrives just before the rival's accept. */
const DUEL = ["A>B prepare", "B>A promise", "C>B prepare", "B>C promise", "A>B accept", "B>A refused", "A>B prepare"]
  .concat(["B>A promise", "C>B accept", "B>C refused", "C>B prepare", "B>C promise", "A>B accept", "B>A refused"]);

/** Delivers a message, such as "A>B prepare". */
async function deliver(page: Page, name: string, press: Press): Promise<void> {
  const letter = page.locator(`.letter[data-key^="${name}"]`);
  if (press === tap) await letter.tap();
  else {
    await letter.focus();
    await page.keyboard.press("Enter");
  }
}

/** Plays a lesson to its end, always picking answer number `choice`. Returns all captions. */
export async function finishLesson(page: Page, number: number, press: Press, choice = 0): Promise<string[]> {
  const { steps } = LESSONS[number - 1]!;
  const captions: string[] = [];
  for (let presses = 0; presses < 5 * steps.length; presses++) {
    await settle(page);
    captions.push(await caption(page));
    const labels = await page.locator(".buttons button").allTextContents();
    if (labels.length === 0) {
      for (const name of DUEL) await deliver(page, name, press);
      await page.waitForSelector(".buttons button");
      continue;
    }
    const isEnd = /^(Next|Now break)/.test(labels.at(-1)!);
    if (isEnd) {
      for (const step of steps) assert(captions.some((text) => text.includes(step.caption)), step.caption);
      return captions;
    }
    await press(page, labels.includes("Continue") ? "Continue" : labels[choice % labels.length]!);
  }
  throw new Error(`lesson ${number} does not end`);
}

/** Wins a challenge with "Show me", then replays it with the rule on. Returns both final captions. */
export async function winChallenge(page: Page, number: number, press: Press): Promise<[string, string]> {
  assert((await page.textContent("h1"))!.includes(CHALLENGES[number - 1]!.title));
  for (const label of ["Hint", "Hint", "Hint", "Show me"]) await press(page, label);
  await settle(page);
  await page.waitForSelector(".won");
  const won = await caption(page);
  const isUnequal = await page.locator(".unequal").isVisible();
  assertEquals(isUnequal, number !== 5, "the two machines are seen to disagree");
  await press(page, "Switch the rule on and replay");
  await settle(page);
  if (await page.getByRole("button", { name: "Continue", exact: true }).count() > 0) await press(page, "Continue");
  await settle(page);
  assertEquals(await page.locator(".unequal").isVisible(), false);
  return [won, await caption(page)];
}

/** Makes a move of a puzzle. */
async function move(page: Page, code: string, press: Press): Promise<void> {
  const move = moveOf(code);
  if (move.kind === "deliver") {
    const to = receiverOf(move);
    const letter = move.letter === "nack" ? "refused" : move.letter;
    return await deliver(page, `${to === "B" ? move.side : "B"}>${to} ${letter} `, press);
  }
  const { tell, again, restart, copy } = {
    tell: code === "A1" ? "Tell A: tea" : "Tell C: coffee",
    again: `${code[0]} asks again`,
    restart: "Restart B",
    copy: "Take B’s disk",
  };
  const start = { tell, again, restart, copy }[move.kind];
  const label = await page.locator(".buttons button", { hasText: start }).textContent();
  await press(page, label!);
}

/** Solves a puzzle with its shortest attack. Returns the final caption. */
export async function solvePuzzle(page: Page, number: number, press: Press): Promise<string> {
  await page.getByText("Still possible.", { exact: true }).waitFor();
  for (const code of codesIn(PUZZLES[number - 1]!.attack)) await move(page, code, press);
  await page.waitForSelector(".won");
  assert(await page.locator(".unequal").isVisible());
  return await caption(page);
}

/** Replays a solved puzzle with the rule on. Returns the final caption. */
export async function switchRuleOn(page: Page, press: Press): Promise<string> {
  await press(page, "Again, with the rule");
  await settle(page);
  assertEquals(await page.locator(".unequal").isVisible(), false);
  return await caption(page);
}

/** Completes the quiz, answering the first question wrongly. */
export async function holdLine(page: Page, press: Press): Promise<void> {
  for (let count = 0; count <= RIGHT_ANSWERS; count++) {
    const text = await caption(page);
    const { right, wrong } = QUESTIONS.find((question) => text.includes(question.text))!;
    await press(page, count === 0 ? wrong : right);
    await settle(page);
    assertEquals(await page.locator(".unequal").isVisible(), count === 0);
    if (count < RIGHT_ANSWERS) await press(page, "Next attack");
  }
  assert((await caption(page)).includes("No machines disagree in any."));
}
