// Serves the files of the page at /ui. They contain no data, so they need no token.
import { type HttpResponse, text, withBody } from "./responses.ts";

/** Lets a page load only its own files, talk only to its own server, and never parse a string as HTML. */
export const PAGE_HEADERS: Readonly<Record<string, string>> = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
  "cache-control": "no-cache",
};

const TYPES: Readonly<Record<string, string>> = { html: "text/html", css: "text/css", svg: "image/svg+xml" };

/** Returns the files by their path below `/ui/`. The message of a rejection is shown to the visitor. */
export type UiFiles = () => Promise<ReadonlyMap<string, Uint8Array<ArrayBuffer>>>;

export async function uiResponse(load: UiFiles | undefined, pathname: string): Promise<HttpResponse> {
  if (load === undefined) return text(404, "this service has no page: paxos serve --http has one");
  if (!pathname.startsWith("/ui/")) return text(302, "the page is at ui/", { location: "ui/" });
  const files = await load().catch((error: Error) => error.message);
  if (typeof files === "string") return text(503, files);
  const name = pathname.slice("/ui/".length) || "index.html";
  const body = files.get(name);
  if (body === undefined) return text(404, "the page has no such file");
  const type = TYPES[name.split(".").at(-1)!] ?? "text/javascript";
  return withBody(200, body, { ...PAGE_HEADERS, "content-type": `${type}; charset=utf-8` });
}
