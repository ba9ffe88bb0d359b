/// <reference lib="dom" />
// Plays lessons and puzzles in the browser, by touch or by keyboard.
import type { Locator, Page } from "playwright-core";
import type { Lesson } from "../../../src/learn/lab/lessons/lesson.ts";
import { PATH } from "../../../src/learn/lab/lessons/path.ts";
import { codesIn } from "../../../src/learn/lab/puzzles/board.ts";
import { moveOf, receiverOf } from "../../../src/learn/lab/puzzles/moves.ts";
import { PUZZLES } from "../../../src/learn/lab/puzzles/puzzles.ts";
import { QUESTIONS, RIGHT_ANSWERS } from "../../../src/learn/lab/puzzles/questions.ts";
import { assert, assertEquals } from "../../assert.ts";

/** What the tests keep in the page. */
type TestGlobals = { clicked?: Promise<unknown>; timers?: Set<number> };

/** Presses the button with the given label. */
export type Press = (page: Page, label: string) => Promise<void>;

export const tap: Press = (page, label) => touch(page, "button", label);

/** Touches the middle of an element, which must not be covered. Playwright's own `tap` waits for several frames. */
async function touch(page: Page, selector: string, label?: string): Promise<void> {
  const { x, y } = await page.evaluate(([selector, label]) => {
    const all = [...document.querySelectorAll(selector!)];
    const element = all.find(({ textContent }) => label === undefined || textContent === label);
    if (element === undefined) throw new Error(`there is no ${label ?? selector}`);
    element.scrollIntoView({ block: "nearest" });
    const { left, top, width, height } = element.getBoundingClientRect();
    const x = left + width / 2;
    const y = top + height / 2;
    if (!element.contains(document.elementFromPoint(x, y))) throw new Error(`${label ?? selector} is covered`);
    // A test taps faster than a student, so the browser would report double clicks, which the page ignores.
    const single = (event: Event) => void Object.defineProperty(event, "detail", { value: 1 });
    addEventListener("click", single, { once: true, capture: true });
    const clicked = new Promise((resolve) => addEventListener("click", () => resolve(null), { once: true }));
    Object.assign(globalThis, { clicked });
    return { x, y };
  }, [selector, label]);
  await page.touchscreen.tap(x, y);
  await page.evaluate(() => (globalThis as TestGlobals).clicked);
}

/** Tabs to the button and presses Enter. */
export const key: Press = async (page, label) => {
  for (let tabs = 0; tabs < 60; tabs++) {
    if (await page.evaluate(() => document.activeElement?.textContent) === label) {
      return await page.keyboard.press("Enter");
    }
    await page.keyboard.press("Tab");
  }
  throw new Error(`the keyboard does not reach "${label}"`);
};

/** Follows a link within the page. */
export async function go(page: Page, hash: string): Promise<void> {
  await page.evaluate((hash) =>
    new Promise((resolve) => {
      new MutationObserver(() => resolve(null)).observe(document.body, { childList: true });
      location.hash = hash;
    }), hash);
}

export async function caption(page: Page): Promise<string> {
  return (await page.textContent(".caption .text"))!;
}

/**
 * Makes every pause of the page end at once, so that it draws each moment without waiting. Not for the endless start
 * page.
 */
export async function removePauses(page: Page): Promise<void> {
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.evaluate(() => {
    const timers = new Set<number>();
    const start = setTimeout.bind(globalThis);
    const stop = clearTimeout.bind(globalThis);
    const setTimer = (fire: () => void) => {
      const id = Number(start(() => timers.delete(id) && fire()));
      timers.add(id);
      return id;
    };
    const clearTimer = (id: number) => timers.delete(id) && stop(id);
    Object.assign(globalThis, { timers, setTimeout: setTimer, clearTimeout: clearTimer, realTimeout: start });
  });
}

/** Waits until the page is idle. Animations are skipped, unless the pauses are removed. */
export async function settle(page: Page): Promise<void> {
  await page.evaluate(async () => {
    const { timers, realTimeout = setTimeout } = globalThis as TestGlobals & { realTimeout?: typeof setTimeout };
    for (;;) {
      await new Promise((resolve) => realTimeout(resolve, 2));
      const skip = document.querySelector<HTMLElement>(".busy .buttons button");
      if (timers === undefined) skip?.click();
      if (skip === null && !timers?.size) return;
    }
  });
}

/** Returns what is wrong with the layout: things that overlap, overflow or have no room. */
export async function layoutFaults(page: Page): Promise<string[]> {
  if ((await measureFaults(page)).length === 0) return [];
  // A stage adapts to a new size only just before the next frame is painted.
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
  return await measureFaults(page);
}

function measureFaults(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const things = [
      ...document.querySelectorAll<HTMLElement>(".card, .letter, .majority:not(.crowded), .chains, .diagram, .caption"),
    ]
      .filter((thing) => thing.checkVisibility({ visibilityProperty: true }));
    const shown = things.filter((thing) => !thing.matches(".many .crowded"));
    const faults = shown.flatMap((thing, index) => {
      const box = thing.getBoundingClientRect();
      const covered = shown.slice(0, index).filter((other) => {
        const { left, right, top, bottom } = other.getBoundingClientRect();
        return left < box.right - 1 && box.left < right - 1 && top < box.bottom - 1 && box.top < bottom - 1;
      });
      const overflows = thing.scrollWidth > thing.clientWidth + 1 || thing.scrollHeight > thing.clientHeight + 1;
      return [
        ...covered.map((other) => `"${thing.textContent}" covers "${other.textContent}"`),
        ...overflows && thing.matches(".card, .letter") ? [`"${thing.textContent}" overflows`] : [],
        ...thing.matches(".crowded") ? [`"${thing.textContent}" has no room`] : [],
      ];
    });
    return document.documentElement.scrollWidth > innerWidth ? [...faults, "the page scrolls sideways"] : faults;
  });
}

/**
 * Returns how many pixels of the question, or of the feedback on its answer, are off the screen or behind the buttons.
 */
export function hiddenPixels(page: Page): Promise<number> {
  return page.evaluate(async () => {
    await new Promise(requestAnimationFrame);
    const { top, bottom } = document.querySelector(".text .feedback, .text p:not([class])")!.getBoundingClientRect();
    const buttons = document.querySelector(".caption .buttons:not(:empty)")?.getBoundingClientRect();
    return Math.max(0, -top, bottom - (buttons?.top ?? innerHeight));
  });
}

/** Returns the labels of the caption's buttons and links that are not entirely in the window, if it is not scrolled. */
export function cutOffControls(page: Page): Promise<string[]> {
  return page.evaluate(() =>
    [...document.querySelectorAll(".buttons button, .foot :is(button, a)")]
      .filter((control) => control.getBoundingClientRect().bottom + scrollY > innerHeight)
      .map(({ textContent }) => textContent)
  );
}

/** Returns whether an element is entirely in the window, with nothing in front of its middle. */
export function isInSight(locator: Locator): Promise<boolean> {
  return locator.evaluate((element) => {
    const { left, top, bottom, width, height } = element.getBoundingClientRect();
    const front = document.elementFromPoint(left + width / 2, top + height / 2);
    return top >= 0 && Math.floor(bottom) <= innerHeight && element.contains(front);
  });
}

/** Each prepare arrives just before the rival's accept. */
const DUEL = ["A>B prepare", "B>A promise", "C>B prepare", "B>C promise", "A>B accept", "B>A nack", "A>B prepare"]
  .concat(["B>A promise", "C>B accept", "B>C nack", "C>B prepare", "B>C promise", "A>B accept", "B>A nack"]);

/** Delivers a message, such as "A>B prepare", or the first one if the name is empty. */
export async function deliver(page: Page, name: string, press: Press): Promise<void> {
  const selector = name === "" ? ".letter" : `.letter[data-key^="${name}"]`;
  if (press === tap) await touch(page, selector);
  else await page.press(selector, "Enter");
  await settle(page);
  if (press === key) assert(await page.evaluate(() => document.activeElement !== document.body), `focus after ${name}`);
}

/**
 * Plays the open lesson to its end, always picking answer number `choice`, and checks the layout and the focus at every
 * stop. With choice 0 or 1 the student fights the duel; otherwise an exercise is left to "Show me".
 */
export async function finishLesson(
  page: Page,
  { id, steps }: Lesson,
  press: Press,
  choice = 0,
  atStop: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const captions: string[] = [];
  for (let presses = 0; presses < 5 * steps.length; presses++) {
    await settle(page);
    const { text, labels, isExercise, hasFocus } = await page.evaluate(() => ({
      text: document.querySelector(".caption .text")!.textContent,
      labels: [...document.querySelectorAll(".buttons button")].map(({ textContent }) => textContent),
      isExercise: document.querySelector(".foot")!.textContent.includes("Show me"),
      hasFocus: document.activeElement !== document.body,
    }));
    captions.push(text);
    await atStop();
    assertEquals(await layoutFaults(page), [], text);
    if (press === tap) assertEquals(await hiddenPixels(page), 0, text);
    assert(hasFocus || press !== key || presses === 0, `the focus is lost at: ${text}`);
    if (isExercise && id === "backoff" && choice < 2) {
      for (const name of DUEL) await deliver(page, name, press);
    } else if (isExercise) await press(page, "Show me");
    else if (labels.at(-1)!.startsWith("Next")) {
      for (const { caption } of steps) assert(captions.join().includes(caption.replace(/[*`]/g, "")), caption);
      return;
    } else await press(page, labels.includes("Continue") ? "Continue" : labels[choice % labels.length]!);
  }
  throw new Error(`lesson ${id} does not end`);
}

/** Makes a move of a puzzle. */
async function move(page: Page, code: string, press: Press): Promise<void> {
  const move = moveOf(code);
  if (move.kind === "deliver") {
    const to = receiverOf(move);
    return await deliver(page, `${to === "B" ? move.side : "B"}>${to} ${move.letter} `, press);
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
  await settle(page);
}

/** Solves a puzzle with its shortest attack, on a page without pauses. Returns the final caption. */
export async function solvePuzzle(page: Page, number: number, press: Press): Promise<string> {
  await settle(page);
  assert((await caption(page)).endsWith("Still possible."));
  for (const code of codesIn(PUZZLES[number - 1]!.attack)) {
    await move(page, code, press);
    assertEquals(await layoutFaults(page), [], `puzzle ${number}, move ${code}`);
  }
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
    if (press === tap) assertEquals(await hiddenPixels(page), 0, text);
    await press(page, count === 0 ? wrong : right);
    await settle(page);
    assertEquals(await page.locator(".feedback.wrong").isVisible(), count === 0);
    assertEquals(await page.locator(".unequal").isVisible(), count === 0);
    if (count < RIGHT_ANSWERS) await press(page, "Next attack");
  }
  assert((await caption(page)).includes("No nodes disagree in any."));
  assertEquals(await page.locator(".path code").allTextContents(), PATH.flatMap(({ code }) => code ?? []));
}
