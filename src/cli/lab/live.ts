// Proxies the event streams of real nodes, because the page may connect only to its own origin.
import { isLoopback } from "../../net/addresses.ts";
import { UsageError } from "../../platform/errors.ts";

/** The delay before an unreachable node is tried again, in milliseconds. */
const RETRY_MS = 500;

/** Parses `--attach`, a list of addresses separated by commas. Throws a `UsageError` that shows the format. */
export function parseAttach(text: string): string[] {
  return text.split(",").map((part) => {
    const url = URL.parse(part);
    if (url !== null && url.protocol === "http:" && url.pathname === "/" && url.search === "") return url.origin;
    const shown = JSON.stringify(part);
    throw new UsageError(
      `--attach is ${shown}: use the addresses that serve --http prints, separated by commas, as in ` +
        "http://127.0.0.1:9001,http://127.0.0.1:9002",
    );
  });
}

/** Returns the events of a node, across restarts. Each time the node goes away, an event says so. */
export function liveStream(origin: string): ReadableStream<Uint8Array> {
  const ended = new AbortController();
  return new ReadableStream({
    start(stream) {
      void follow(origin, stream, ended.signal);
    },
    cancel: () => ended.abort(),
  });
}

async function follow(
  origin: string,
  stream: ReadableStreamDefaultController<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  // The empty line ends any event that the disconnect cut short.
  const gone = '\n\ndata: {"event":"gone"}\n\n';
  while (!signal.aborted) {
    try {
      using client = clientFor(new URL(origin));
      const response = await fetch(`${origin}/events`, { signal, client, headers: { accept: "text/event-stream" } });
      if (response.ok && response.body !== null) {
        for await (const bytes of response.body) stream.enqueue(bytes);
      } else await response.body?.cancel();
    } catch {
      // Whatever the error is, the node cannot be reached.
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

/** `fetch` would send even loopback requests to HTTP_PROXY, which cannot reach the nodes on this host. */
function clientFor({ hostname, port }: URL): Deno.HttpClient {
  const isLocal = hostname === "localhost" || isLoopback(hostname.replace(/^\[|\]$/g, ""));
  return Deno.createHttpClient(isLocal ? { proxy: { transport: "tcp", hostname, port: Number(port || 80) } } : {});
}
