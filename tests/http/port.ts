// The HTTP server on a free port, with a handler of the test's own instead of a node.
import { Pool } from "../../src/http/pool.ts";
import { responseTo } from "../../src/http/requests.ts";
import { ConnectionLimit } from "../../src/http/server/connection_limit.ts";
import type { Handler } from "../../src/http/server/exchange.ts";
import { type Certificate, HttpListener } from "../../src/http/server/listener.ts";

export const hostname = "127.0.0.1";

/** `handler` may throw a `RequestError`. */
export function listen(handler: Handler, certificate?: Certificate, connections = new Pool({ limit: Infinity })) {
  const limit = new ConnectionLimit(connections, (atMost) => atMost);
  const answer: Handler = (exchange) => Promise.try(handler, exchange).catch(responseTo);
  const listener = new HttpListener({ hostname, port: 0 }, certificate, limit, answer);
  let closing: Promise<void> | undefined;
  const close = () => closing ??= listener.close();
  return { port: listener.addr.port, close, [Symbol.asyncDispose]: close };
}
