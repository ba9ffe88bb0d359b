// Consul redirects a path with `//`, `.` or `..` to the clean one. Templates that join paths rely on that.
import { HEADERS } from "../http/responses.ts";

/**
 * Returns `null` if the path is clean, or leaves the API. Use it only for GET: Go follows the 301 of a write with a
 * GET, so Consul's own command reports success for a write that never happened.
 */
export function redirectToCleanPath({ url }: Request, pathname: string): Response | null {
  if (!pathname.includes("//") && !pathname.includes("/.")) return null;
  const segments: string[] = [];
  for (const segment of pathname.split("/")) {
    if (segment === "..") segments.pop();
    else if (segment !== "" && segment !== ".") segments.push(segment);
  }
  const joined = `/${segments.join("/")}`;
  const clean = pathname.endsWith("/") || joined === "/v1/kv" ? `${joined}/` : joined;
  if (clean === pathname || !clean.startsWith("/v1/")) return null;
  const query = url.includes("?") ? url.slice(url.indexOf("?")) : "";
  // A client would take `#` for a fragment and `\` for a slash.
  const location = (clean + query).replace(/[^!-~]|[#\\]/gu, encodeURIComponent);
  return new Response(null, { status: 301, headers: { ...HEADERS, location } });
}
