// TCP and TLS connections on Deno.
import { concat } from "./bytes.ts";
import type { ByteStream } from "./runtime.ts";

export async function connectTls(
  { hostname, port }: Pick<Deno.NetAddr, "hostname" | "port">,
  signal: AbortSignal,
  ca?: string,
): Promise<ByteStream> {
  const tcp = await Deno.connect({ hostname, port, signal });
  tcp.setNoDelay();
  const connection = await Deno.startTls(tcp, { hostname, ...(ca && { caCerts: [ca] }) });
  const stream = adapt(connection);
  signal.addEventListener("abort", stream.close);
  await connection.handshake().catch((error) => {
    stream.close();
    throw error;
  });
  return stream;
}

export function streamOf(connection: Deno.TcpConn | Deno.TlsConn): ByteStream {
  if (!("setNoDelay" in connection)) return adapt(connection);
  connection.setNoDelay();
  // Without keepalive, an idle connection to a dead host would stay open forever.
  connection.setKeepAlive();
  return adapt(connection);
}

function adapt(connection: Deno.Conn): ByteStream {
  let written: Promise<void> = Promise.resolve();
  /** Writes that have not begun. They share a system call, which costs more than encoding a response. */
  let batch: { readonly parts: Uint8Array[]; bytes: number } | null = null;
  const writeAll = async (parts: readonly Uint8Array[]) => {
    if (batch?.parts === parts) batch = null;
    const bytes = parts.length === 1 ? parts[0]! : concat(parts);
    for (let at = 0; at < bytes.length;) at += await connection.write(bytes.subarray(at));
  };
  return {
    address: connection.remoteAddr as Deno.NetAddr,
    input: readChunks(connection),
    write: (bytes) => {
      if (batch === null || batch.bytes + bytes.length > MAX_BATCH_BYTES) {
        const { parts } = batch = { parts: [], bytes: 0 };
        written = written.then(() => writeAll(parts));
      }
      batch.parts.push(bytes);
      batch.bytes += bytes.length;
      return written;
    },
    closeWrite: () => connection.closeWrite(),
    close: () => {
      try {
        connection.close();
      } catch {
        // Already closed.
      }
    },
  };
}

const MAX_BATCH_BYTES = 65_536;
const MIN_BUFFER_BYTES = 512;
/** Once the read buffers of all connections have grown by this much in total, none grows beyond 2 kB. */
const MAX_GROWN_BYTES = 8_000_000;
let grownBytes = 0;

/**
 * Reads into a buffer that grows on demand. Deno's streams hold 64 kB per connection, too much for thousands of them.
 */
async function* readChunks(connection: Deno.Conn): AsyncGenerator<Uint8Array> {
  let buffer = new Uint8Array(MIN_BUFFER_BYTES);
  try {
    for (let count; (count = await connection.read(buffer)) !== null;) {
      yield buffer.subarray(0, count);
      if (count < buffer.length || count >= (grownBytes < MAX_GROWN_BYTES ? 2 ** 17 : 2 ** 11)) continue;
      buffer = new Uint8Array(4 * count);
      grownBytes += 3 * count;
    }
  } finally {
    grownBytes -= buffer.length - MIN_BUFFER_BYTES;
  }
}
