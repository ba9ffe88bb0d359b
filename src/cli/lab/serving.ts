// Serves the lab on loopback. The content security policy allows the page to talk only to this server. It also passes
// on the events of attached nodes.
import { PAGE_HEADERS as HEADERS } from "../../server/http/ui_route.ts";
import { PAGE_FILES } from "../../learn/lab/files.ts";
import { ConfigurationError, ignoreErrors } from "../../system/platform/errors.ts";
import { programName } from "../shared/self.ts";
import { type LiveAccess, liveStream } from "./live.ts";
import { loadPage, type PageFiles } from "./page.ts";

/** Serves the list of attached nodes and their events. */
const LIVE = "/live";

interface ServedLab {
  /** Ends with a slash. */
  readonly url: string;
  readonly close: () => Promise<void>;
}

/** Serves the page on loopback. Port 0 selects a free port. `attached` lists the HTTP origins of real nodes. */
export async function serveLab(port: number, attached: readonly string[], access?: LiveAccess): Promise<ServedLab> {
  const files = await loadPage();
  // Every user of this host can reach the port, so only those who know the address may see what a token reveals.
  const root = access?.isPrivate ? `/${crypto.randomUUID()}/` : "/";
  const isOwnHost = (host: string) => {
    const { port: bound } = server.addr as Deno.NetAddr;
    return host === `127.0.0.1:${bound}` || host === `localhost:${bound}`;
  };
  const stop = new AbortController();
  let server: Deno.HttpServer;
  discardAddressOverride();
  try {
    server = Deno.serve(
      { hostname: "127.0.0.1", port, signal: stop.signal, onListen: () => {} },
      (request) => answer(request, files, isOwnHost, attached, access, root),
    );
  } catch (error) {
    if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    throw new ConfigurationError(
      `Cannot serve the lab: port ${port} is in use. Choose another with --port, or omit it to use a free port.`,
    );
  }
  const url = `http://127.0.0.1:${(server.addr as Deno.NetAddr).port}${root}`;
  // An open page keeps its request open, so do not wait for it.
  return { url, close: () => Promise.resolve(stop.abort()) };
}

/** Opens the page in a browser, if there is one. The address has been printed anyway. */
export function openBrowser(url: string): void {
  const program = { darwin: "open", windows: "explorer" }[Deno.build.os as string] ?? "xdg-open";
  const options = { args: [url], stdin: "null", stdout: "null", stderr: "null" } satisfies Deno.CommandOptions;
  // There may be no such program, or no permission to run it.
  ignoreErrors(() => new Deno.Command(program, options).spawn().unref());
}

/**
 * Answers a request. `host` is the expected name of this server. Requests with other names are refused, because they
 * may come from other sites. `root` is the path of the page, and ends with a slash.
 */
export function answer(
  request: Request,
  files: PageFiles,
  isOwnHost: (host: string) => boolean,
  attached: readonly string[] = [],
  access?: LiveAccess,
  root = "/",
): Response {
  if (!isOwnHost(request.headers.get("host") ?? "")) return plain(421, "this server answers to its own address only\n");
  if (request.method !== "GET" && request.method !== "HEAD") return plain(405, "read only\n");
  const { pathname: path } = new URL(request.url);
  if (!path.startsWith(root)) return plain(404, "there is no such page: use the address that the lab has printed\n");
  const pathname = path.slice(root.length - 1);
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

/**
 * DENO_SERVE_ADDRESS replaces the address of a process's first server, which could put a loopback-only page on the
 * network. We have no permission to read or unset the variable. So the first server is one that fails while Deno reads
 * its options, before it listens.
 */
function discardAddressOverride(): void {
  const options = {
    get signal(): AbortSignal {
      throw new Error("this server must not listen");
    },
  };
  // It throws, as intended.
  ignoreErrors(() => Deno.serve(options, () => new Response()));
}
