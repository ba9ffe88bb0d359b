// Finds and quotes lines in a user's files.
import { isAbsolute, relative, resolve, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { relativeImports } from "../host/source_hash.ts";

export interface Place {
  /** An absolute path. */
  readonly file: string;
  /** Counted from 1. */
  readonly line: number;
}

const OUR_SOURCE = new URL("../../", import.meta.url).href;
const PACKAGE = /\/node_modules\/|\/deno\/npm\//;
/** A bundle may have lines of any length. */
const MAX_QUOTED_LENGTH = 160;

/** Returns the innermost frame of the error's stack that is in the file `path` or in another file of the user. */
export function userFrame({ stack, message }: Pick<Error, "stack" | "message">, path: string): Place | null {
  // The message may quote another stack.
  for (const frame of String(stack).replace(message, "").split("\n")) {
    const [, url, line] = /^\s+at .*?(file:\/\/.*):(\d+):\d+\)?$/.exec(frame) ?? [];
    const place = url === undefined ? null : placeAt(url, Number(line));
    if (place === null) continue;
    const { href } = pathToFileURL(place.file);
    const isOurs = href.startsWith(OUR_SOURCE) || href === Deno.mainModule || PACKAGE.test(href);
    if (!isOurs || place.file === resolve(path)) return place;
  }
  return null;
}

/**
 * Returns whether the error's stack has a frame in this program's source, besides the client library, which users call
 * too.
 */
export function hasOurFrame({ stack, message }: Pick<Error, "stack" | "message">): boolean {
  const frames = String(stack).replace(message, "");
  return [OUR_SOURCE, decodeURI(OUR_SOURCE)].some((source) =>
    frames.replaceAll(`${source}client/`, "").includes(source)
  );
}

/**
 * Turns a node's warning that ends with a stack frame into `FILE:LINE: text`; `null` if it has no frame of the user.
 */
export function withPlaceFirst(warning: string, path: string): string | null {
  const [, text, frame] = /^(.*)( at (?:[^(]*\()?file:\/\/.*)$/s.exec(warning) ?? [];
  const place = frame === undefined ? null : userFrame({ stack: frame, message: "" }, path);
  return place === null ? null : `${formatPlace(place, path)}: ${text}`;
}

/** Returns the place in a `file:` URL; `null` if the URL is invalid. */
export function placeAt(url: string, line: number): Place | null {
  // Stack traces show some URLs decoded, so these characters may stand for themselves.
  const escaped = url.replace(/%(?![0-9a-f]{2})|[#?]/gi, encodeURIComponent);
  return ignoreErrors(() => ({ file: fileURLToPath(escaped), line }));
}

/** Returns the first matching line of the file, or of the files that it imports by relative paths. */
export function findInSources(path: string, matches: (line: string, file: string) => boolean): Place | null {
  const files = new Set([resolve(path)]);
  for (const file of files) {
    const lines = linesOf(file);
    const index = lines.findIndex((line) => !/^\s*(\/\/|\/?\*)/.test(line) && matches(line, file));
    if (index >= 0) return { file, line: index + 1 };
    for (const imported of relativeImports(lines.join("\n"), file)) {
      if (!pathToFileURL(imported).href.startsWith(OUR_SOURCE)) files.add(imported);
    }
  }
  return null;
}

/** Returns `FILE:LINE`, with the file spelled as the user spelled `path`. */
export function formatPlace({ file, line }: Place, path: string): string {
  if (file === resolve(path)) return `${path}:${line}`;
  const near = isAbsolute(path) ? file : relative(".", file);
  return `${near.startsWith(`..${sep}..${sep}`) ? file : near}:${line}`;
}

/** Returns the text of a line without its indentation; an empty string if it cannot be read. */
export function sourceLine({ file, line }: Place): string {
  const text = linesOf(file)[line - 1]?.trim().replaceAll("\t", " ") ?? "";
  return text.length <= MAX_QUOTED_LENGTH ? text : `${text.slice(0, MAX_QUOTED_LENGTH)}...`;
}

/** Returns the lines of a file; none if it cannot be read. */
export function linesOf(file: string): string[] {
  return ignoreErrors(() => Deno.readTextFileSync(file).split(/\r?\n/)) ?? [];
}
