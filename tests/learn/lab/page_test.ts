/// <reference lib="dom" />
import { fileURLToPath } from "node:url";
import { LESSONS } from "../../../src/learn/lab/lessons/index.ts";
import { PATH } from "../../../src/learn/lab/lessons/path.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { browserTest, closeBrowser } from "./browser.ts";
import {
  caption,
  cutOffControls,
  finishLesson,
  go,
  hiddenPixels,
  removePauses,
  settle,
  solvePuzzle,
  tap,
} from "./learner.ts";

Deno.test.afterAll(closeBrowser);

browserTest(
  "the start page offers to continue the last lesson",
  async ({ open, requests, url }) => {
    const page = await open();
    assertEquals(await page.textContent("h1"), "Three nodes. One answer.");
    assertEquals(await page.locator(".entries b").allTextContents(), ["Start the lessons", "Break Paxos", "Free play"]);
    await page.click(".entries .main");
    await page.waitForSelector(".caption");
    await page.goBack();
    assertEquals(await page.textContent(".entries .main b"), "Continue: lesson 1");
    await go(page, "#lesson-adoption");
    assertStringIncludes((await page.textContent("h1"))!, "Finish what others began");
    await page.click("header a");
    assertEquals(await page.textContent(".entries .main b"), "Continue: lesson 4");
    assert(requests.includes(`${url}lab.js`));
  },
  { fromSource: true },
);

browserTest(
  "the start page runs one instance, can be paused, and stands still with reduced motion",
  async ({ open }) => {
    const page = await open("#hold");
    await page.clock.install();
    await go(page, "#");
    await tap(page, "Pause");
    const cluster = async () => (await page.locator(".cluster").textContent())!;
    const standsStill = async () => {
      await page.clock.runFor(100);
      const before = await cluster();
      await page.clock.runFor(60_000);
      assertEquals(await cluster(), before);
    };
    await standsStill();
    await tap(page, "Play");
    await page.getByRole("button", { name: "Start over" }).waitFor();
    await standsStill();
    assertEquals(
      await page.locator('.value[data-state="learned"]').allTextContents(),
      Array(3).fill("tea, has learned it"),
    );
    await page.emulateMedia({ reducedMotion: "reduce" });
    await go(page, "#hold");
    await go(page, "#");
    assertStringIncludes(await cluster(), "Tea is chosen, and all have learned it.");
    await standsStill();
    assertEquals(await page.locator(".path code").allTextContents(), PATH.flatMap(({ code }) => code ?? []));
  },
);

browserTest("a lesson is finished at 360 pixels", async ({ open }) => {
  const page = await open("#lesson-copies", [360, 640]);
  await page.emulateMedia({ reducedMotion: "reduce" });
  await finishLesson(page, LESSONS[0]!, tap);
});

browserTest(
  "shortcuts navigate a lesson, and a losing puzzle move is reported and can be undone",
  async (lab) => {
    const page = await lab.open("#lesson-promises", [1400, 900]);
    await page.keyboard.press("1");
    await settle(page);
    await page.keyboard.press("ArrowRight");
    await settle(page);
    await page.keyboard.press("ArrowRight");
    await page.getByText("Should B say yes again?").waitFor();
    await page.keyboard.press("2");
    await page.getByText("Watch what happens if it does.").waitFor();
    await page.keyboard.press("ArrowRight");
    await settle(page);
    assert(await page.locator(".unequal").isVisible());
    await page.keyboard.press("ArrowLeft");
    await page.getByText("Should B say yes again?").waitFor();
    await go(page, "#puzzle-stale-promise-counts");
    await page.getByText("Still possible.", { exact: true }).waitFor();
    await page.locator(".letter").click();
    await page.getByText("Not possible from here: undo.").waitFor();
    assertStringIncludes(await caption(page), "For an attack, a promise that does not report the other drink");
    assertStringIncludes(await page.locator(".stage").ariaSnapshot(), "The wire between A and C is cut.");
    await tap(page, "Undo");
    await page.getByText("Still possible.", { exact: true }).waitFor();
  },
);

browserTest("a link plays the run from its first event, and names the missing rule", async ({ open }) => {
  const page = await open("#hold", [390, 844]);
  // The run must not reach its end before the test has looked at its beginning.
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(3_600_000);
  await go(page, "#moves=forget-disk.C1C2BrC3A1A2A3A4C4A5C5");
  assertStringIncludes(await caption(page), "What a node has promised and accepted survives a restart.");
  assertEquals(await page.locator(".unequal").isVisible(), false);
  await page.clock.resume();
  await settle(page);
  await page.getByText("A majority has accepted each.").waitFor();
  await tap(page, "Change something");
  await page.getByText("Free play").waitFor();
  assert(await page.locator(".unequal").isVisible());
  await go(page, "#moves=forget-disk.nix");
  assertStringIncludes(await caption(page), "This link cannot be shown");
});

browserTest("a lesson step does not change during five idle minutes", async ({ open }) => {
  const page = await open();
  await page.clock.install();
  await go(page, "#lesson-adoption");
  await page.clock.runFor(1000);
  await page.locator(".code pre").first().waitFor({ state: "attached" });
  const before = await page.innerHTML("main");
  assertStringIncludes(before, "nobody can see whether the message got through");
  await page.clock.fastForward("05:00");
  assertEquals(await page.innerHTML("main"), before);
});

browserTest(
  "free play can be rewound and changed, and a link keeps its run and its strategies",
  async ({ open, url }) => {
    const page = await open("#play");
    await removePauses(page);
    await page.getByLabel("SingleRoundTrip").check();
    await page.getByLabel("Synchronization").uncheck();
    await page.click(".more summary");
    await page.click("text=Tell A");
    await page.waitForFunction(() =>
      document.querySelector(".text")?.textContent?.startsWith("Tea @1 is chosen, and all have learned it.")
    );
    await page.getByRole("button", { name: "Pause", exact: true }).click();
    await page.fill('input[type="range"]', "0");
    assertStringIncludes(await caption(page), "Nothing is chosen yet.");
    await page.click("text=Switch A off");
    await settle(page);
    await page.getByRole("button", { name: "Pause", exact: true }).click();
    const seen = await page.locator(".card").allTextContents();
    await page.click("text=Copy a link to this run");
    await page.waitForFunction(() => location.hash.startsWith("#play="));
    const fresh = await open(page.url().slice(url.length));
    assertEquals(await fresh.locator(".card").allTextContents(), seen);
    const checked = await fresh.locator(".switches label:has(:checked)").allTextContents();
    assertEquals(checked.map((text) => text.split(" ")[0]), ["Resolution", "SingleRoundTrip"]);
    await go(fresh, "#play=AAAA");
    assertStringIncludes(await caption(fresh), "This link cannot be shown");
    assertEquals(await fresh.locator('.card[aria-pressed="true"] .name').textContent(), "A");
    await fresh.click(".more summary");
    await fresh.getByLabel("Open a trace").setInputFiles(fileURLToPath(import.meta.url));
    await fresh.getByText("cannot be shown: it is not a trace").waitFor();
  },
);

browserTest("starting a puzzle again during a playback shows the new board", async ({ open }) => {
  const page = await open("#puzzle-forget-disk");
  for (let hints = 0; hints < 3; hints++) await page.getByRole("button", { name: "Hint" }).click();
  const cards = await page.locator(".card").allTextContents();
  await tap(page, "Watch the attack");
  await tap(page, "Skip");
  await tap(page, "Again, with the rule");
  await tap(page, "Start again");
  await settle(page);
  assertStringIncludes(await caption(page), "Still possible.");
  assertEquals(await page.locator(".card").allTextContents(), cards);
});

browserTest("a node's card shows its promise for the next instance beside the learned value", async ({ open }) => {
  const page = await open("#lesson-chain");
  const promises = () => page.locator(".card .promised").allTextContents();
  await removePauses(page);
  for (const label of ["Tell B: coffee", "Tea", "Continue", "Switch C off", "Tell A: juice"]) {
    await settle(page);
    assertEquals(await promises(), ["", "", ""]);
    await tap(page, label);
  }
  await settle(page);
  assertEquals(await promises(), ["promised 9.A", "promised 9.A", ""]);
});

browserTest(
  "a phone shows the nodes, the chains and each question of lesson 8 without scrolling",
  async ({ open }) => {
    const page = await open("#lesson-chain", [390, 664]);
    await removePauses(page);
    await finishLesson(page, LESSONS[7]!, tap, 0, async () => {
      assertEquals([await hiddenPixels(page), await page.evaluate(() => scrollY)], [0, 0], await caption(page));
    });
  },
);

browserTest(
  "a laptop shows the whole summary of lesson 7, and its buttons even in a shorter window",
  async ({ open }) => {
    const page = await open("#lesson-round", [1366, 680]);
    await removePauses(page);
    await finishLesson(page, LESSONS[6]!, tap, 0, async () => assertEquals(await cutOffControls(page), []));
    assertEquals(await page.locator(".text").evaluate((text) => text.scrollHeight - text.clientHeight), 0);
    await page.setViewportSize({ width: 1280, height: 590 });
    assertEquals(await cutOffControls(page), []);
  },
);

browserTest(
  "a lesson leads through its puzzles to the next lesson, and other puzzles keep their order",
  async (lab) => {
    const page = await lab.open("#lesson-adoption");
    const follow = async (label: string, place: string) => {
      await tap(page, label);
      await page.locator("h1", { hasText: place }).waitFor();
    };
    await removePauses(page);
    await finishLesson(page, LESSONS[3]!, tap);
    await follow("Puzzle: break it yourself", "Puzzle 3 of");
    assertEquals(await page.getByRole("link", { name: "On to lesson 5" }).getAttribute("href"), "#lesson-crashes");
    await solvePuzzle(page, 3, tap);
    await follow("Next puzzle", "Puzzle 5 of");
    await solvePuzzle(page, 5, tap);
    await follow("Next: lesson 5", "Lesson 5 of");
    await page.goBack();
    await page.getByRole("link", { name: "On to lesson 5" }).waitFor();
    await go(page, "#lesson-round");
    await go(page, "#puzzle-own-value-wins");
    await solvePuzzle(page, 3, tap);
    await follow("Next puzzle", "Puzzle 4 of");
  },
);

browserTest(
  "the keyboard sets the speed of free play, which changes neither the run nor its link",
  async ({ open }) => {
    const page = await open("#hold");
    await page.emulateMedia({ reducedMotion: "reduce" });
    await page.clock.install({ time: 0 });
    await page.clock.pauseAt(3_600_000);
    const play = async (keys: readonly string[]) => {
      await go(page, "#play");
      for (const key of keys) await page.getByLabel("Speed").press(key);
      await tap(page, "Tell A");
      await page.clock.runFor(2000);
      const isDone = (await caption(page)).includes("all have learned it");
      await page.clock.runFor(20_000);
      await page.press(".more summary", "Enter");
      await tap(page, "Copy a link to this run");
      await page.waitForURL(/#play=/);
      return { isDone, link: page.url() };
    };
    const normal = await play([]);
    assertEquals([normal.isDone, await play(["End"])], [false, { isDone: true, link: normal.link }]);
  },
);

browserTest("feedback stays with its question, and both can be reread later", async ({ open }) => {
  const page = await open("#lesson-skipping", [390, 664]);
  await removePauses(page);
  await tap(page, "One");
  assertStringIncludes(await page.innerText(".text .feedback.wrong"), "“One” is wrong.");
  assertStringIncludes(await caption(page), "How many round trips");
  await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
  await tap(page, "Continue");
  await settle(page);
  assertEquals([await page.locator(".text .feedback").count(), await hiddenPixels(page)], [0, 0]);
  await page.click(".earlier summary");
  assert(/How many round trips.*“One” is wrong/s.test(await page.innerText(".earlier ol")));
  await page.keyboard.press("1");
  assertStringIncludes(await page.innerText(".text .feedback.right"), "“Prepare” is right.");
  await tap(page, "Back");
  assertEquals(await page.locator(".earlier").isVisible(), false);
});

browserTest("Enter submits a value once, and a long value does not hide its instance number", async ({ open }) => {
  const page = await open("#play", [390, 664]);
  await removePauses(page);
  await page.fill(".tell input", "orange juice");
  await page.keyboard.press("Enter");
  await settle(page);
  assertStringIncludes(await caption(page), "Orange juice @1 is chosen");
  const overflow = await page.locator(".value small").first().evaluate((instance) =>
    instance.getBoundingClientRect().right - instance.parentElement!.getBoundingClientRect().right
  );
  assert(overflow <= 0, `${overflow} pixels are hidden`);
});

browserTest("the content security policy allows only the same origin", async ({ url }) => {
  const response = await fetch(url);
  await response.body?.cancel();
  const policy = response.headers.get("content-security-policy")!;
  assert(policy.startsWith("default-src 'none'; script-src 'self'; style-src 'self';"), policy);
  assert(!policy.includes("unsafe") && !policy.includes("http"), policy);
});
