// An etcd load generator as light as the one for paxos: just enough gRPC for Put and Range over one connection, with
// concurrent requests batched into one write.
import type { LoadOperation, LoadResult } from "../../src/cli/bench/load.ts";

const [DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE] = [0, 1, 3, 4, 6, 7, 8];
const [END_STREAM, END_HEADERS, ACK] = [1, 4, 1];
const [NO_TABLE, NO_PUSH, STREAM_WINDOW] = [1, 2, 4];
const FRAME_HEADER_BYTES = 9;
const LARGE_WINDOW = 2 ** 30;

const encoder = new TextEncoder();

function concat(...parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const all = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

function frame(type: number, flags: number, stream: number, payload: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(FRAME_HEADER_BYTES + payload.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, payload.length << 8 | type);
  bytes[4] = flags;
  view.setUint32(5, stream);
  bytes.set(payload, FRAME_HEADER_BYTES);
  return bytes;
}

function bigEndian(...values: readonly (readonly [bytes: number, value: number])[]): Uint8Array {
  return Uint8Array.from(
    values.flatMap(([bytes, value]) =>
      Array.from({ length: bytes }, (_, i) => Math.floor(value / 256 ** (bytes - 1 - i)) % 256)
    ),
  );
}

/** Encodes an HPACK string literal without Huffman coding. */
function hpack(text: string): Uint8Array {
  return concat(bigEndian([1, text.length]), encoder.encode(text));
}

/** Encodes a length-delimited protobuf field. */
function field(number: number, text: string): Uint8Array {
  const bytes = encoder.encode(text);
  const length = bytes.length < 128 ? [bytes.length] : [bytes.length & 127 | 128, bytes.length >> 7];
  return concat(Uint8Array.from([number << 3 | 2, ...length]), bytes);
}

/** Builds the HEADERS and DATA frames of a call, with the stream ID left as 0. */
function call(method: string, message: Uint8Array): Uint8Array<ArrayBuffer> {
  const headers = concat(
    // :method POST, :scheme http, :path, :authority, content-type, te.
    Uint8Array.from([0x83, 0x86, 0x04]),
    hpack(`/etcdserverpb.KV/${method}`),
    Uint8Array.from([0x01]),
    hpack("localhost"),
    Uint8Array.from([0x0f, 0x10]),
    hpack("application/grpc"),
    Uint8Array.from([0x00]),
    hpack("te"),
    hpack("trailers"),
  );
  const body = concat(bigEndian([1, 0], [4, message.length]), message);
  return concat(frame(HEADERS, END_HEADERS, 0, headers), frame(DATA, END_STREAM, 0, body));
}

interface PendingCall {
  readonly beganMs: number;
  hasData: boolean;
}

/** Many clients on one connection. */
export class EtcdLoad {
  readonly #calls: Readonly<Record<LoadOperation, Uint8Array<ArrayBuffer>>>;
  readonly #waiting = new Map<number, PendingCall>();
  #operation: LoadOperation = "write";
  #stream = 1;
  #running = false;
  #latenciesMs: number[] = [];
  #errors = 0;
  #outbox: Uint8Array[] = [];
  /** The connection's HTTP/2 flow-control window. Calls that do not fit are counted in `#held`. */
  #window = 65_535;
  #held = 0;
  #whenIdle = () => {};
  #writing: Promise<unknown> = Promise.resolve();

  /** Connects to a member. Every write puts `value` under the same key. */
  static async connect(port: number, clients: number, value: string, hostname = "127.0.0.1"): Promise<EtcdLoad> {
    const connection = await Deno.connect({ hostname, port });
    connection.setNoDelay(true);
    return new EtcdLoad(connection, clients, value);
  }

  private constructor(readonly connection: Deno.TcpConn, readonly clients: number, value: string) {
    this.#calls = {
      write: call("Put", concat(field(1, "key"), field(2, value))),
      read: call("Range", field(1, "key")),
    };
    const settings = bigEndian([2, NO_TABLE], [4, 0], [2, NO_PUSH], [4, 0], [2, STREAM_WINDOW], [4, LARGE_WINDOW]);
    this.#outbox.push(
      encoder.encode("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
      frame(SETTINGS, 0, 0, settings),
      frame(WINDOW_UPDATE, 0, 0, bigEndian([4, LARGE_WINDOW])),
    );
    this.#flush();
    this.#readAll().catch((error) => {
      if (this.#running) console.error("the connection to etcd has failed:", error);
    });
  }

  /** Has every client repeat the operation for `forMs`. */
  async run(operation: LoadOperation, forMs: number): Promise<LoadResult> {
    this.#operation = operation;
    this.#latenciesMs = [];
    this.#errors = 0;
    this.#running = true;
    const beganMs = performance.now();
    for (let i = this.#waiting.size + this.#held; i < this.clients; i++) this.#next();
    this.#flush();
    await new Promise((resolve) => setTimeout(resolve, forMs));
    const elapsedMs = performance.now() - beganMs;
    this.#running = false;
    const latenciesMs = Float64Array.from(this.#latenciesMs).sort();
    // Drain calls in flight, so that they do not count towards the next run.
    while (this.#waiting.size > 0) await new Promise((resolve) => setTimeout(resolve, 1));
    return { elapsedMs, latenciesMs, errors: this.#errors };
  }

  /** Writes once, and returns how long that took, in milliseconds. */
  async writeOnce(): Promise<number> {
    this.#operation = "write";
    this.#latenciesMs = [];
    this.#next();
    this.#flush();
    await new Promise<void>((resolve) => this.#whenIdle = resolve);
    if (this.#latenciesMs.length === 0) throw new Error("etcd has refused a write");
    return this.#latenciesMs[0]!;
  }

  close(): void {
    this.#running = false;
    this.connection.close();
  }

  #next(): void {
    const template = this.#calls[this.#operation];
    const headersLength = new DataView(template.buffer).getUint32(0) >>> 8;
    const bodyBytes = template.length - 2 * FRAME_HEADER_BYTES - headersLength;
    if (this.#window < bodyBytes) return void this.#held++;
    this.#window -= bodyBytes;
    const bytes = template.slice();
    const view = new DataView(bytes.buffer);
    view.setUint32(5, this.#stream);
    view.setUint32(FRAME_HEADER_BYTES + headersLength + 5, this.#stream);
    this.#waiting.set(this.#stream, { beganMs: performance.now(), hasData: false });
    this.#stream += 2;
    this.#outbox.push(bytes);
  }

  #flush(): void {
    if (this.#outbox.length === 0) return;
    const bytes = concat(...this.#outbox);
    this.#outbox = [];
    this.#writing = this.#writing.then(async () => {
      for (let written = 0; written < bytes.length;) written += await this.connection.write(bytes.subarray(written));
    });
    // The read loop reports connection failures.
    this.#writing.catch(() => {});
  }

  async #readAll(): Promise<void> {
    let buffer = new Uint8Array(Math.min(1024 * this.clients, 2 ** 17));
    let length = 0;
    while (true) {
      const read = await this.connection.read(buffer.subarray(length));
      if (read === null) throw new Error("etcd closed the connection");
      length += read;
      let at = 0;
      while (length - at >= FRAME_HEADER_BYTES) {
        const size = buffer[at]! << 16 | buffer[at + 1]! << 8 | buffer[at + 2]!;
        if (length - at < FRAME_HEADER_BYTES + size) break;
        this.#handleFrame(buffer.subarray(at, at + FRAME_HEADER_BYTES + size));
        at += FRAME_HEADER_BYTES + size;
      }
      buffer.copyWithin(0, at, length);
      length -= at;
      if (length === buffer.length) buffer = concat(buffer, new Uint8Array(buffer.length));
      this.#flush();
    }
  }

  #handleFrame(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const [type, flags, stream] = [bytes[3]!, bytes[4]!, view.getUint32(5)];
    const payload = bytes.subarray(FRAME_HEADER_BYTES);
    const isAck = (flags & ACK) !== 0;
    const waiting = this.#waiting.get(stream);
    if (type === SETTINGS && !isAck) this.#outbox.push(frame(SETTINGS, ACK, 0, new Uint8Array()));
    if (type === PING && !isAck) this.#outbox.push(frame(PING, ACK, 0, payload));
    if (type === GOAWAY) throw new Error(`etcd sent GOAWAY: ${new TextDecoder().decode(payload.subarray(8))}`);
    if (type === WINDOW_UPDATE && stream === 0) this.#growWindow(view.getUint32(FRAME_HEADER_BYTES));
    if (type === DATA && waiting !== undefined) waiting.hasData = true;
    const isEnd = type === RST_STREAM || ((type === DATA || type === HEADERS) && (flags & END_STREAM) !== 0);
    if (isEnd && waiting !== undefined) this.#ended(stream, waiting);
  }

  #growWindow(bytes: number): void {
    this.#window += bytes;
    for (let held = this.#held; held > 0; held--) {
      this.#held--;
      this.#next();
    }
  }

  #ended(stream: number, { beganMs, hasData }: PendingCall): void {
    this.#waiting.delete(stream);
    if (hasData) this.#latenciesMs.push(performance.now() - beganMs);
    else this.#errors++;
    if (this.#running) this.#next();
    else if (this.#waiting.size === 0) this.#whenIdle();
  }
}
