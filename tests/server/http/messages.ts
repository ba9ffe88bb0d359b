// Converts between the runtime's requests and responses and the server's own, for tests that call a route directly.
import type { HttpResponse } from "../../../src/server/http/responses.ts";
import { Exchange } from "../../../src/server/http/connections/exchange.ts";

/** A request as the server hands it to a route, on a connection that every user may have. */
export function requestTo(url: URL | string, init: RequestInit = {}): Exchange {
  const { method, headers, body } = new Request(url, init);
  const address = { transport: "tcp", hostname: "127.0.0.1", port: 1 } as const;
  const link = { address, idleSinceMs: Infinity, drain() {}, assign: () => true };
  const exchange: Exchange = new Exchange(method, `${url}`, headers, { link, reset: () => exchange.disconnected() });
  exchange.body = body;
  init.signal?.addEventListener("abort", () => exchange.disconnected());
  return exchange;
}

/** The response as `fetch` would return it. */
export function received({ status, headers, body }: HttpResponse): Response {
  return new Response(body, { status, headers: [...headers] });
}
