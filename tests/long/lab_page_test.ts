/// <reference lib="dom" />
// Plays every lesson and puzzle in the browser at phone, laptop and projector size.
import type { Page } from "playwright-core";
import { CHALLENGES } from "../../src/lab/challenges/challenge.ts";
import { LESSONS } from "../../src/lab/lessons/index.ts";
import { PUZZLES } from "../../src/lab/puzzles/puzzles.ts";
import { assert, assertEquals } from "../assert.ts";
import { browserTest, closeBrowser, type LabPage } from "../lab/browser.ts";
import { finishLesson, go, holdLine, key, solvePuzzle, switchRuleOn, tap, winChallenge } from "../lab/learner.ts";

Deno.test.afterAll(closeBrowser);

/** Each device picks different answers. */
const DEVICES = [
  ["on a phone, by touch alone", [390, 844], tap],
  ["on a laptop, by keyboard alone", [1400, 900], key],
  ["on a projector", [1920, 1080], key],
] as const;

/** Waiting leaves the processor idle, so two pages can play at once. More would starve each other while they load. */
const CONCURRENCY = 2;

async function each(lab: LabPage, size: readonly [number, number], tasks: readonly Task[]): Promise<void> {
  const waiting = [...tasks];
  const work = async () => {
    const page = await lab.open("", size);
    // Disable animations for speed. `tests/lab/page_test.ts` covers them.
    await page.emulateMedia({ reducedMotion: "reduce" });
    for (let task = waiting.shift(); task !== undefined; task = waiting.shift()) {
      await go(page, task.hash);
      await task.run(page);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
}

interface Task {
  readonly hash: string;
  readonly run: (page: Page) => Promise<unknown>;
}

DEVICES.forEach(([device, size, press], choice) => {
  browserTest(`all lessons are finished ${device}`, (lab) =>
    each(
      lab,
      size,
      LESSONS.map((_, index) => (
        { hash: `#lesson-${index + 1}`, run: (page) => finishLesson(page, index + 1, press, choice) }
      )),
    ));

  browserTest(`all challenges are won ${device}, and none can be with the rule on`, (lab) =>
    each(
      lab,
      size,
      CHALLENGES.map((_, index) => ({
        hash: `#challenge-${index + 1}`,
        run: async (page) => {
          const results = await winChallenge(page, index + 1, press);
          assertEquals(
            results.map((text) => /, and . says|at the same time/.test(text)),
            [true, false],
            results.join(),
          );
        },
      })),
    ));

  browserTest(
    `all puzzles are solved ${device}, none of them with the rule on, and the quiz is passed`,
    (lab) =>
      each(lab, size, [
        { hash: "#hold", run: (page) => holdLine(page, press) },
        ...PUZZLES.map((_, index) => ({
          hash: `#puzzle-${index + 1}`,
          run: async (page: Page) => {
            const won = await solvePuzzle(page, index + 1, press);
            const control = await switchRuleOn(page, press);
            assert(won.includes(", the fewest possible"), won);
            assert(!/, and . says/.test(control), control);
          },
        })),
      ]),
  );
});

browserTest("the start page's cluster stalls without a majority and resumes when a node returns", async ({ open }) => {
  const page = await open("", [390, 844]);
  const [a, b, c] = [0, 1, 2].map((index) => page.locator(".cluster .card").nth(index));
  const label = page.locator(".majority");
  await b!.tap();
  await page.getByText("Two of three still choose.").waitFor();
  await c!.tap();
  const text = await page.getByText(/A alone may not choose \w+\./).textContent();
  const drink = /choose (\w+)\./.exec(text!)![1]!;
  const before = await label.textContent();
  assert(!before!.includes(drink), "it is not chosen yet");
  await b!.tap();
  await page.waitForFunction((text) => {
    const label = document.querySelector(".majority");
    return label !== null && label.textContent !== text;
  }, before);
  assertEquals(await label.textContent(), `2 yeses for ${drink}`);
  assert((await a!.textContent())!.includes(drink));
});
