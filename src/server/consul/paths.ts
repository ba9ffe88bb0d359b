// Consul redirects a path with `//`, `.` or `..` to the clean one. Templates that join paths rely on that.
import type { Read } from "./stale.ts";
import { HttpResponse } from "../http/responses.ts";
import type { HttpRequest } from "../http/requests.ts";

/**
 * Returns `null` if the path is clean, or leaves the API. Use it only for GET: Go follows the 301 of a write with a
 * GET, so Consul's own command reports success for a write that never happened.
 */
export function redirectToCleanPath(request: HttpRequest, pathname: string): HttpResponse | null {
  const path = cleanPath(pathname);
  return path === null ? null : redirectTo(path, request);
}

export function cleanPath(pathname: string): string | null {
  if (!pathname.includes("//") && !pathname.includes("/.")) return null;
  const segments: string[] = [];
  for (const segment of pathname.split("/")) {
    if (segment === "..") segments.pop();
    else if (segment !== "" && segment !== ".") segments.push(segment);
  }
  const joined = `/${segments.join("/")}`;
  const clean = pathname.endsWith("/") || joined === "/v1/kv" ? `${joined}/` : joined;
  return clean === pathname || !clean.startsWith("/v1/") ? null : clean;
}

/** Keeps the query, except for the parameter `without`. */
export function redirectTo(path: string, { url }: HttpRequest, without?: string): HttpResponse {
  const given = url.includes("?") ? url.slice(url.indexOf("?") + 1).split("&") : [];
  const query = given.filter((part) => without === undefined || !new URLSearchParams(part).has(without)).join("&");
  // A client would take `#` for a fragment and `\` for a slash.
  const location = (query === "" ? path : `${path}?${query}`).replace(/[^!-~]|[#\\]/gu, encodeURIComponent);
  return new HttpResponse(301, null, { location });
}

/**
 * Unlike in Consul, a key can have an unclean name, and then takes precedence. While it is missing, a blocking query
 * waits for both names, because the writer may use either. `clean` is `null` if the clean path names no key.
 */
export function readEither(literal: Read, clean: Read | null, redirect: () => HttpResponse): Read {
  const current = async (local: boolean) => {
    const own = await literal(null, local);
    if (own.ok) return own;
    const other = clean && await withoutBody(clean(null, local));
    return other === null || other.ok ? redirect() : indexOf(other) > indexOf(own) ? other : own;
  };
  return async (wait, local) => {
    if (wait === null) return await current(local);
    if (clean === null) return await literal(wait, local);
    const own = await withoutBody(literal(null, local));
    const awaitOwn = async () => {
      const next = await literal(wait, local);
      // If the key with the literal name was deleted, the clean name applies again.
      return next.status === 404 ? await current(local) : next;
    };
    if (own.ok && indexOf(own) >= wait.after) return await awaitOwn();
    const other = await withoutBody(clean(null, local));
    const showsClean = !own.ok && (other.ok || indexOf(other) > indexOf(own));
    const [shown, hidden] = showsClean ? [other, own] : [own, other];
    // The client got its index from the name that is now hidden. Waiting for a higher one would miss the other name's
    // older state.
    if (indexOf(shown) < wait.after && wait.after <= indexOf(hidden)) return await current(local);
    if (own.ok) return await awaitOwn();
    const finished = new AbortController();
    const signal = AbortSignal.any([wait.signal, finished.signal]);
    // Wait on the hidden name from its own index. The client's index could look like one from before a recovery and end
    // the wait at once.
    const change = (read: Read, last: HttpResponse) =>
      withoutBody(read({ ...wait, signal, after: last === shown ? wait.after : indexOf(last) }, local));
    await Promise.race([change(literal, own), change(clean, other)]).finally(() => finished.abort());
    return await current(local);
  };
}

/** Discards the body. A streamed list counts towards the limit on such lists until its body is cancelled. */
async function withoutBody(reading: Promise<HttpResponse>): Promise<HttpResponse> {
  const response = await reading;
  response.discard();
  return response;
}

function indexOf({ headers }: HttpResponse): number {
  return Number(headers.get("x-consul-index"));
}
