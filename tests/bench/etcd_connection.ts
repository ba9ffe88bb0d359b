// Just enough gRPC for etcd's KV service, so that its benchmark clients are as light as those of paxos. Concurrent
// calls share one write.

const DATA = 0;
const HEADERS = 1;
const RST_STREAM = 3;
const SETTINGS = 4;
const PING = 6;
const GOAWAY = 7;
const WINDOW_UPDATE = 8;
const END_STREAM = 1;
const END_HEADERS = 4;
const ACK = 1;
const NO_TABLE = 1;
const NO_PUSH = 2;
const STREAM_WINDOW = 4;
const FRAME_HEADER_BYTES = 9;
const MESSAGE_HEADER_BYTES = 5;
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

/** Encodes a length-delimited protobuf field of less than 16 kB. */
export function field(number: number, ...parts: readonly (string | Uint8Array)[]): Uint8Array {
  const bytes = concat(...parts.map((part) => typeof part === "string" ? encoder.encode(part) : part));
  const length = bytes.length < 128 ? [bytes.length] : [bytes.length & 127 | 128, bytes.length >> 7];
  return concat(Uint8Array.from([number << 3 | 2, ...length]), bytes);
}

/** Returns the fields of a protobuf message that have this number. Integers stay encoded. */
export function fieldsOf(message: Uint8Array, number: number): Uint8Array[] {
  const found: Uint8Array[] = [];
  for (let at = 0; at < message.length;) {
    const tag = message[at++]!;
    const start = at;
    let integer = 0;
    do integer += (message[at]! & 127) * 128 ** (at - start); while (message[at++]! >= 128);
    const hasLength = (tag & 7) === 2;
    if (tag >> 3 === number) found.push(hasLength ? message.subarray(at, at + integer) : message.subarray(start, at));
    if (hasLength) at += integer;
  }
  return found;
}

function headersOf(method: string): Uint8Array {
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
  return frame(HEADERS, END_HEADERS, 0, headers);
}

const METHODS = { Put: headersOf("Put"), Range: headersOf("Range"), Txn: headersOf("Txn") };

/** Builds the HEADERS and DATA frames of a call, with the stream ID left as 0. */
export function call(method: keyof typeof METHODS, ...fields: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const body = concat(new Uint8Array(MESSAGE_HEADER_BYTES), ...fields);
  new DataView(body.buffer).setUint32(1, body.length - MESSAGE_HEADER_BYTES);
  return concat(METHODS[method], frame(DATA, END_STREAM, 0, body));
}

interface PendingCall {
  readonly done: (reply: Uint8Array | null) => void;
  reply: Uint8Array | null;
}

/** One connection to a member. */
export class EtcdConnection {
  readonly #waiting = new Map<number, PendingCall>();
  #stream = 1;
  #outbox: Uint8Array[] = [];
  /** The connection's HTTP/2 flow-control window. Calls that do not fit wait in `#held`. */
  #window = 65_535;
  #held: Parameters<EtcdConnection["send"]>[] = [];
  #writing: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  static async open(port: number, hostname = "127.0.0.1"): Promise<EtcdConnection> {
    const connection = await Deno.connect({ hostname, port });
    connection.setNoDelay(true);
    return new EtcdConnection(connection);
  }

  private constructor(readonly connection: Deno.TcpConn) {
    const settings = bigEndian([2, NO_TABLE], [4, 0], [2, NO_PUSH], [4, 0], [2, STREAM_WINDOW], [4, LARGE_WINDOW]);
    this.#enqueue(concat(
      encoder.encode("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
      frame(SETTINGS, 0, 0, settings),
      frame(WINDOW_UPDATE, 0, 0, bigEndian([4, LARGE_WINDOW])),
    ));
    this.#readAll().catch(() => this.close());
  }

  /** Like `send`, but resolves with the reply. */
  ask(template: Uint8Array<ArrayBuffer>): Promise<Uint8Array | null> {
    return new Promise((resolve) => this.send(template, resolve));
  }

  /** Sends what `call` has built. `done` gets the protobuf reply, or `null` after an error. */
  send(template: Uint8Array<ArrayBuffer>, done: PendingCall["done"]): void {
    if (this.#isClosed) return void setTimeout(() => done(null));
    const headersLength = new DataView(template.buffer).getUint32(0) >>> 8;
    const bodyBytes = template.length - 2 * FRAME_HEADER_BYTES - headersLength;
    if (this.#window < bodyBytes) return void this.#held.push([template, done]);
    this.#window -= bodyBytes;
    const bytes = template.slice();
    const view = new DataView(bytes.buffer);
    view.setUint32(5, this.#stream);
    view.setUint32(FRAME_HEADER_BYTES + headersLength + 5, this.#stream);
    this.#waiting.set(this.#stream, { done, reply: null });
    this.#stream += 2;
    this.#enqueue(bytes);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.connection.close();
    for (const { done } of this.#waiting.values()) done(null);
    for (const [, done] of this.#held) done(null);
  }

  #enqueue(bytes: Uint8Array): void {
    if (this.#outbox.push(bytes) === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    const bytes = concat(...this.#outbox);
    this.#outbox = [];
    this.#writing = this.#writing.then(async () => {
      for (let written = 0; written < bytes.length;) written += await this.connection.write(bytes.subarray(written));
    });
    // The read loop reports connection failures.
    this.#writing.catch(() => {});
  }

  async #readAll(): Promise<void> {
    let buffer = new Uint8Array(1024);
    let length = 0;
    while (true) {
      const read = await this.connection.read(buffer.subarray(length));
      if (read === null) throw new Error("etcd closed the connection");
      length += read;
      const wasFull = length === buffer.length;
      let at = 0;
      while (length - at >= FRAME_HEADER_BYTES) {
        const size = buffer[at]! << 16 | buffer[at + 1]! << 8 | buffer[at + 2]!;
        if (length - at < FRAME_HEADER_BYTES + size) break;
        this.#handleFrame(buffer.subarray(at, at + FRAME_HEADER_BYTES + size));
        at += FRAME_HEADER_BYTES + size;
      }
      buffer.copyWithin(0, at, length);
      length -= at;
      if (wasFull) buffer = concat(buffer, new Uint8Array(buffer.length));
    }
  }

  #handleFrame(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const type = bytes[3]!;
    const flags = bytes[4]!;
    const stream = view.getUint32(5);
    const payload = bytes.subarray(FRAME_HEADER_BYTES);
    const isAck = (flags & ACK) !== 0;
    const waiting = this.#waiting.get(stream);
    if (type === SETTINGS && !isAck) this.#enqueue(frame(SETTINGS, ACK, 0, new Uint8Array()));
    if (type === PING && !isAck) this.#enqueue(frame(PING, ACK, 0, payload));
    if (type === GOAWAY) throw new Error(`etcd sent GOAWAY: ${new TextDecoder().decode(payload.subarray(8))}`);
    if (type === WINDOW_UPDATE && stream === 0) this.#growWindow(view.getUint32(FRAME_HEADER_BYTES));
    if (type === DATA && waiting !== undefined) waiting.reply = payload.slice(MESSAGE_HEADER_BYTES);
    const isEnd = type === RST_STREAM || ((type === DATA || type === HEADERS) && (flags & END_STREAM) !== 0);
    if (isEnd && this.#waiting.delete(stream)) waiting!.done(waiting!.reply);
  }

  #growWindow(bytes: number): void {
    this.#window += bytes;
    for (const held of this.#held.splice(0)) this.send(...held);
  }
}
