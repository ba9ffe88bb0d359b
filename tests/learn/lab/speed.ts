/// <reference lib="dom" />
// Measures the lab's first paint and its frame rate during animations.
// `deno run -A --import-map=src/npm_import_map.json tests/learn/lab/speed.ts`.
import type { Page } from "playwright-core";
import { closeBrowser, withLab } from "./browser.ts";

const SECONDS = 5;
const LOADS = 8;

/** Returns the time from navigation to first contentful paint, in milliseconds. */
async function firstPaint(page: Page): Promise<number> {
  await page.waitForFunction(() => performance.getEntriesByName("first-contentful-paint").length > 0);
  return await page.evaluate(() => performance.getEntriesByName("first-contentful-paint")[0]!.startTime);
}

/** The time between frames, in milliseconds, ascending. */
async function frames(page: Page): Promise<number[]> {
  return await page.evaluate(async (seconds) => {
    const times: number[] = [];
    const begin = performance.now();
    for (let last = begin; last - begin < seconds * 1000;) {
      const now = await new Promise<number>((resolve) => requestAnimationFrame(resolve));
      times.push(now - last);
      last = now;
    }
    return times.slice(5).sort((a, b) => a - b);
  }, SECONDS);
}

await withLab(async ({ open }) => {
  const paints: number[] = [];
  for (let count = 0; count < LOADS; count++) {
    paints.push(await firstPaint(await open(count % 2 === 0 ? "" : "#lesson-adoption")));
  }
  paints.sort((a, b) => a - b);
  console.log(`first paint: ${paints.map((ms) => ms.toFixed(0)).join(", ")} ms`);
  const page = await open("#play");
  await page.click("text=Tell A");
  const between = await frames(page);
  const mean = between.reduce((sum, ms) => sum + ms, 0) / between.length;
  const late = between[Math.floor(between.length * 0.99)]!;
  console.log(`${(1000 / mean).toFixed(0)} frames a second, p99 ${late.toFixed(1)} ms`);
});
await closeBrowser();
