// UDP helpers that hide differences between runtimes and operating systems.
import { formatAddress, isIpv6, isLoopback } from "./addresses.ts";
import { isNamed, NetworkError, osCode, osReason } from "../platform/errors.ts";
import { type DatagramSocket, platform } from "../platform/platform.ts";

export type { DatagramSocket };

/** One byte more than the largest possible datagram. */
const BUFFER_BYTES = 65_508;

/** The largest payload that avoids IP fragmentation (RFC 8085, section 3.2, and RFC 9000, section 14). */
const MAX_REMOTE_BYTES = 1200;
const MAX_LOOPBACK_BYTES = 65_507;
/** The default of `net.inet.udp.maxdgram`, above which macOS refuses to send. */
const MAX_MACOS_BYTES = 9216;

/** Returns the datagram size limit for a destination. Larger messages need TCP. */
export function maxDatagramBytes({ hostname }: Pick<Deno.NetAddr, "hostname">, os: string = platform.os): number {
  if (!isLoopback(hostname)) return MAX_REMOTE_BYTES;
  return os === "darwin" ? MAX_MACOS_BYTES : MAX_LOOPBACK_BYTES;
}

/** Returns whether the system has refused to send a datagram because of its size. */
export function isTooLarge(error: unknown): boolean {
  // Errors without a code still carry the macOS or Windows error number.
  return /EMSGSIZE$/.test(osCode(error) ?? "") || /\(os error (40|10040)\)/.test(String(error));
}

/**
 * Windows fails a receive if an earlier datagram found no receiver (`WSAECONNRESET`) or ran out of hops
 * (`WSAENETRESET`), and if this one is larger than the buffer. The socket still works.
 */
function isTransient(error: unknown): boolean {
  return isNamed(error, "ConnectionReset") || String(error).includes("(os error 10052)") || isTooLarge(error);
}

/** Opens a UDP socket. Port 0 means any free port. Throws a `ReportedError` that says what to do if it fails. */
export function openSocket(address: Pick<Deno.NetAddr, "hostname" | "port">): DatagramSocket {
  try {
    const socket = platform.listen(address);
    if (isIpv6(address.hostname)) mapIpv4Destinations(socket);
    return socket;
  } catch (error) {
    throw listenError(address, error);
  }
}

/** An IPv6 socket reaches an IPv4 host by its mapped address. Only Deno on Linux also accepts the plain one. */
function mapIpv4Destinations(socket: DatagramSocket): void {
  const send = socket.send.bind(socket);
  socket.send = (bytes, to) => {
    const { hostname, port } = to as Deno.NetAddr;
    return send(bytes, isIpv6(hostname) ? to : { transport: "udp", hostname: `::ffff:${hostname}`, port });
  };
}

/** Like `openSocket`, but also reports a failure on runtimes that bind asynchronously. */
export async function bindSocket(address: Pick<Deno.NetAddr, "hostname" | "port">): Promise<DatagramSocket> {
  const socket = openSocket(address);
  await socket.bound?.().catch((error) => Promise.reject(listenError(address, error)));
  return socket;
}

function listenError(address: Pick<Deno.NetAddr, "hostname" | "port">, error: unknown): unknown {
  if (isNamed(error, "NotCapable")) return error;
  const advice = isNamed(error, "AddrInUse")
    ? "Another process listens there, perhaps this node: stop it, or give the node another port in the configuration"
    : isNamed(error, "AddrNotAvailable")
    ? "This host has no such address: run the node on the host that has it, or correct the configuration"
    : "Remove the cause, or give the node another address in the configuration";
  return new NetworkError(`Cannot listen on ${formatAddress(address)}: ${osReason(error)}. ${advice}.`, {
    cause: error,
  });
}

/** Returns a socket that is opened by its first `send`. */
export function lazySocket(address: Pick<Deno.NetAddr, "hostname" | "port">): DatagramSocket {
  let socket: DatagramSocket | undefined;
  let isClosed = false;
  const opened = Promise.withResolvers<DatagramSocket>();
  return {
    addr: { transport: "udp", ...address },
    async send(bytes, to) {
      if (!isClosed && !socket) opened.resolve(socket = openSocket(address));
      return await socket?.send(bytes, to) ?? 0;
    },
    receive: async (buffer) => (await opened.promise).receive(buffer),
    close: () => socket ? socket.close() : isClosed = true,
  };
}

/**
 * Calls `received` for each datagram until the socket is closed. The bytes are only valid during the call, because the
 * buffer is reused.
 */
export async function receiveAll(
  socket: DatagramSocket,
  received: (bytes: Uint8Array, from: Deno.NetAddr) => void,
): Promise<void> {
  const buffer = new Uint8Array(BUFFER_BYTES);
  while (true) {
    let datagram: [Uint8Array, Deno.Addr];
    try {
      datagram = await socket.receive(buffer);
    } catch (error) {
      if (isTransient(error)) continue;
      if (isNamed(error, "Interrupted", "BadResource")) return;
      throw error;
    }
    received(datagram[0], datagram[1] as Deno.NetAddr);
  }
}
