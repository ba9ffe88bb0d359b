// Opens the page at /ui in headless Chromium.
import { uiFiles } from "../../../src/server/http/ui_files.ts";
import { assertEquals } from "../../assert.ts";
import { HttpCluster } from "../http/service.ts";
import { newContext } from "../../learn/lab/browser.ts";

/** Starts a cluster and a blank tab. Disposal fails if the page has thrown or violated its policy. */
export async function visit(options: Parameters<typeof HttpCluster.start>[0] = {}) {
  // Loading these blocks the event loop. Running nodes would report that as a pause, for a minute.
  const [context] = await Promise.all([newContext(), uiFiles()]);
  const page = await context.newPage();
  const http = await HttpCluster.start({ ui: uiFiles, ...options });
  const client = await http.servers.client();
  const errors: string[] = [];
  const requests: string[] = [];
  page.on("pageerror", (error) => void errors.push(error.message));
  page.on("console", (message) => void (/Security Policy/.test(message.text()) && errors.push(message.text())));
  page.on("request", (request) => void requests.push(request.url()));
  return {
    ...{ http, page, client, requests },
    sees: (selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).first().waitFor(),
    follow: (name: string) => page.getByRole("link", { name, exact: true }).first().click(),
    async signIn(token: string) {
      await page.getByLabel("Token").fill(token);
      await page.keyboard.press("Enter");
    },
    async [Symbol.asyncDispose]() {
      await context.close();
      await http[Symbol.asyncDispose]();
      assertEquals(errors, []);
    },
  };
}

export const FAILED_JOB = {
  op: "set",
  value: "failed 3 web-1 2026-01-31T03:00:00Z 5f3a91c2",
  flags: "710001000001007",
} as const;

export type Tab = Awaited<ReturnType<typeof visit>>;
