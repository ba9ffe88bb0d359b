/// <reference lib="dom" />
// `deno task generate pictures` generates the documentation's images from real runs: a shrunk counterexample, a
// proposal's timeline and outcomes, and screenshots of the lab, the page at /ui and the ticket shop.
import type { Page } from "playwright-core";
import { BUGS } from "../../src/sim/bugs/index.ts";
import { record } from "../../src/sim/shrink/schedule.ts";
import { Search } from "../../src/sim/storms/search.ts";
import { shrink } from "../../src/sim/shrink/shrink.ts";
import { closeBrowser, withLab } from "../learn/lab/browser.ts";
import { go, removePauses, settle, solvePuzzle, tap } from "../learn/lab/learner.ts";
import { drawOutcomes, runScenarios } from "./outcomes.ts";
import { drawProposal, recordProposal } from "./proposal.ts";
import { drawSpaceTime } from "./space_time.ts";
import { screenshotTickets } from "./tickets.ts";
import { screenshotUi } from "./ui.ts";

const SIZE = [1280, 760] as const;
const FOLDER = new URL("../../src/docs/pictures/", import.meta.url);

/** Draws the simplest of the first ten counterexamples for a planted bug. */
export function drawBug(name: string): string {
  const { subject, rule, kinds } = BUGS.find((bug) => bug.name === name)!;
  const search = new Search(subject);
  const pictures: string[] = [];
  for (let seed = 0; pictures.length < 10; seed++) {
    const { genes, violation } = search.run(seed);
    if (violation === null || !kinds.includes(violation.kind)) continue;
    const shrunk = shrink(record(genes, subject).schedule, subject);
    if (shrunk === null) continue;
    const { events } = shrunk.schedule;
    const title = `paxos sim --bug ${name}: seed ${seed}, shrunk to ${events.length} events`;
    const below = [`${shrunk.violation.kind}: ${shrunk.violation.message}`, `The rule that is off: ${rule}.`];
    pictures.push(drawSpaceTime(title, shrunk.schedule, subject, below));
  }
  return pictures.sort((a, b) => complexityOf(a) - complexityOf(b))[0]!;
}

/** Scores how hard a diagram is to read: one point per event, empty promise and conditional update. */
function complexityOf(picture: string): number {
  const count = (pattern: RegExp) => picture.match(pattern)?.length ?? 0;
  return count(/class="dot/g) + count(/accepted none/g) + count(/ if it is /g);
}

/** The size of the lab's link preview image, in pixels. */
const PREVIEW_SIZE = [1200, 630] as const;

/** Captures the lab's start page, link preview, a lesson and a solved puzzle. */
async function screenshotLab(folder: URL, page: URL): Promise<void> {
  await withLab(async ({ open }) => {
    const capture = async (page: Page, file: URL) => {
      await page.evaluate(() => Promise.all(document.getAnimations().map(({ finished }) => finished)));
      // The diagram is drawn one frame after the stage.
      await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(resolve)));
      Deno.writeFileSync(file, await page.screenshot());
    };
    const openStart = async (size: readonly [number, number]) => {
      const start = await open("", size);
      await start.getByRole("button", { name: "Start over" }).waitFor();
      return start;
    };
    await capture(await openStart(SIZE), new URL("lab-start.png", folder));
    const preview = await openStart(PREVIEW_SIZE);
    await preview.evaluate(() =>
      document.querySelectorAll("nav, .lessons, .control").forEach((element) => element.remove())
    );
    await capture(preview, new URL("preview.png", page));
    const lesson = await open("#lesson-resolution", SIZE);
    await settle(lesson);
    for (const label of ["Switch on Resolution", "The same accept", "Continue"]) {
      await tap(lesson, label);
      await settle(lesson);
    }
    await capture(lesson, new URL("lab-lesson.png", folder));
    const puzzle = await open("#hold", SIZE);
    await removePauses(puzzle);
    await go(puzzle, "#puzzle-forget-disk");
    await solvePuzzle(puzzle, 4, tap);
    await capture(puzzle, new URL("lab-puzzle.png", folder));
  });
}

/** The SVG generators, by file name. */
const DRAWINGS: Readonly<Record<string, () => string>> = {
  "own-value-wins.svg": () => drawBug("own-value-wins"),
  "one-proposal.svg": () => drawProposal(recordProposal()),
  "outcomes.svg": () => drawOutcomes(runScenarios()),
};

if (import.meta.main) {
  Deno.mkdirSync(FOLDER, { recursive: true });
  for (const [name, draw] of Object.entries(DRAWINGS)) Deno.writeTextFileSync(new URL(name, FOLDER), draw());
  await screenshotLab(FOLDER, new URL("../../src/learn/lab/page/", import.meta.url));
  await screenshotUi(new URL("ui.png", FOLDER));
  await screenshotTickets(new URL("tickets.png", FOLDER));
  await closeBrowser();
  for (const { name } of [...Deno.readDirSync(FOLDER)].sort((a, b) => a.name.localeCompare(b.name))) {
    console.log(`src/docs/pictures/${name}: ${Deno.statSync(new URL(name, FOLDER)).size} bytes`);
  }
}
