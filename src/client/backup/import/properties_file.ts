// Reads a .properties file as java.util.Properties.load does; tests/long/properties_test.ts compares the two.
import type { Collector } from "./collector.ts";

const KEY = /^([^=: \t\f]*)[ \t\f]*[=:]?[ \t\f]*/;
const ESCAPES: Readonly<Record<string, string>> = { t: "\t", n: "\n", f: "\f", r: "\r" };

export function readProperties(text: string, keys: Collector): void {
  const values = new Map<string, { line: number; value: string }>();
  let joined = "";
  let line = 0;
  // The added line ends a continuation at the end of the file.
  for (const [index, indented] of [...text.split(/\r\n|\r|\n/), ""].entries()) {
    const part = indented.replace(/^[ \t\f]+/, "");
    if (joined === "" && /^([#!]|$)/.test(part)) continue;
    if (joined === "") line = index + 1;
    const continues = part.replaceAll("\\\\", "").endsWith("\\");
    joined += continues ? part.slice(0, -1) : part;
    if (continues) continue;
    // An escaped character does not end the key.
    const [start, name] = KEY.exec(joined.replace(/\\[^]/g, "__"))!;
    const key = unescaped(joined.slice(0, name!.length), line, keys);
    const written = joined.slice(start.length);
    const value = unescaped(written, line, keys);
    const earlier = values.get(key);
    if (/^[A-Za-z]:\\[^\\u]/.test(written)) keys.warn(line, `the path in ${key} loses its backslashes: double them`);
    if (earlier && earlier.value !== value) {
      keys.warn(line, `the value of ${key} replaces that of line ${earlier.line}`);
    }
    values.set(key, { line, value });
    joined = "";
  }
  for (const [key, { line, value }] of values) keys.add(line, key, value);
}

function unescaped(text: string, line: number, keys: Collector): string {
  return text.replace(/\\(?:u([\da-fA-F]{4})|([^]))/g, (_, hex: string | undefined, character: string) => {
    if (character === "u") keys.refuse(line, "a \\u lacks its four hexadecimal digits: write a backslash as \\\\");
    return hex === undefined ? ESCAPES[character] ?? character : String.fromCharCode(parseInt(hex, 16));
  });
}
