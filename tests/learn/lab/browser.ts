// Serves the lab and opens it in headless Chromium.
import type { Browser, BrowserContext, Page } from "playwright-core";
import { bundleScript, ROOT } from "../../../src/server/http/page_sources.ts";
import { ENTRY, loadPage, type PageFiles } from "../../../src/cli/lab/page.ts";
import { answer } from "../../../src/cli/lab/serving.ts";
import { assertEquals } from "../../assert.ts";
import { hasPermissions, longTest, type Requirement } from "../../permissions.ts";

const PLACES = ["/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome"];

const ARGUMENTS = [
  "--no-sandbox",
  "--disable-gpu",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  // A name for loopback that is no secure context, like another host without HTTPS.
  "--host-resolver-rules=MAP insecure.test 127.0.0.1",
  "--no-proxy-server",
];

const executablePath = hasPermissions ? PLACES.find(isFile) : undefined;

/**
 * Opening a page from source takes a second, so by default only the tests in tests/long do. The others get a bundle.
 */
const IS_SOAK = hasPermissions && Deno.mainModule.startsWith(import.meta.resolve("../../long/"));

export interface LabPage {
  readonly url: string;
  /** HTTP origins of real nodes, shown by pages opened afterwards. */
  readonly attached: string[];
  /** The URLs that the pages have requested. */
  readonly requests: readonly string[];
  /** Opens the lab in a new tab. */
  open(fragment?: string, size?: readonly [width: number, height: number]): Promise<Page>;
}

/** Registers a long test in a browser that also fails on console errors and cross-origin requests. */
export function browserTest(name: string, run: (lab: LabPage) => Promise<void>, { fromSource = IS_SOAK } = {}): void {
  chromiumTest(name, () => withLab(run, fromSource));
}

export function chromiumTest(
  name: string,
  run: () => Promise<void>,
  needs: readonly (string | Requirement)[] = [],
): void {
  longTest(name, run, {
    needs: [{ name: "chromium", isMet: () => executablePath !== undefined }, ...needs],
    // The browser's pipes outlive it by a moment.
    sanitizeOps: false,
    sanitizeResources: false,
  });
}

/** Shared by the tests of a file, because launching takes half a second. */
const browsers: Promise<Browser>[] = [];

/** Only a hang should time out. A page loads some 200 modules, which is slow while other tests use the processors. */
const TIMEOUT_MS = 180_000;

/** The files served so far, so that each module is transpiled only once. */
const served = new Map<string, ReturnType<PageFiles["get"]>>();

let bundle: Uint8Array<ArrayBuffer> | undefined;

/** Serves the lab as `paxos lab` does while `run` executes. */
export async function withLab(run: (lab: LabPage) => Promise<void>, fromSource = true): Promise<void> {
  const source = await loadPage();
  if (!fromSource) bundle ??= await bundleScript(new URL(ENTRY, ROOT));
  const files = {
    get: (name: string) =>
      name === "lab.js" && !fromSource ? bundle : served.get(name) ?? served.set(name, source.get(name)).get(name),
  };
  const attached: string[] = [];
  const server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen: () => {} },
    (request) => answer(request, files, () => true, attached),
  );
  const url = `http://127.0.0.1:${(server.addr as Deno.NetAddr).port}/`;
  const errors: string[] = [];
  const requests: string[] = [];
  const context = await newContext();
  const open = async (fragment = "", [width, height] = [1440, 900]) => {
    const page = await context.newPage();
    await page.setViewportSize({ width, height });
    page.on("console", (message) => void (message.type() === "error" && errors.push(message.text())));
    page.on("pageerror", (error) => void errors.push(error.message));
    page.on("request", (request) => void requests.push(request.url()));
    await page.goto(url + fragment);
    await page.waitForSelector("main");
    return page;
  };
  try {
    await run({ url, attached, requests, open });
    assertEquals(errors, [], "the page logged errors");
    assertEquals(requests.filter((request) => !request.startsWith(url) && !request.startsWith("blob:")), []);
  } finally {
    await context.close();
    await server.shutdown();
  }
}

/** Contexts with the same `browserIndex` share a browser process. */
export async function newContext(browserIndex = 0): Promise<BrowserContext> {
  // Imported late, because Playwright needs permissions just to load.
  const { chromium } = await import("playwright-core");
  const browser = browsers[browserIndex] ??= chromium.launch({ executablePath: executablePath!, args: ARGUMENTS });
  const context = await (await browser).newContext({ viewport: { width: 1440, height: 900 }, hasTouch: true });
  context.setDefaultTimeout(TIMEOUT_MS);
  return context;
}

/** Call this after the last test of a file. */
export async function closeBrowser(): Promise<void> {
  await Promise.all(browsers.splice(0).map(async (browser) => (await browser).close()));
}

function isFile(path: string): boolean {
  try {
    return Deno.statSync(path).isFile;
  } catch {
    return false;
  }
}
