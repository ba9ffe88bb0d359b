// What the Deno and Node.js implementations of the platform have in common.
import type { FileSystem } from "./file_system.ts";

/** The subset of Deno's UDP socket API that paxos uses. */
export interface DatagramSocket extends Pick<Deno.DatagramConn, "addr" | "send" | "close"> {
  /** Where binding is asynchronous, waits for it. */
  bound?(): Promise<unknown>;
  receive(buffer?: Uint8Array): Promise<[Uint8Array, Deno.Addr]>;
}

export interface ByteStream {
  /** The remote address. */
  readonly address: Deno.NetAddr;
  /** Incoming bytes. Each chunk is valid only until the next one is requested. */
  readonly input: AsyncIterable<Uint8Array>;
  write(bytes: Uint8Array): Promise<unknown>;
  /** Ends the output, and goes on reading. All writes must have finished. */
  closeWrite?(): Promise<void> | void;
  close(): void;
}

/** The operations whose implementation depends on the JavaScript runtime. */
export interface Platform {
  /** The name of the operating system, as in `Deno.build.os`. */
  readonly os: string;
  /** Whether a socket on `::` also carries IPv4. */
  readonly hasDualStack: boolean;
  env(name: string): string | undefined;
  readFileSync(path: string): Uint8Array;
  /** Opens a file for reading. */
  openSync(path: string): Pick<Deno.FsFile, "readSync" | "close"> & { statSync(): { size: number } };
  statSync(path: string): Pick<Deno.FileInfo, "mode" | "isFile" | "size"> & Partial<Pick<Deno.FileInfo, "uid" | "gid">>;
  listen(address: Pick<Deno.NetAddr, "hostname" | "port">): DatagramSocket;
  /** Opens a TCP connection. `signal` aborts the attempt. */
  connect(address: Pick<Deno.NetAddr, "hostname" | "port">, signal?: AbortSignal): Promise<ByteStream>;
  /** Like `connect`, with TLS. `ca` has the PEM certificates of a private issuer. */
  connectTls(address: Pick<Deno.NetAddr, "hostname" | "port">, signal: AbortSignal, ca?: string): Promise<ByteStream>;
  /** Returns the IP addresses of a host, where a plain lookup could hold up those of the application. */
  lookUpHost?(host: string): Promise<readonly string[]>;
  /** Calls `fire` after the delay. Returns a function that cancels the timer. */
  startTimer(delayMs: number, fire: () => void): () => void;
}

export interface TcpListener {
  /** Where binding is asynchronous, waits for it. Call it right after opening. */
  bound?(): Promise<unknown>;
  /** Rejects with a `BadResource` or `Interrupted` error once the socket is closed. */
  accept(): Promise<ByteStream>;
  close(): void;
}

/** The operations that a node needs in addition. */
export interface ServerPlatform {
  readonly runtime: "deno" | "node";
  /** Why this runtime cannot run a node; `null` if it can. */
  readonly refusal: string | null;
  readonly files: FileSystem;
  makeTempDirSync(prefix: string): string;
  makeTempFileSync(prefix: string): string;
  listenTcp(address: Pick<Deno.NetAddr, "hostname" | "port">, backlog: number): TcpListener;
  /** Where a service on `host` may listen for a moment, preferably on loopback. `--allow-net` may leave nothing. */
  spareHost?(host: string): string | undefined;
  /** Throws unless Deno's own TLS takes this chain and key. */
  tryTls?(hostname: string, cert: string, key: string): void;
  /** Returns whether the process may ask the operating system for this without a prompt. */
  mayAsk(kind: "statfs" | "systemMemoryInfo"): boolean;
  /** Returns whether the process may read this file without a prompt. */
  mayRead(path: string): boolean;
  /** Returns what a program prints; "" if it is missing, or may not run without a prompt. */
  outputOf(program: string, args: readonly string[]): string;
  /** Returns the joined contents of those files in /proc and /sys that can be read. */
  readKernelFiles(paths: readonly string[]): string;
  /** Returns the resident memory of the process; 0 if it is unknown. */
  residentBytes(): number;
  /** Returns the limit of V8's old space, if a flag has set it. */
  oldSpaceBytes?(): number | undefined;
  /**
   * Calls `run`, and throws `null` if the timer of a `node:vm` script interrupts it, which no `catch` would otherwise
   * see. Node.js does not need this, because its timer never outlives the script.
   */
  throwOnInterruption?(run: () => void): void;
  /** Leaves every `AsyncLocalStorage`, where the runtime can. Returns the function that enters them again. */
  leaveAsyncContext?(): () => void;
}

/** Resolves a path against the working directory. Few commands need that, so the module is loaded late. */
export async function absolutePath(path: string): Promise<string> {
  return (await import("node:path")).resolve(path);
}
