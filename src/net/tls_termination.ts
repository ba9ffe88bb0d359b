// `node:tls` gets no socket of its own here: in Deno 2.9 it would read without backpressure, and its server would stop
// accepting for good after EMFILE.
import type { SecureContext } from "node:tls";
import type { ByteStream } from "../platform/platform.ts";

const HTTP2_PREFACE = "PRI * HTTP/2.0";

/** Loads `node:tls` only now, so that plain HTTP spends no memory on it. */
export function secureContext(cert: string, key: string): SecureContext {
  return globalThis.process.getBuiltinModule("node:tls").createSecureContext({ cert, key });
}

export interface Requests {
  /** Whether an HTTP/1 client may send that many more bytes. HTTP/2 has its own flow control. */
  allows(bytes: number): boolean;
  /** Called when the client has no more to send. */
  end(): void;
}

/**
 * Connects an HTTPS client to a plain HTTP server. Settles when the server's last byte has been sent, because a response
 * may follow a failed upload.
 */
export async function terminateTls(
  client: ByteStream,
  server: ByteStream,
  secureContext: SecureContext,
  requests: Requests,
): Promise<void> {
  const [{ Duplex }, { TLSSocket }] = [
    globalThis.process.getBuiltinModule("node:stream"),
    globalThis.process.getBuiltinModule("node:tls"),
  ];
  let [toClient, toServer]: [Promise<unknown>, Promise<unknown>] = [Promise.resolve(), Promise.resolve()];
  const encrypted = new Duplex({
    read: () => {},
    write(bytes, _, done) {
      toClient = client.write(bytes).catch(() => server.close());
      done();
    },
  });
  const plain = new TLSSocket(encrypted, { isServer: true, secureContext, ALPNProtocols: ["h2", "http/1.1"] });
  const end = () => void toServer.then(requests.end);
  // Like the server, go by the first bytes rather than by ALPN.
  let start = "";
  let isAllowed = true;
  plain.on("data", (bytes: Uint8Array) => {
    start += String.fromCharCode(...bytes.subarray(0, HTTP2_PREFACE.length - start.length));
    isAllowed &&= start === HTTP2_PREFACE || requests.allows(bytes.length);
    if (isAllowed) toServer = server.write(bytes).catch(() => {});
    else end();
  });
  plain.on("end", end).on("error", end).on("close", end);
  // Outside a `tls.Server`, a damaged record after the handshake raises only this event.
  plain.on("_tlsError", () => plain.destroy());
  // The socket starts in a later tick, and crashes the process if invalid input has arrived by then.
  await nextTurn();
  let onWritten = () => {};
  // A socket that is destroyed may never finish its write.
  plain.on("close", () => onWritten());
  const written = (write: (done: () => void) => void) =>
    new Promise<void>((resolve) => plain.writable ? write(onWritten = resolve) : resolve());
  const upload = async () => {
    for await (const bytes of client.input) {
      if (plain.destroyed || plain.readableEnded) return;
      // The read buffer is reused.
      encrypted.push(bytes.slice());
      await toServer;
    }
  };
  upload().catch(() => {}).then(nextTurn).then(end);
  try {
    for await (const bytes of server.input) {
      await written((done) => plain.write(bytes.slice(), done));
      await toClient;
    }
  } finally {
    if (plain.bytesWritten > 0) await written((done) => plain.end(done));
    if (plain.writableFinished && !plain.destroyed) {
      // Deno 2.9.0 sends the closing alert only with the next input. Without it, clients report a truncated response.
      encrypted.emit("data", new Uint8Array());
      await nextTurn();
    }
    await toClient;
    plain.destroy();
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
