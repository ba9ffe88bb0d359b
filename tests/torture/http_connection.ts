// A keep-alive HTTP/1.1 connection on loopback. Unlike `fetch`, it never repeats a request, tells whether a failed one
// may have arrived, and is cheap enough to open by the thousand.

export interface HttpRequest {
  readonly method: "GET" | "PUT";
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** ASCII only, like the bodies of responses. */
  readonly body?: string;
}

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
  header(name: string): string | undefined;
}

/** `unsent`: no connection could be opened. `unanswered`: the connection broke, or the time ran out. */
export type HttpResult = HttpResponse | { readonly status: "unsent" } | { readonly status: "unanswered" };

const encoder = new TextEncoder();
const decoder = new TextDecoder("latin1");

/** Connects on demand, and takes one request at a time. */
export class HttpConnection {
  #buffer = new Uint8Array(1024);
  #socket: Deno.Conn | null = null;

  /** With `ca`, it uses TLS. */
  constructor(readonly port: number, readonly ca?: string) {}

  /** Returns `null` if the connection cannot be opened. */
  async open(): Promise<Deno.Conn | null> {
    return this.#socket ??= await this.#connect().catch(() => null);
  }

  async #connect(): Promise<Deno.Conn> {
    const socket = await Deno.connect({ hostname: "127.0.0.1", port: this.port });
    if (this.ca === undefined) return socket;
    // The handshake would wait for delayed acknowledgements.
    socket.setNoDelay();
    return await Deno.startTls(socket, { caCerts: [this.ca] });
  }

  async ask({ method, path, headers = {}, body = "" }: HttpRequest, timeoutMs: number): Promise<HttpResult> {
    const socket = await this.open();
    if (socket === null) return { status: "unsent" };
    const fields = Object.entries({ host: `127.0.0.1:${this.port}`, "content-length": body.length, ...headers });
    const lines = [`${method} ${path} HTTP/1.1`, ...fields.map(([name, value]) => `${name}: ${value}`), "", body];
    const timer = setTimeout(() => this.close(), timeoutMs);
    const response = await this.#exchange(socket, encoder.encode(lines.join("\r\n"))).catch(() => null);
    clearTimeout(timer);
    if (response === null || response.header("connection") === "close") this.close();
    return response ?? { status: "unanswered" };
  }

  close(): void {
    this.#socket?.close();
    this.#socket = null;
  }

  async #exchange(socket: Deno.Conn, request: Uint8Array): Promise<HttpResponse | null> {
    for (let sent = 0; sent < request.length;) sent += await socket.write(request.subarray(sent));
    let text = "";
    for (let count; (count = await socket.read(this.#buffer)) !== null;) {
      const response = parseResponse(text += decoder.decode(this.#buffer.subarray(0, count)));
      if (response !== null) return response;
      // Each read copies all the text so far.
      if (count === this.#buffer.length) this.#buffer = new Uint8Array(2 * count);
    }
    return null;
  }
}

/** Returns `null` while the response is incomplete. Assumes that its body contains no CRLF. */
function parseResponse(text: string): HttpResponse | null {
  const end = text.indexOf("\r\n\r\n");
  if (end < 0) return null;
  const head = text.slice(0, end);
  const rest = text.slice(end + 4);
  const header = (name: string) => new RegExp(`^${name}: *(.*)$`, "im").exec(head)?.[1];
  const isChunked = header("transfer-encoding") === "chunked";
  if (isChunked ? !rest.endsWith("0\r\n\r\n") : rest.length < Number(header("content-length"))) return null;
  const body = isChunked ? rest.split("\r\n").filter((_, i) => i % 2 === 1).join("") : rest;
  return { status: Number(head.split(" ")[1]), body, header };
}
