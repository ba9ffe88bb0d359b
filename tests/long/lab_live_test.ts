/// <reference lib="dom" />
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { assertEquals } from "../assert.ts";
import { browserTest, closeBrowser } from "../learn/lab/browser.ts";
import { go } from "../learn/lab/learner.ts";
import { Cluster } from "../support/cluster.ts";

Deno.test.afterAll(closeBrowser);

browserTest("the live view shows a decision, a crash and a catch-up of real processes", async (lab) => {
  const ports = freePorts(3);
  await using cluster = await Cluster.create({ serveArgs: (name) => ["--http", String(ports["ABC".indexOf(name)])] });
  await cluster.start();
  lab.attached.push(...ports.map((port) => `http://127.0.0.1:${port}`));
  const page = await lab.open();
  await page.getByText("Watch the live cluster").click();
  const shows = (name: string, what: string) =>
    page.waitForFunction(([name, what]) => {
      const card = document.querySelector(`.card[aria-label="Node ${name}"] .value`);
      return new RegExp(`^${what}`).test(card?.textContent ?? "");
    }, [name, what]);
  for (const name of ["A", "B", "C"]) await shows(name, "nothing yet");
  assertEquals((await cluster.client.propose("tea")).outcome, "chosen");
  for (const name of ["A", "B", "C"]) await shows(name, "tea @\\d+, has learned");
  await cluster.kill(["C"]);
  await shows("C", "no answer");
  assertEquals((await cluster.client.propose("cake")).outcome, "chosen");
  await page.locator(".chains tr", { hasText: /^C.*\d behind$/ }).waitFor();
  await cluster.start("C");
  await shows("C", "cake @\\d+, has learned");
  await page.getByText("C is back, and").waitFor();
  await page.getByRole("button", { name: "tea", exact: true }).click();
  await page.getByText("This is how instance").waitFor();
  await shows("C", "nothing yet");
  await shows("C", "cake @\\d+, has learned");
  await cluster.kill(["B", "C"]);
  await page.getByText("Without a majority, nothing new can be chosen.").waitFor();
});

browserTest("the live view says when its server has stopped", async (lab) => {
  lab.attached.push(lab.url, lab.url);
  const page = await lab.open("#hold");
  // Each stream ends after one event, as it does when `paxos demo` quits.
  await page.route("**/live/*", (route) => {
    const state = { event: "state", node: "AB"[Number(route.request().url().at(-1))], nodes: ["A", "B"] };
    return route.fulfill({ contentType: "text/event-stream", body: `data: ${JSON.stringify(state)}\n\n` });
  });
  await go(page, "#live");
  await page.getByText("The program that served this page has stopped.").waitFor();
  await page.waitForFunction(() => document.querySelectorAll(".card[data-down]").length === 2);
});
