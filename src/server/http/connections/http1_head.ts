// The heads of HTTP/1.1 messages (RFC 9112). Whatever two servers could frame differently is refused.
import { Buffer } from "node:buffer";
import { ignoreErrors } from "../../../system/platform/errors.ts";
import { RequestError } from "../requests.ts";

const REQUEST_LINE = /^([\w!#$%&'*+.^`|~-]+) ([!-~\x80-\xff]+) HTTP\/1\.([01])\r?$/;
const FIELD = /^[\w!#$%&'*+.^`|~-]+:[\t -~\x80-\xff]*\r?$/;
export const MAX_FIELDS = 256;

export interface RequestHead {
  readonly method: string;
  readonly url: string;
  readonly version: "1.0" | "1.1";
  readonly headers: Fields;
  /** The length of the body; `null` if it comes in chunks. */
  readonly length: number | null;
  readonly keepsAlive: boolean;
}

/** Header fields by their names in lower case. */
export class Fields {
  readonly #values = new Map<string, string>();

  get(name: string): string | null {
    return this.#values.get(name) ?? null;
  }

  add(name: string, value: string): void {
    const earlier = this.#values.get(name);
    this.#values.set(name, earlier === undefined ? value : `${earlier}, ${value}`);
  }
}

/** `lines` are decoded as Latin-1, and may end with a carriage return. Throws a `RequestError`. */
export function parseHead(lines: readonly string[]): RequestHead {
  const [, method, target, minor] = REQUEST_LINE.exec(lines[0]!) ?? malformed("its first line is not HTTP/1.1");
  if (lines.length > MAX_FIELDS) malformed(`it has more than ${MAX_FIELDS} headers`);
  const headers = new Fields();
  for (let index = 1; index < lines.length; index++) {
    const line = lines[index]!;
    if (!FIELD.test(line)) malformed(`line ${index + 1} is not a header`);
    const colon = line.indexOf(":");
    headers.add(line.slice(0, colon).toLowerCase(), trimmed(line, colon + 1));
  }
  const host = headers.get("host") ?? "localhost";
  const connection = headers.get("connection") ?? "";
  if (host.includes(", ")) malformed("it has two Host headers");
  const path = decodeTarget(target!) ?? malformed("its path is not UTF-8");
  return {
    method: method!,
    url: /^https?:\/\//i.test(path) ? path : `http://${host}${path[0] === "/" ? "" : "/"}${path}`,
    version: minor === "0" ? "1.0" : "1.1",
    headers,
    length: lengthOf(headers),
    keepsAlive: minor === "0" ? /\bkeep-alive\b/i.test(connection) : !/\bclose\b/i.test(connection),
  };
}

/** Returns the line from `start` on, without surrounding whitespace. `String.trim` would also remove the byte 0xa0. */
function trimmed(line: string, start: number): string {
  let end = line.length;
  while (line.charCodeAt(start) <= 32) start++;
  while (end > start && line.charCodeAt(end - 1) <= 32) end--;
  return line.slice(start, end);
}

/**
 * Decodes unescaped UTF-8 in a path, as clients such as curl send it. Returns `null` if the bytes are not valid UTF-8.
 */
export function decodeTarget(target: string): string | null {
  if (!/[\x80-\xff]/.test(target)) return target;
  return ignoreErrors(() => new TextDecoder("utf-8", { fatal: true }).decode(Buffer.from(target, "latin1")));
}

function lengthOf(headers: Fields): number | null {
  const encoding = headers.get("transfer-encoding");
  const length = headers.get("content-length");
  if (encoding === null && length === null) return 0;
  if (encoding === null) {
    return Number(/^(\d{1,15})(?:, \1)*$/.exec(length!)?.[1] ?? malformed("of its Content-Length"));
  }
  return length === null && /(^|[, ])chunked$/i.test(encoding) ? null : malformed("of its Transfer-Encoding");
}

export function malformed(why: string): never {
  throw new RequestError(`the request is malformed, because ${why}`, 400, { connection: "close" });
}

const REASONS: Readonly<Record<number, string>> = {
  200: "OK",
  301: "Moved Permanently",
  302: "Found",
  304: "Not Modified",
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  406: "Not Acceptable",
  409: "Conflict",
  410: "Gone",
  412: "Precondition Failed",
  413: "Payload Too Large",
  500: "Internal Server Error",
  501: "Not Implemented",
  503: "Service Unavailable",
  504: "Gateway Timeout",
  507: "Insufficient Storage",
};

export function statusLine(version: string, status: number): string {
  return `HTTP/${version} ${status} ${REASONS[status] ?? ""}\r\n`;
}
