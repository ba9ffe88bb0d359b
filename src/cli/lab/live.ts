// Proxies the event streams of real nodes, because the page may connect only to its own origin.
import type { Credentials } from "../../client/transport/https/credentials.ts";
import { isLoopback } from "../../system/net/addresses.ts";
import { asError, UsageError } from "../../system/platform/errors.ts";

/** The delay before an unreachable node is tried again, in milliseconds. */
const RETRY_MS = 500;

/** How to reach the attached nodes. */
export interface LiveAccess extends Credentials {
  /** Whether the events are read with a token, and so must not reach other users of this host. */
  readonly isPrivate: boolean;
  /** Told why a node's events cannot be read, whenever the reason changes. */
  warn(text: string): void;
}

/** Parses `--attach`, a list of addresses separated by commas. Throws a `UsageError` that shows the format. */
export function parseAttach(text: string): string[] {
  return text.split(",").map((part) => {
    const url = URL.parse(part);
    if (url !== null && /^https?:$/.test(url.protocol) && url.pathname === "/" && url.search === "") return url.origin;
    const shown = JSON.stringify(part);
    throw new UsageError(
      `--attach is ${shown}: use the addresses that serve --http prints, separated by commas, as in ` +
        "http://127.0.0.1:9001,http://127.0.0.1:9002",
    );
  });
}

/** Returns the events of a node, across restarts. Each time the node goes away, an event says so. */
export function liveStream(origin: string, access?: LiveAccess): ReadableStream<Uint8Array> {
  const ended = new AbortController();
  return new ReadableStream({
    start(stream) {
      void follow(origin, stream, ended.signal, access);
    },
    cancel: () => ended.abort(),
  });
}

async function follow(
  origin: string,
  stream: ReadableStreamDefaultController<Uint8Array>,
  signal: AbortSignal,
  access: LiveAccess | undefined,
): Promise<void> {
  // The empty line ends any event that the disconnect cut short.
  const gone = '\n\ndata: {"event":"gone"}\n\n';
  let lastProblem = "";
  const report = (problem: string) => {
    if (problem !== lastProblem) access?.warn(`cannot watch ${origin}: ${problem}`);
    lastProblem = problem;
  };
  while (!signal.aborted) {
    try {
      using client = clientFor(new URL(origin), access?.ca(0));
      const token = access?.token(0);
      const headers = { accept: "text/event-stream", ...(token && { authorization: `Bearer ${token}` }) };
      const response = await fetch(`${origin}/events`, { signal, client, headers });
      if (response.ok && response.body !== null) {
        for await (const bytes of response.body) stream.enqueue(bytes);
      } else report(response.status === 401 ? "name a valid token with --token-file" : (await response.text()).trim());
    } catch (error) {
      // Any other error means that the node is down, which the page shows.
      const [reason] = /invalid peer certificate.*/.exec(`${error}\n${asError(error).cause}`) ?? [];
      if (reason) report(`${reason}; check its names and dates, and name its issuer with --ca-file`);
    }
    if (signal.aborted) return;
    try {
      stream.enqueue(new TextEncoder().encode(gone));
    } catch {
      // The page has closed the stream, and `cancel` has not been called yet.
      return;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/** Returns a client that connects to loopback nodes directly. `fetch` would send even those requests to HTTP_PROXY. */
function clientFor({ protocol, hostname, port }: URL, ca: string | undefined): Deno.HttpClient {
  // HTTPS follows HTTPS_PROXY and NO_PROXY, even on loopback.
  if (protocol === "https:") return Deno.createHttpClient(ca === undefined ? {} : { caCerts: [ca] });
  const isLocal = hostname === "localhost" || isLoopback(hostname.replace(/^\[|\]$/g, ""));
  return Deno.createHttpClient(isLocal ? { proxy: { transport: "tcp", hostname, port: Number(port || 80) } } : {});
}
