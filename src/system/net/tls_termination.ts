// `Deno.listenTls` cannot change its certificate. `node:tls` gets no socket of its own here: in Deno 2.9 it would read
// without backpressure, and its server would stop accepting for good after EMFILE.
import process from "node:process";
import type { SecureContext } from "node:tls";
import type { ByteStream } from "../platform/platform.ts";

export const ALPN_PROTOCOLS: string[] = ["h2", "http/1.1"];

/** Loads `node:tls` only now, so that plain HTTP spends no memory on it. */
export function secureContext(cert: string, key: string): SecureContext {
  const { createSecureContext, TLSSocket } = process.getBuiltinModule("node:tls");
  // This method emits the undocumented event that `terminateTls` needs.
  if (!("_tlsError" in TLSSocket.prototype)) {
    console.error("warning: this version of Deno may keep damaged TLS connections open: use --http-fixed-cert");
  }
  return createSecureContext({ cert, key });
}

export interface SecureStream extends ByteStream {
  /** Sends the closing alert. */
  end(): Promise<void>;
}

/** Returns the decrypted side of a client's connection. It ends when that does. */
export async function terminateTls(client: ByteStream, secureContext: SecureContext): Promise<SecureStream> {
  const { Duplex } = process.getBuiltinModule("node:stream");
  const { TLSSocket } = process.getBuiltinModule("node:tls");
  let toClient: Promise<unknown> = Promise.resolve();
  const encrypted = new Duplex({
    read: () => {},
    write(bytes, _, done) {
      toClient = client.write(bytes).catch(() => plain.destroy());
      done();
    },
  });
  const plain = new TLSSocket(encrypted, { isServer: true, secureContext, ALPNProtocols: ALPN_PROTOCOLS });
  const received: Uint8Array[] = [];
  let hasEnded = false;
  let onReceived = () => {};
  let onConsumed = () => {};
  const endInput = (): void => {
    hasEnded = true;
    onReceived();
  };
  plain.on("data", (bytes: Uint8Array) => (received.push(bytes), onReceived()));
  plain.on("end", endInput).on("error", endInput).on("close", endInput);
  // Outside a `tls.Server`, a damaged record after the handshake raises only this event.
  plain.on("_tlsError", () => plain.destroy());
  // The socket starts in a later tick, and crashes the process if invalid input has arrived by then.
  await nextTurn();

  const upload = async (): Promise<void> => {
    for await (const bytes of client.input) {
      if (plain.destroyed || plain.readableEnded) return;
      // The read buffer is reused.
      encrypted.push(bytes.slice());
      if (received.length > 0) await new Promise<void>((resolve) => onConsumed = resolve);
    }
  };
  upload().catch(() => {}).then(nextTurn).then(endInput);
  async function* input(): AsyncGenerator<Uint8Array> {
    while (received.length > 0 || !hasEnded) {
      if (received.length > 0) yield received.shift()!;
      else await new Promise<void>((resolve) => (onReceived = resolve, onConsumed()));
    }
  }

  // The pending writes. They are resolved on close, because a destroyed socket may never finish them.
  const writing = new Set<() => void>();
  plain.on("close", () => [onConsumed, ...writing].forEach((resume) => resume()));
  const written = async (write: (done: () => void) => void): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<void>();
    writing.add(resolve);
    if (plain.writable) await (write(resolve), promise);
    writing.delete(resolve);
    await toClient;
  };
  return {
    address: client.address,
    input: input(),
    async write(bytes) {
      await written((done) => plain.write(bytes, () => done()));
      if (plain.destroyed) throw new Error("the connection is closed");
    },
    async end() {
      if (plain.bytesWritten > 0) await written((done) => plain.end(done));
      if (!plain.writableFinished || plain.destroyed) return;
      // Deno 2.9.0 sends the closing alert only with the next input.
      encrypted.emit("data", new Uint8Array());
      await nextTurn();
      await toClient;
    },
    close() {
      plain.destroy();
      client.close();
    },
  };
}

export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
