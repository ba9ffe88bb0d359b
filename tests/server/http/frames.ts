// HTTP/2 frames (RFC 9113) as Latin-1 text, for what no client library would send.
export const [DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION] = [
  ...[0, 1, 2, 3, 4, 6, 7, 8, 9] as const,
];
export const END_STREAM = 1;
export const END_HEADERS = 4;
export const ACK = 1;
export const NO_ERROR = 0;
export const INTERNAL_ERROR = 2;
export const CANCEL = 8;
export const PREFACE = `PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${frame(SETTINGS, 0, 0)}`;

export function uint32(value: number): string {
  return String.fromCharCode(...[24, 16, 8, 0].map((shift) => value >>> shift & 255));
}

export function frame(type: number, flags: number, stream: number, payload = ""): string {
  return uint32(payload.length).slice(1) + String.fromCharCode(type, flags) + uint32(stream) + payload;
}

/** Names and values must be shorter than 127 bytes. */
export function headerBlock(method: string, path: string, more: Record<string, string> = {}): string {
  const fields = { ":method": method, ":scheme": "http", ":authority": "localhost", ":path": path, ...more };
  const literal = (text: string) => String.fromCharCode(text.length) + text;
  return Object.entries(fields).map(([name, value]) => `\0${literal(name)}${literal(value)}`).join("");
}

/** Only a PUT leaves its stream open for a body. */
export function request(stream: number, method: string, path = "/", more: Record<string, string> = {}): string {
  return frame(HEADERS, END_HEADERS | (method === "PUT" ? 0 : END_STREAM), stream, headerBlock(method, path, more));
}

export function reset(stream: number, code: number): string {
  return frame(RST_STREAM, 0, stream, uint32(code));
}

/** Returns the complete frames of a stream. */
export function framesOf(text: string, stream: number): { type: number; flags: number; payload: string }[] {
  const frames = [];
  for (let at = 0, end; (end = at + 9 + numberOf(text.slice(at, at + 3))) <= text.length; at = end) {
    if (numberOf(text.slice(at + 5, at + 9)) !== stream) continue;
    frames.push({ type: text.charCodeAt(at + 3), flags: text.charCodeAt(at + 4), payload: text.slice(at + 9, end) });
  }
  return frames;
}

export function numberOf(bytes: string): number {
  return [...bytes].reduce((number, byte) => 256 * number + byte.charCodeAt(0), 0);
}
