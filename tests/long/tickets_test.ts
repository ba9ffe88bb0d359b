// Starts the ticket shop with the guide's command, and uses it in two browsers. If PAXOS_SCREENSHOTS names a directory,
// the test saves pictures there.
import type { Page } from "playwright-core";
import { quoted } from "../../src/cli/shared/self.ts";
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { chromiumTest, closeBrowser, newContext } from "../learn/lab/browser.ts";
import { ROOT } from "../support/source.ts";
import { needs, Project, removeProjects } from "../support/tickets.ts";
import { until } from "../support/until.ts";

Deno.test.afterAll(closeBrowser);
Deno.test.afterAll(removeProjects);

const NAMES = ["A", "B", "C"];

interface Order {
  readonly id: string;
  readonly seats: readonly string[];
  readonly confirmed: boolean;
}

/** The terminal in which `deno task tickets` runs. */
class Shop implements AsyncDisposable {
  readonly project = new Project();
  output: readonly string[] = [];

  async start(): Promise<void> {
    // The task keeps existing files, and these have the ports.
    for (const name of ["paxos.json", "start.ts", "main.ts"]) this.project.copy(name);
    // The first mail to this address ends its process before the cluster learns that it was sent.
    this.project.edit(
      "main.ts",
      'return ["confirmMail"',
      `const fs = process.getBuiltinModule("fs");
      if (order.email === "crash@example.com" && !fs.existsSync("crashed")) {
        fs.writeFileSync("crashed", "");
        process.kill(process.pid, "SIGKILL");
      }
      return ["confirmMail"`,
    );
    const task = [
      Deno.execPath(),
      "task",
      "--config",
      `${fromFileUrl(ROOT)}deno.json`,
      "tickets",
      this.project.directory,
    ];
    await this.project.start("task", task.map(quoted).join(" "));
    this.output = this.project.running.get("task")!.output;
    for (const name of NAMES) await this.#untilHealthy(name);
  }

  lines(text: string): string[] {
    return this.output.filter((line) => line.includes(text));
  }

  async type(action: "kill" | "restart", name: string): Promise<void> {
    const awaited = action === "kill" ? `${name}: ended with SIGKILL` : `${name}: listening on http`;
    const before = this.lines(awaited).length;
    const writer = this.project.running.get("task")!.child.stdin.getWriter();
    await writer.write(new TextEncoder().encode(`${action} ${name}\n`));
    writer.releaseLock();
    await until(awaited, () => this.lines(awaited).length > before);
    if (action === "restart") await this.#untilHealthy(name);
  }

  async get(name: string, path: string): Promise<string> {
    const response = await fetch(this.project.origin(name) + path);
    const text = await response.text();
    assert(response.ok, text);
    return text;
  }

  async orders(email: string): Promise<Order[]> {
    return JSON.parse(await this.get("A", `/orders?email=${email}`));
  }

  /** Runs the query anew, past the web servers. */
  async seatMap(): Promise<{ seat: string; sold: boolean; until?: number }[]> {
    return JSON.parse(await this.project.run(`paxos get --key '["seatMap"]'`));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.project.running.has("task")) return;
    // Only a failed test gets here.
    console.log(this.output.join("\n"));
    await this.project.kill("task", "SIGTERM");
  }

  async #untilHealthy(name: string): Promise<void> {
    await until(`${name} is healthy`, () => this.get(name, "/health"), { retryErrors: true, intervalMs: 100 });
  }
}

class Buyer {
  /** The seats that the page has reported as bought. */
  readonly bought: string[] = [];
  readonly errors: string[] = [];

  constructor(readonly page: Page, readonly email: string) {
    page.on("pageerror", (error) => void this.errors.push(error.message));
  }

  static async open(url: string, name: string, email: string, browserIndex = 0): Promise<Buyer> {
    const buyer = new Buyer(await (await newContext(browserIndex)).newPage(), email);
    await buyer.page.goto(url);
    await buyer.sees("A1, free");
    await buyer.page.fill("#buy [name=name]", name);
    await buyer.page.fill("#buy [name=email]", email);
    return buyer;
  }

  async sees(label: string): Promise<void> {
    await this.page.waitForSelector(`[aria-label="${label}"]`);
  }

  /** Returns whether this buyer got the hold. */
  async hold(seat: string): Promise<boolean> {
    await this.page.click(`[aria-label^="${seat},"]`, { force: true });
    if (await this.#message() !== `You selected ${seat}.`) return false;
    await this.sees(`${seat}, yours`);
    return true;
  }

  async buy(seat: string): Promise<void> {
    await this.page.press("#buy button", "Enter");
    assertEquals(await this.#message(), `You bought ${seat}.`);
    this.bought.push(seat);
    await this.sees(`${seat}, sold`);
  }

  labels(): Promise<(string | null)[]> {
    return this.page.locator("#seats button").evaluateAll((all) => all.map((one) => one.getAttribute("aria-label")));
  }

  async screenshot(name: string): Promise<void> {
    const directory = Deno.env.get("PAXOS_SCREENSHOTS");
    if (directory) await this.page.screenshot({ path: `${directory}/${name}.png`, fullPage: true });
  }

  async #message(): Promise<string | null> {
    await this.page.waitForSelector("[aria-busy]", { state: "detached" });
    return await this.page.textContent("#message");
  }
}

chromiumTest("two browsers compete for seats through crashes and a rolling deploy, and each is sold once", async () => {
  await using shop = new Shop();
  await shop.start();
  assertStringIncludes(await shop.project.run("node main.ts C", 2), "usage:");
  const markup = "<i>Bob</i> & Söhne";
  const ann = await Buyer.open(shop.project.origin("A"), "Ann", "ann@example.com");
  const bob = await Buyer.open(shop.project.origin("B"), markup, "Bob@example.com", 1);
  const buyers = [ann, bob];

  // A third visitor holds a seat by keyboard, and leaves. That hold has to expire despite all the restarts.
  const visitor = await Buyer.open(shop.project.origin("C"), "Cy", "cy@example.com");
  for (const key of ["Shift+Tab", "Shift+Tab", ...Array(4).fill("ArrowDown"), "ArrowRight", "Enter"]) {
    await visitor.page.keyboard.press(key);
  }
  await visitor.sees("E2, yours");
  await visitor.page.reload();
  await visitor.sees("E2, yours");
  await visitor.page.close();
  await ann.sees("E2, held");
  assertEquals(Object.keys((await shop.seatMap()).find(({ until }) => until)!), ["seat", "sold", "until"]);

  // A reload recovers a hold whose response has not arrived.
  await ann.page.route("**/hold?version=1", (route) => route.fetch(), { times: 1 });
  await ann.page.click('[aria-label="E9, free"]');
  await ann.sees("E9, held");
  await ann.page.reload();
  await ann.sees("E9, yours");
  await ann.page.fill("#buy [name=name]", "Ann");
  await ann.page.fill("#buy [name=email]", ann.email);
  await ann.buy("E9");

  // The response to a purchase is lost, so the page repeats it at another process.
  assert(await bob.hold("E5"));
  await bob.page.route("**/buy?version=1", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await bob.buy("E5");
  await bob.page.waitForSelector("#orders li");
  assertStringIncludes((await bob.page.textContent("#orders"))!, markup);

  /** Both want each seat of a row. The fault begins together with the race for the second one. */
  async function compete(row: string, fault: () => Promise<void>): Promise<void> {
    async function race(...numbers: number[]): Promise<void> {
      for (const seat of numbers.map((number) => row + number)) {
        const held = await Promise.all(buyers.reverse().map((buyer) => buyer.hold(seat)));
        assertEquals(held.toSorted(), [false, true], seat);
        await buyers[held.indexOf(true)]!.buy(seat);
      }
    }
    await race(1);
    await Promise.all([race(2, 3, 4, 5, 6, 7, 8, 9, 10), fault()]);
  }

  await compete("A", () => shop.type("kill", "A"));
  assert(await ann.hold("E7"));
  await ann.screenshot("after-kill");
  await ann.buy("E7");
  await shop.type("restart", "A");

  shop.project.edit("shop.ts", '"ABCDE"', '"ABCDEF"');
  for (const [index, name] of NAMES.entries()) await compete("BCD"[index]!, () => shop.type("restart", name));
  assertEquals(shop.lines("ended with code"), NAMES.map((name) => `${name}: ended with code 0`));

  await ann.page.fill("#buy [name=email]", "crash@example.com");
  assert(await ann.hold("F1"));
  await ann.buy("F1");
  const crash = await until("the sender dies", () => shop.lines("ended with SIGKILL")[1]);
  await until("another process repeats the mail", () => shop.lines("mail to crash@").length >= 2);
  const [firstKey, secondKey] = shop.lines("mail to crash@").map((line) => /key (\S{36})/.exec(line)![1]);
  assertEquals(secondKey, firstKey);
  await shop.type("restart", crash[0]!);

  await ann.sees("E2, free");
  const map = await shop.seatMap();
  const labels = map.map(({ seat, sold, until }) => `${seat}, ${sold ? "sold" : until ? "held" : "free"}`);
  for (const buyer of buyers) {
    // After 20 quiet seconds the page reconnects, which would hide a missed update.
    await until("the map is current", () => buyer.labels(), {
      holds: (shown) => `${shown}` === `${labels}`,
      timeoutMs: 10_000,
    });
    assertEquals(buyer.errors, []);
  }
  const orders = await until(
    "every order is confirmed",
    () => Promise.all([ann.email, bob.email, "crash@example.com"].map((email) => shop.orders(email))),
    { holds: (lists) => lists.flat().every(({ confirmed }) => confirmed), intervalMs: 200 },
  );
  const seatsOf = (list: readonly Order[]) => list.flatMap(({ seats }) => seats).sort();
  const sold = map.filter(({ sold }) => sold).map(({ seat }) => seat).sort();
  assertEquals(seatsOf(orders.flat()), sold);
  assertEquals([...ann.bought, ...bob.bought].sort(), sold);
  assertEquals(seatsOf(orders[1]!), bob.bought.toSorted());
  for (const { id } of orders.flat()) assert(shop.lines(`order ${id}`).length > 0, `no mail for ${id}`);
  // Each of the two crashes can repeat one mail.
  assert(shop.lines("mail to").length <= sold.length + 2);
  assertStringIncludes(await shop.get("B", "/metrics"), "paxos_");
  assertStringIncludes(await shop.get("B", "/serving"), "ok");

  await bob.screenshot("end");
  await ann.page.emulateMedia({ colorScheme: "dark" });
  await ann.page.setViewportSize({ width: 375, height: 700 });
  await ann.screenshot("phone");

  // Without a quorum the page says so, and its request succeeds afterwards.
  await shop.type("kill", "A");
  await bob.page.reload();
  await bob.sees("E1, free");
  await shop.type("kill", "C");
  const held = bob.hold("E1");
  await bob.page.waitForSelector("text=The shop is unavailable");
  await bob.page.waitForResponse(`${shop.project.origin("B")}/hold?version=1`);
  assertEquals(await bob.page.textContent("#connection"), "Reconnecting…");
  for (const name of ["A", "C"]) await shop.type("restart", name);
  assert(await held);
  await bob.page.waitForSelector("text=Live from");
  await shop.project.kill("task", "SIGTERM");
  assertEquals(shop.lines("ended with code 0").length, 6);
}, needs);
