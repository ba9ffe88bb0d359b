// Serves HTTP/2 on one connection, with `node:http2`. It is loaded for the first client that needs it.
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { encodeText } from "../../../system/platform/bytes.ts";
import { nextTurn } from "../../../system/net/tls_termination.ts";
import type { ByteStream } from "../../../system/platform/platform.ts";
import { RequestError } from "../requests.ts";
import { currentDate, Exchange, type Handler, type Link } from "./exchange.ts";
import { decodeTarget, Fields, MAX_FIELDS } from "./http1_head.ts";
import { resetStreamOf, withoutResets } from "./http2_resets.ts";

/** The flow-control window of a connection, and the usual one of a stream. */
const WIDE_BYTES = 2 ** 20;
/** The narrow window of a stream. An upload that may not fit in it counts as large. */
const NARROW_BYTES = 2 ** 16;
/** A connection with more large uploads gets narrow windows, because each waiting upload buffers a whole window. */
const FEW_UPLOADS = 4;
const OPTIONS = {
  settings: { maxConcurrentStreams: 200, initialWindowSize: WIDE_BYTES },
  /** In megabytes. Each stream may have one piece of its response queued. */
  maxSessionMemory: 64,
  /** As many as in HTTP/1.1, and the four pseudo-headers. Each cookie may be a header of its own. */
  maxHeaderListPairs: MAX_FIELDS + 4,
  /** This count never falls, and includes empty DATA frames, which are valid. nghttp2 still limits their rate. */
  maxSessionInvalidFrames: 2 ** 32 - 1,
};
/**
 * `close` would end a stream first, and a client would take a part of the response for the whole. So it is destroyed
 * with this.
 */
const BROKEN_OFF = new Error("the exchange was broken off");

/** Resolves when the connection should be closed. */
export async function serveHttp2(
  stream: ByteStream,
  input: AsyncIterator<Uint8Array>,
  link: Link,
  handler: Handler,
): Promise<void> {
  const { Duplex } = globalThis.process.getBuiltinModule("node:stream");
  const { promise, resolve } = Promise.withResolvers<void>();
  const end = (): void => resolve();
  const open = new Set<Exchange>();
  // Resolves when the latest write is sent. Reads and responses wait for it, because `node:http2` ignores the socket's
  // backpressure.
  let sent: Promise<unknown> = Promise.resolve();
  let turn: Promise<unknown> | null = null;
  const requests = new Map<number, ServerHttp2Stream>();
  let newestId = 0;
  let cancelledId = 0;
  const frames = withoutResets(input, () => newestId, (id) => {
    cancelledId = id;
    requests.get(id)?.destroy(BROKEN_OFF);
  });
  const socket = new Duplex({
    read: () => void sent.then(() => frames.next()).then(({ value }) => value ? socket.push(value) : end(), end),
    write(bytes, _, done) {
      // Each write is one frame. A reset must not be answered with a reset (RFC 9113, section 5.4.2).
      if (resetStreamOf(bytes) === cancelledId) return done();
      // Write the frames of one turn together. Nagle's algorithm, which `Deno.TlsConn` cannot turn off, would delay
      // separate writes.
      turn ??= nextTurn().then(() => turn = null);
      sent = turn.then(() => stream.write(bytes)).catch(end);
      done();
    },
  });
  const session = globalThis.process.getBuiltinModule("node:http2").performServerHandshake(socket, OPTIONS);
  // Deno 2.9 calls these while nghttp2 is reading a GOAWAY. Freeing the session there can abort the process.
  const close = session.close.bind(session);
  const destroy = session.destroy.bind(session);
  Object.assign(session, { close: () => void setImmediate(() => close()), destroy: end });
  session.setLocalWindowSize(WIDE_BYTES);
  let uploads = 0;
  let isNarrow = false;
  const countUploads = (change: number): void => {
    uploads += change;
    const mustChange = isNarrow ? uploads === 0 && !session.pendingSettingsAck : uploads > FEW_UPLOADS;
    if (!mustChange || session.closed || session.destroyed) return;
    isNarrow = !isNarrow;
    session.settings({ initialWindowSize: isNarrow ? NARROW_BYTES : WIDE_BYTES });
  };
  socket.on("error", end).on("close", end).on("finish", end);
  session.on("error", end).on("stream", async (request: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    const id = newestId = request.id!;
    requests.set(id, request);
    request.on("error", () => {}).on("close", () => requests.delete(id));
    // Leave nghttp2's callback first, because nothing may be sent from within it. A microtask is not enough: Deno runs
    // those there too.
    await nextTurn();
    const exchange = exchangeOf(request, headers, link);
    if (exchange === null) return;
    const isLarge = exchange.body !== null && !(Number(headers["content-length"]) <= NARROW_BYTES);
    countUploads(Number(isLarge));
    open.add(exchange);
    link.idleSinceMs = Infinity;
    answer(request, exchange, handler, () => sent).catch(() => exchange.evict()).finally(() => {
      exchange.end();
      open.delete(exchange);
      countUploads(-isLarge);
      if (open.size === 0) link.idleSinceMs = performance.now();
    });
  });
  link.drain = () => session.close();
  await promise;
  for (const exchange of open) exchange.disconnected();
  await nextTurn();
  destroy();
  await sent;
}

function exchangeOf(request: ServerHttp2Stream, given: IncomingHttpHeaders, link: Link): Exchange | null {
  const path = decodeTarget(given[":path"] ?? "/");
  if (request.closed || request.destroyed) return null;
  if (path === null) return request.respond({ ":status": 400 }, { endStream: true }), null;
  const headers = new Fields();
  for (const [name, value] of Object.entries(given)) headers.add(name, `${value}`);
  const url = `http://${given[":authority"] ?? given.host}${path}`;
  const reset = (): void => void request.destroy(BROKEN_OFF);
  const exchange = new Exchange(given[":method"]!, url, headers, { link, reset });
  request.on("close", () => exchange.disconnected());
  if (!request.endAfterHeaders) exchange.body = partsOf(request, exchange);
  return exchange;
}

async function* partsOf(request: ServerHttp2Stream, exchange: Exchange): AsyncGenerator<Uint8Array> {
  const parts = request.iterator({ destroyOnReturn: false });
  try {
    if (exchange.headers.get("expect")?.toLowerCase() === "100-continue") request.additionalHeaders({ ":status": 100 });
    for (let part; (part = (await exchange.awaitClient(parts.next())).value);) yield part;
    // The input also ends without an error when the stream is reset, so the body is complete only if the stream is
    // still open.
    if (!request.closed) return;
  } catch {
    // A failed connection is reported as a disconnect too.
  } finally {
    await parts.return?.();
  }
  throw new RequestError("the client disconnected", 503);
}

async function answer(
  request: ServerHttp2Stream,
  exchange: Exchange,
  handler: Handler,
  sent: () => Promise<unknown>,
): Promise<void> {
  const response = await handler(exchange);
  if (exchange.body !== null) await nextTurn();
  const { status, headers } = response;
  if (request.closed || request.destroyed) return response.discard();
  // Discard the rest of the request's body, because the client may not read the response until it has sent everything.
  request.resume();
  const body = typeof response.body === "string" ? encodeText(response.body) : response.body;
  if (headers.get("connection") === "close") exchange.carrier.link.drain();
  headers.delete("connection");
  if (!(body instanceof ReadableStream) && status !== 304) headers.set("content-length", `${body?.length ?? 0}`);
  const endStream = body === null || exchange.method === "HEAD";
  request.respond({ ":status": status, ...Object.fromEntries(headers), date: currentDate() }, { endStream });
  if (endStream) return response.discard();
  if (typeof response.body === "string") return void request.end(body as Uint8Array);
  // A write to a stream that is reset meanwhile may never finish.
  let fail = (_: unknown): void => {};
  request.on("close", () => fail(new Error("the stream was reset")));
  await exchange.sendBody(body, (piece) =>
    new Promise((resolve, reject) => {
      fail = reject;
      request.write(piece, (error) => error ? reject(error) : sent().then(resolve));
    }));
  request.end();
}
