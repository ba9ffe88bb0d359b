/// <reference lib="dom" />
// What a student can read in the diagram, and how a phone reaches it.
import type { Page } from "playwright-core";
import { ONE_SPEAKS, SKIP_PHASE_ONE } from "../../src/learn/lab/lessons/master.ts";
import { encodeStory } from "../../src/learn/lab/link.ts";
import { assert, assertEquals } from "../assert.ts";
import { browserTest, closeBrowser } from "../learn/lab/browser.ts";
import { finishLesson, go, key, layoutFaults, removePauses, settle, tap } from "../learn/lab/learner.ts";
import { STORY } from "../learn/lab/story.ts";

Deno.test.afterAll(closeBrowser);

const PHONE = [390, 664] as const;
const LAPTOP = [1280, 800] as const;

/** Returns how many pixels of the diagram's height are on the screen and above the buttons. */
function diagramPixels(page: Page): Promise<number> {
  return page.evaluate(() => {
    const { top, bottom } = document.querySelector(".diagram")!.getBoundingClientRect();
    const bar = document.querySelector(".steps, .caption .buttons:not(:empty)")?.getBoundingClientRect();
    return Math.min(bottom, bar?.top ?? Infinity, innerHeight) - Math.max(top, 0);
  });
}

/**
 * Returns the lowest contrast ratio of any text in the diagram, as WCAG defines it, with every shade that lies over
 * that text.
 */
function lowestContrast(page: Page): Promise<number> {
  return page.evaluate(async () => {
    await new Promise(requestAnimationFrame);
    const pixel = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true })!;
    const luminanceOf = (layers: readonly Element[]) => {
      pixel.globalAlpha = 1;
      pixel.fillStyle = getComputedStyle(document.querySelector(".diagram")!).backgroundColor;
      pixel.fillRect(0, 0, 1, 1);
      for (const { fill, opacity, fillOpacity } of layers.map((layer) => getComputedStyle(layer))) {
        [pixel.fillStyle, pixel.globalAlpha] = [fill, Number(opacity) * Number(fillOpacity)];
        pixel.fillRect(0, 0, 1, 1);
      }
      const [red, green, blue] = Array.from(pixel.getImageData(0, 0, 1, 1).data, (byte) => byte / 255)
        .map((part) => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4);
      return 0.2126 * red! + 0.7152 * green! + 0.0722 * blue! + 0.05;
    };
    return Math.min(...[...document.querySelectorAll(".events .label text")].map((text) => {
      const { y, height } = text.getBoundingClientRect();
      const shades = [...document.querySelectorAll(".tint, .veil")].filter((shade) => {
        const { top, bottom } = shade.getBoundingClientRect();
        return top < y + height / 2 && y + height / 2 < bottom;
      });
      const ink = luminanceOf([text, ...shades]);
      const ground = luminanceOf([...text.parentElement!.querySelectorAll("rect"), ...shades]);
      return Math.max(ink / ground, ground / ink);
    }));
  });
}

/** Returns the visible HTML texts whose contrast with the backgrounds of their ancestors is below WCAG AA. */
function faintTexts(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    for (const animation of document.getAnimations()) animation.cancel();
    const pixel = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true })!;
    const paint = (colour: string) => {
      pixel.fillStyle = colour;
      pixel.fillRect(0, 0, 1, 1);
    };
    const paintBackground = (element: Element) => {
      if (element.parentElement === null) pixel.globalAlpha = 1;
      else paintBackground(element.parentElement);
      const { opacity, backgroundColor } = getComputedStyle(element);
      pixel.globalAlpha *= Number(opacity);
      paint(backgroundColor);
    };
    const luminance = () => {
      const [red, green, blue] = Array.from(pixel.getImageData(0, 0, 1, 1).data, (byte) => byte / 255)
        .map((part) => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4);
      return 0.2126 * red! + 0.7152 * green! + 0.0722 * blue! + 0.05;
    };
    return [...document.querySelectorAll("body :not(svg *, .unseen, :disabled)")].flatMap((element) => {
      const hasText = [...element.childNodes].some((child) => child instanceof Text && child.data.trim() !== "");
      if (!hasText || !element.checkVisibility({ visibilityProperty: true })) return [];
      paintBackground(element);
      const ground = luminance();
      paint(getComputedStyle(element).color);
      const ink = luminance();
      const contrast = Math.max(ink / ground, ground / ink);
      return contrast < 4.5 ? [`${element.textContent}: ${contrast.toFixed(2)}`] : [];
    });
  });
}

browserTest("the highlight of a master's majority disappears once another master is elected", async ({ open }) => {
  const page = await open("#lesson-leases", LAPTOP);
  await removePauses(page);
  const bandsAt = new Map<string, number>();
  await finishLesson(page, ONE_SPEAKS, key, 0, async () => {
    const caption = /B is paused|then elected A/.exec(await page.locator(".caption").innerText());
    if (caption !== null) bandsAt.set(caption[0], await page.locator(".road").count());
  });
  assertEquals([...bandsAt], [["B is paused", 1], ["then elected A", 0]]);
  assertEquals(await page.locator(".road").count(), 0);
});

browserTest("the lesson on leases names both holders, and draws each lease on each lane", async ({ open }) => {
  const page = await open("#lesson-leases", LAPTOP);
  await removePauses(page);
  await finishLesson(page, ONE_SPEAKS, key);
  const row = await page.locator(".chains tbody tr").first().locator("[data-state=learned]").allTextContents();
  assertEquals(row, ["lease B", "tea", "lease A"]);
  assertEquals([await page.locator(".lease").count(), await page.locator(".lease.own").count()], [6, 2]);
});

browserTest("on a phone, a switch brings the diagram onto the screen in every view that has one", async ({ open }) => {
  const page = await open("#lesson-round", PHONE);
  await removePauses(page);
  const story = `#run=${await encodeStory(STORY)}`;
  for (const hash of ["#lesson-skipping", "#puzzle-forget-disk", "#hold", "#play", "#moves=forget-disk.C1C2", story]) {
    await go(page, hash);
    await settle(page);
    const isPressed = (pressed: boolean) => page.getByRole("button", { name: "Diagram", pressed }).isVisible();
    assert(await isPressed(false), hash);
    await tap(page, "Diagram");
    assert(await isPressed(true), `a tap at ${hash}`);
    const pixels = await diagramPixels(page);
    assert(pixels >= 280, `${pixels} pixels at ${hash}`);
    assertEquals(await page.locator(".card:visible, .letter:visible").count(), 0, hash);
    await page.keyboard.press("Enter");
    assert(await isPressed(false), `the keyboard at ${hash}`);
    assertEquals(await page.locator(".card:visible").count(), hash === story ? 0 : 3, hash);
    assertEquals(await layoutFaults(page), [], hash);
  }
  await page.setViewportSize({ width: LAPTOP[0], height: LAPTOP[1] });
  assertEquals(await page.getByRole("button", { name: "Diagram" }).count(), 0);
});

browserTest("on a phone, a lesson can be finished with the diagram in place of the stage", async ({ open }) => {
  const page = await open("#lesson-skipping", PHONE);
  await removePauses(page);
  await settle(page);
  await key(page, "Diagram");
  await finishLesson(page, SKIP_PHASE_ONE, tap, 0, async () => assert(await diagramPixels(page) >= 280));
});

for (const colorScheme of ["light", "dark"] as const) {
  browserTest(
    `the stage and its legend have the contrast of WCAG AA in the ${colorScheme} scheme`,
    async ({ open }) => {
      const page = await open("#lesson-leases", LAPTOP);
      await removePauses(page);
      await page.emulateMedia({ colorScheme });
      const faint: string[] = [];
      await finishLesson(page, ONE_SPEAKS, key, 0, async () => void faint.push(...await faintTexts(page)));
      assertEquals([...new Set(faint)], []);
    },
  );

  browserTest(
    `earlier and later events have the contrast of WCAG AA in the ${colorScheme} scheme`,
    async ({ open }) => {
      const page = await open("#lesson-skipping", LAPTOP);
      await removePauses(page);
      await page.emulateMedia({ colorScheme });
      const check = async () => {
        const contrast = await lowestContrast(page);
        assert(contrast >= 4.5, `the contrast is ${contrast.toFixed(2)} at ${page.url().slice(0, 60)}`);
      };
      await finishLesson(page, SKIP_PHASE_ONE, key, 0, check);
      for (const hash of ["#lesson-skipping", `#run=${await encodeStory(STORY)}`]) {
        if (!page.url().endsWith(hash)) await go(page, hash);
        await page.press(".events", "Home");
        await check();
        assertEquals(await page.locator(".veil").count(), 1);
      }
    },
  );
}

browserTest("a puzzle's retry button names the message that it sends", async ({ open }) => {
  const page = await open("#puzzle-own-value-wins", LAPTOP);
  await removePauses(page);
  const retry = () => page.locator(".buttons button", { hasText: "C asks again" }).textContent();
  await settle(page);
  assertEquals(await retry(), "C asks again: accept 1.C (1 left in total)");
  for (const message of ["C>B accept ", "B>C nack "]) {
    await page.press(`.letter[data-key^="${message}"]`, "Enter");
    await settle(page);
  }
  assertEquals(await retry(), "C asks again: prepare 3.C (1 left in total)");
});
