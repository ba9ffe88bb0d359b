// Protection against CSRF and DNS rebinding: any web page can make a browser send requests to this service.
import type { HttpResponse } from "./responses.ts";
import type { HttpRequest, RequestHeaders } from "./requests.ts";

/** Nearly all requests to one service name the same host, and checking it parses a URL. */
const lastTrustedHost = new WeakMap<readonly string[], string>();

/**
 * Returns why the request is refused; `null` if no other site can misuse it. `certified` lists the certificate's host
 * names.
 */
export function crossSiteRefusal(
  request: HttpRequest,
  path: string,
  ownHosts: readonly string[],
  certified: readonly string[] = [],
): string | null {
  const { headers, url } = request;
  // HTTP/2 has no Host header. Its :authority is part of the URL.
  const host = headers.get("host") ?? URL.parse(url)?.host ?? null;
  if (host !== null && lastTrustedHost.get(ownHosts) !== host) {
    if (!isTrustedHost(host, [...ownHosts, ...certified])) {
      return `the Host header names ${JSON.stringify(host)}, which could be a DNS rebinding attack: ` +
        "allow the name with --http-host, or let the proxy send another one";
    }
    lastTrustedHost.set(ownHosts, host);
  }
  const site = headers.get("sec-fetch-site");
  // The request comes from the address bar, or not from a browser.
  const isDirect = headers.get("origin") === null && (site === null || site === "none");
  return isDirect || isForOwnPage(request, path, site) ? null : "requests from web pages are refused";
}

/** Returns whether the request opens the page at /ui, or is one of its reads. */
function isForOwnPage({ method, headers }: HttpRequest, path: string, site: string | null): boolean {
  if (method !== "GET" && method !== "HEAD") return false;
  const destination = headers.get("sec-fetch-dest");
  if (path === "/ui" || path === "/ui/") return destination === "document";
  // Over plain HTTP to another host, a browser asks for modules with only Origin, which a proxy keeps us from checking.
  // These files contain no data.
  if (path.startsWith("/ui/")) return site === "same-origin" || site === null;
  // Only `fetch` has this destination, so no value becomes a script, a style or a frame.
  return site === "same-origin" && destination === "empty";
}

/**
 * Prevents MIME sniffing and cross-origin reads, also in old browsers that do not say where a request comes from. Other
 * clients ignore these headers, which would make a read a fifth slower. A page cannot change the user agent without
 * sending Origin.
 */
export function protectInBrowser(request: RequestHeaders, response: HttpResponse): void {
  if (!request.get("user-agent")?.startsWith("Mozilla/")) return;
  response.headers.set("cross-origin-resource-policy", "same-origin");
  response.headers.set("x-content-type-options", "nosniff");
  // Values share their origin with the page at /ui, which holds a token and has a policy of its own.
  if (response.headers.has("content-security-policy")) return;
  response.headers.set("content-security-policy", "default-src 'none'; frame-ancestors 'none'");
}

/** Reserved domains, which an attacker cannot register (RFC 6761, RFC 8375, and ICANN's resolution 2024.07.29.06). */
const PRIVATE = /(^|\.)(localhost|internal|home\.arpa|test)$/;

/**
 * Returns whether the Host header is safe from DNS rebinding: an IP address, or a dotless, reserved or configured name.
 */
export function isTrustedHost(hostHeader: string, ownHosts: readonly string[]): boolean {
  const url = URL.parse(`http://${hostHeader}`);
  if (url === null || url.host !== hostHeader.toLowerCase().replace(/:80$/, "")) return false;
  const { hostname } = url;
  const isIp = hostname.startsWith("[") || /^\d+\.\d+\.\d+\.\d+$/.test(hostname);
  const isPrivate = !hostname.includes(".") || PRIVATE.test(hostname);
  const forms = [hostname, hostname.replace(/^[^.]+/, "*")];
  return isIp || isPrivate || ownHosts.some((own) => forms.includes(own.toLowerCase()));
}
