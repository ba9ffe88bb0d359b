// Reads a .properties file as java.util.Properties.load does; tests/long/properties_test.ts compares the two.
import type { Collector } from "./collector.ts";
import { type DocumentOptions, PROFILE_KEY, selectDocuments, withKeyFilters } from "./documents.ts";

const KEY = /^([^=: \t\f]*)[ \t\f]*[=:]?[ \t\f]*/;
const ESCAPES: Readonly<Record<string, string>> = { t: "\t", n: "\n", f: "\f", r: "\r" };

type Property = Readonly<{ line: number; key: string; value: string; written: string }>;

export function readProperties(text: string, keys: Collector, options: DocumentOptions): void {
  // The added line ends a continuation at the end of the file.
  const lines = [...text.split(/\r\n|\r|\n/), ""];
  let documents = parseDocuments(lines, keys);
  const profiles = documents.map((all) => all.filter(({ key }) => PROFILE_KEY.test(key)).map(({ value }) => value));
  // Without profiles, a separator may be just a comment, so it causes no warning.
  if (options.document !== undefined || profiles.flat().length > 0) {
    const selected = selectDocuments(profiles, keys, options, "merged, and later values replace earlier ones");
    documents = documents.filter((_, index) => selected[index]);
    const ignored = lines.findIndex((line, index) => /^[#!]---$/.test(line.trim()) && !isSeparator(lines, index));
    if (ignored >= 0) keys.warn(ignored + 1, "this line ends no document, because it is indented or next to a comment");
  }
  const values = new Map<string, { line: number; value: string }>();
  const wanted = withKeyFilters(documents, options).flatMap(([all, isWanted]) =>
    all.filter(({ key }) => isWanted(key))
  );
  for (const { line, key, value, written } of wanted) {
    const earlier = values.get(key);
    if (/^[A-Za-z]:\\[^\\u]/.test(written)) {
      keys.reject(line, `the path in ${key} would lose its backslashes: double them`);
    }
    if (earlier && earlier.value !== value) {
      keys.warn(line, `the value of ${key} replaces that of line ${earlier.line}`);
    }
    values.set(key, { line, value });
  }
  for (const [key, { line, value }] of values) keys.add(line, key, value);
}

function parseDocuments(lines: readonly string[], keys: Collector): Property[][] {
  const documents: Property[][] = [[]];
  let joined = "";
  let line = 0;
  for (const [index, indented] of lines.entries()) {
    if (joined === "" && isSeparator(lines, index)) documents.push([]);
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
    documents.at(-1)!.push({ line, key, value: unescaped(written, line, keys), written });
    joined = "";
  }
  return documents.filter((properties) => properties.length > 0);
}

/** In Spring Boot, `#---` or `!---` ends a document, unless it is next to a comment with the same first character. */
function isSeparator(lines: readonly string[], index: number): boolean {
  const mark = /^([#!])---[ \t\f]*$/.exec(lines[index]!)?.[1];
  return mark !== undefined && ![lines[index - 1], lines[index + 1]].some((line) => line?.trimStart().startsWith(mark));
}

function unescaped(text: string, line: number, keys: Collector): string {
  return text.replace(/\\(?:u([\da-fA-F]{4})|([^]))/g, (_, hex: string | undefined, character: string) => {
    if (character === "u") keys.refuse(line, "a \\u lacks its four hexadecimal digits: write a backslash as \\\\");
    return hex === undefined ? ESCAPES[character] ?? character : String.fromCharCode(parseInt(hex, 16));
  });
}
