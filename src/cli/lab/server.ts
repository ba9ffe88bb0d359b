// Serves the lab on loopback. The content security policy allows the page to talk only to this server. It also passes on the events of
// attached nodes.
import { PAGE_HEADERS as HEADERS } from "../../http/ui_route.ts";
import { PAGE_FILES } from "../../lab/files.ts";
import { programName } from "../shared/self.ts";
import { type LiveAccess, liveStream } from "./live.ts";
import type { PageFiles } from "./page.ts";

/** Serves the list of attached nodes and their events. */
const LIVE = "/live";

/**
 * Answers a request. `host` is the expected name of this server. Requests with other names are refused, because they may come from other
 * sites.
 */
export function answer(
  request: Request,
  files: PageFiles,
  isOwnHost: (host: string) => boolean,
  attached: readonly string[] = [],
  access?: LiveAccess,
): Response {
  if (!isOwnHost(request.headers.get("host") ?? "")) return plain(421, "this server answers to its own address only\n");
  if (request.method !== "GET" && request.method !== "HEAD") return plain(405, "read only\n");
  const { pathname } = new URL(request.url);
  if (pathname === LIVE) return Response.json({ attached, program: programName() }, { headers: HEADERS });
  const origin = attached.find((_, index) => pathname === `${LIVE}/${index}`);
  if (origin !== undefined) {
    return new Response(liveStream(origin, access), { headers: { ...HEADERS, "content-type": "text/event-stream" } });
  }
  const name = pathname === "/" ? "index.html" : pathname.slice(1);
  const body = files.get(name);
  const type = PAGE_FILES.get(name) ?? "text/javascript; charset=utf-8";
  if (body === undefined) return plain(404, "there is no such file\n");
  return new Response(request.method === "HEAD" ? null : body, { headers: { ...HEADERS, "content-type": type } });
}

function plain(status: number, text: string): Response {
  return new Response(text, { status, headers: { ...HEADERS, "content-type": "text/plain; charset=utf-8" } });
}
