/// <reference lib="dom" />
// Plays every lesson and puzzle in the browser at phone, laptop and projector size.
import { CHALLENGES } from "../../src/learn/lab/lessons/challenges.ts";
import { LESSONS } from "../../src/learn/lab/lessons/index.ts";
import { puzzleHash } from "../../src/learn/lab/page/places.ts";
import { PUZZLES } from "../../src/learn/lab/puzzles/puzzles.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { browserTest, closeBrowser } from "../learn/lab/browser.ts";
import {
  cutOffControls,
  finishLesson,
  go,
  holdLine,
  key,
  layoutFaults,
  removePauses,
  settle,
  solvePuzzle,
  switchRuleOn,
  tap,
} from "../learn/lab/learner.ts";

Deno.test.afterAll(closeBrowser);

/** Each device picks different answers. */
const DEVICES = [
  ["on a phone, by touch alone", [390, 664], tap],
  ["on a laptop, by keyboard alone", [1366, 680], key],
  ["on a projector", [1920, 1080], key],
] as const;

DEVICES.forEach(([device, size, press], choice) => {
  browserTest(`all lessons are finished ${device}, and each shows its source code`, async ({ open }) => {
    const page = await open("#hold", size);
    await removePauses(page);
    for (const lesson of LESSONS) {
      await go(page, `#lesson-${lesson.id}`);
      await finishLesson(page, lesson, press, choice, async () => {
        if (press === key) assertEquals(await cutOffControls(page), [], lesson.id);
      });
      if (await page.locator(".code[open]").count() === 0) await page.press(".code summary", "Enter");
      assertStringIncludes(await page.locator(".code pre").first().innerText(), "this.");
      assertEquals(await layoutFaults(page), []);
      // The panel stays open in the next lesson. The laptop plays with it, and the others without.
      if (choice !== 1) await page.press(".code summary", "Enter");
    }
  });
});

DEVICES.slice(0, 2).forEach(([device, size, press]) => {
  browserTest(`all puzzles are solved ${device}, none with the rule on, and the quiz is passed`, async ({ open }) => {
    const page = await open("#hold", size);
    await removePauses(page);
    await holdLine(page, press);
    for (let number = 1; number <= PUZZLES.length; number++) {
      await go(page, puzzleHash(number));
      const won = await solvePuzzle(page, number, press);
      const control = await switchRuleOn(page, press);
      assert(won.includes(", the fewest possible") && won.includes(PUZZLES[number - 1]!.missing.harm), won);
      assert(!/They disagree/.test(control), control);
    }
    for (const challenge of CHALLENGES) {
      await go(page, `#puzzle-${challenge.id}`);
      await finishLesson(page, challenge, press);
    }
  });

  browserTest(
    `nothing overlaps in free play with up to seven nodes and a wide value ${device}`,
    async ({ open }) => {
      const page = await open("#play", size);
      await removePauses(page);
      page.on("dialog", (dialog) => dialog.accept());
      await page.click(".more summary");
      for (const count of ["3", "5", "7"]) {
        await page.getByLabel("How many").selectOption(count);
        for (let write = 0; write < (count === "3" ? 2 : 1); write++) {
          await settle(page);
          await page.fill(".tell input", "W".repeat(12));
          await press(page, "Tell A");
        }
        await settle(page);
        const latest = `${"W".repeat(12)} @${count === "3" ? 2 : 1}`;
        assertEquals(await page.textContent(".text p"), `${latest} is chosen, and all have learned it.`);
        const last = Number(await page.getAttribute(".time input", "max"));
        for (let index = 0; index <= last; index += Math.ceil(last / 10)) {
          await page.fill(".time input", String(index));
          assertEquals(await layoutFaults(page), [], `${count} nodes, moment ${index}`);
        }
      }
    },
  );
});

browserTest("the start page's cluster stalls without a majority and resumes when a node returns", async ({ open }) => {
  const page = await open("", [390, 844]);
  const card = (index: number) => page.locator(".cluster .card").nth(index);
  await page.getByText("Tea is chosen, and all have learned it.").waitFor();
  await card(1).tap();
  await card(2).tap();
  await page.getByRole("button", { name: "Start over" }).tap();
  await page.getByText("Nothing is chosen yet. A waits for a majority. One node alone cannot choose.").waitFor();
  await card(1).tap();
  await page.getByText("Tea is chosen, and A and B have learned it.").waitFor();
});
