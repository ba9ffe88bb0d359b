/// <reference lib="dom" />
import { assertEquals } from "../assert.ts";
import { browserTest, closeBrowser } from "../lab/browser.ts";
import { Cluster } from "../support/cluster.ts";

Deno.test.afterAll(closeBrowser);

function freeTcpPorts(count: number): number[] {
  const listeners = Array.from({ length: count }, () => Deno.listen({ hostname: "127.0.0.1", port: 0 }));
  return listeners.map((listener) => {
    listener.close();
    return (listener.addr as Deno.NetAddr).port;
  });
}

browserTest("the live view shows a decision, a crash and a catch-up of real processes", async (lab) => {
  const ports = freeTcpPorts(3);
  await using cluster = await Cluster.create({ serveArgs: (name) => ["--http", String(ports["ABC".indexOf(name)])] });
  await cluster.start();
  lab.attached.push(...ports.map((port) => `http://127.0.0.1:${port}`));
  const page = await lab.open("#live");
  const shows = (name: string, what: string) =>
    page.waitForFunction(([name, what]) => {
      const card = document.querySelector(`.card[aria-label="Machine ${name}"] .value`);
      return card?.textContent?.startsWith(what!);
    }, [name, what]);
  for (const name of ["A", "B", "C"]) await shows(name, "nothing yet");
  assertEquals((await cluster.client.propose("tea")).outcome, "chosen");
  for (const name of ["A", "B", "C"]) await shows(name, "tea, knows");
  await cluster.kill(["C"]);
  await shows("C", "no answer");
  assertEquals((await cluster.client.propose("cake")).outcome, "chosen");
  await cluster.start("C");
  await shows("C", "cake, knows");
  await page.getByRole("button", { name: "tea", exact: true }).click();
  await page.getByText("This is how instance").waitFor();
  await shows("C", "nothing yet");
  await shows("C", "cake, knows");
});
