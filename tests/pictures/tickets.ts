// A screenshot of the ticket shop on three Node.js processes, with a visitor at each. It needs Node.js 26 or later.
import type { Page } from "playwright-core";
import { newContext } from "../learn/lab/browser.ts";
import { Project, removeProjects } from "../support/tickets.ts";

export async function screenshotTickets(file: URL): Promise<void> {
  using _ = { [Symbol.dispose]: removeProjects };
  await using project = await Project.create();
  await project.startAll();
  const ann = await visit(project.origin("A"), "Ann");
  const bob = await visit(project.origin("B"), "Bob");
  const cy = await visit(project.origin("C"), "Cy");

  for (const seats of [["A4", "A5", "A6", "A7"], ["B2", "B3"], ["B6", "B7", "B8"]]) await buy(bob, seats);
  await buy(ann, ["C4"]);
  await hold(cy, ["D8", "D9"]);
  await hold(ann, ["C5", "C6"]);
  // Ann's page was never reloaded, so these changes have reached it live.
  for (const label of ["B8, sold", "D9, held"]) await sees(ann, label);
  Deno.writeFileSync(file, await ann.screenshot());
}

async function visit(url: string, name: string): Promise<Page> {
  const page = await (await newContext()).newPage();
  await page.setViewportSize({ width: 1280, height: 730 });
  await page.goto(url);
  await page.fill("#buy [name=name]", name);
  await page.fill("#buy [name=email]", `${name.toLowerCase()}@example.com`);
  return page;
}

async function hold(page: Page, seats: readonly string[]): Promise<void> {
  for (const seat of seats) {
    await page.click(`[aria-label="${seat}, free"]`);
    await sees(page, `${seat}, yours`);
  }
}

async function buy(page: Page, seats: readonly string[]): Promise<void> {
  await hold(page, seats);
  await page.click("#buy button");
  await sees(page, `${seats[0]}, sold`);
}

/** Waits until a seat has this label, and the page has no request in flight. */
async function sees(page: Page, label: string): Promise<void> {
  await page.waitForSelector(`[aria-label="${label}"]`);
  await page.waitForSelector("[aria-busy]", { state: "detached" });
}
