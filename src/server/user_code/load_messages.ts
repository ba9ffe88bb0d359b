// Translates Deno's messages about a module that cannot be loaded. The executable's differ from those of `deno run`.
import { normalize, parse } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { PORTING_ADVICE } from "../../machine/program.ts";
import { quoted } from "../../system/platform/shell.ts";
import { relativeImports } from "../host/source_hash.ts";
import { linesOf, type Place, placeAt } from "./user_sources.ts";

interface LoadMessage {
  readonly reason: string;
  /** Where the mistake is, if the message says so. */
  readonly place: Place | null;
  /** Recognizes the line of the mistake, for a message without a place. */
  readonly isCulprit?: (line: string, file: string) => boolean;
}

const HOW_TO_BUNDLE = "The executable cannot download npm: or jsr: packages. Import the package from node_modules " +
  "by its plain name, or bundle your file with `deno bundle`, and use the bundle instead.";

const HOW_TO_INSTALL = "A package needs an import statement, not import(), and must be installed in the file's " +
  "project or listed in the imports of its deno.json. A relative path must start with ./ and end with .ts.";

/** A string in the format of Rust's `Debug`, which the executable uses for syntax errors. */
const RUST_STRING = String.raw`"((?:[^"\\]|\\.)*)"`;

/** V8's messages for a name that has to be ported: in an import, and in a call through a namespace or `require`. */
const REMOVED_EXPORT = [
  /does not provide an export named '(defineMachine|Values)'/,
  /\b(defineMachine)\)? is not a function/,
];

const NOT_DOWNLOADED = [/^Module not found: (?:jsr|npm):\/?(@?[^@\s]+)/, /^Could not find constraint '(@?[^@']+)/];
const MISSING_PACKAGE = [...NOT_DOWNLOADED, /^(?:Error: )?Import "([^"]+)" not a dependency/];

/** Returns whether a message reports an `npm:` or `jsr:` specifier as missing. */
export function needsDownload(message: string): boolean {
  return NOT_DOWNLOADED.some((pattern) => pattern.test(message));
}

/** Returns the name of the package that a message reports as missing, if any. */
export function missingPackage(message: string): string | undefined {
  return firstCapture(MISSING_PACKAGE, message);
}

function firstCapture(patterns: readonly RegExp[], text: string): string | undefined {
  return patterns.map((pattern) => pattern.exec(text)?.[1]).find((name) => name !== undefined);
}

/** Returns the command that bundles a file with all its imports, except those that the executable provides. */
export function bundleCommand(path: string): string {
  const external = ["@paxos/paxos", "@paxos/paxos/*", "@paxos/client/machine"].map((name) => `--external=${name}`);
  const { dir, name, base } = parse(normalize(path));
  const command = ["deno", "bundle", ...external, "-o", `${name}.bundle.mjs`, base].map(quoted).join(" ");
  // The bundler looks for the project from its working directory.
  return dir === "" ? command : `(cd ${quoted(dir)} && ${command})`;
}

/** Returns the plain form of a message. One that is not recognized is returned as it is. */
export function readLoadMessage(message: string, isExecutable: boolean = Deno.build.standalone): LoadMessage {
  if (message.includes("ParseDiagnosticInner {")) return readParseDiagnostic(message);
  const plain = stripVTControlCharacters(message);
  const [suffix = "", url, line] = /\sat (file:\/\/.*):(\d+):\d+\s*$/.exec(plain) ?? [];
  const place = url === undefined ? null : placeAt(url, Number(line));
  return { ...explain(plain.slice(0, plain.length - suffix.length).trim(), isExecutable), place };
}

function explain(text: string, isExecutable: boolean): Omit<LoadMessage, "place"> {
  if (text.startsWith("SyntaxError: ")) return { reason: syntaxError(text.split("\n")[0]!.slice(13)) };
  const removed = firstCapture(REMOVED_EXPORT, text);
  if (removed !== undefined) {
    return {
      reason: `${removed} is not part of the library: ${PORTING_ADVICE}.`,
      isCulprit: (line) => line.includes(removed),
    };
  }
  const name = missingPackage(text);
  if (name !== undefined) {
    const advice = isExecutable && needsDownload(text) ? HOW_TO_BUNDLE : HOW_TO_INSTALL;
    const isCulprit = (line: string) => /\b(from|import)\b/.test(line) && line.includes(name);
    return { reason: `cannot import "${name}". ${advice}`, isCulprit };
  }
  const [, url] = /^Module not found:? "?(file:\/\/[^"\n]*)/.exec(text) ?? [];
  const missing = url === undefined ? undefined : placeAt(url, 1)?.file;
  if (missing !== undefined) {
    const isCulprit = (line: string, file: string) => relativeImports(line, file).includes(missing);
    return { reason: `cannot import ${missing}: no such file. An import needs the file's extension.`, isCulprit };
  }
  const [denial, variable = ""] = /^Requires env access(?: to "([^"]*)")?/.exec(text) ?? [];
  if (denial !== undefined) {
    const [program, main] = isExecutable ? ["the executable", "CHECKOUT/main.ts"] : ["paxos", quoted(Deno.mainModule)];
    const reason = `${program} cannot read the environment${variable && ` variable ${variable}`}. ` +
      "Import the setting from a relative TypeScript or JSON file instead. " +
      `If a package reads it, start paxos with all permissions: deno run -A --unstable-net ${main}`;
    return { reason, isCulprit: (line) => /\benv\b/.test(line) && line.includes(variable) };
  }
  if (/\bJSON\b/.test(text)) return { reason: text, isCulprit: importsInvalidJson };
  return { reason: text };
}

function importsInvalidJson(line: string, file: string): boolean {
  try {
    for (const path of relativeImports(line, file)) if (path.endsWith(".json")) JSON.parse(linesOf(path).join("\n"));
    return false;
  } catch {
    return true;
  }
}

/** Drops the parser's list of everything that may start a type or an expression. */
function syntaxError(detail: string): string {
  return `syntax error: ${detail.replace(/\. Expected .{60,}$/, "").replace("'<eof>'", "the end of the file")}`;
}

function readParseDiagnostic(message: string): LoadMessage {
  const field = (pattern: string) => new RegExp(pattern, "s").exec(message)?.[1];
  const kind = field(String.raw`\) \}, kind: (.*?), source: SourceTextInfo \{`);
  const reason = kind === undefined ? "syntax error" : syntaxError(describeKind(kind));
  const path = field(`, path: ${RUST_STRING}`);
  const offset = field(String.raw`SourceRange \{ start: SourcePos\((\d+)\)`);
  const text = field(String.raw`StartSourcePos\(\d+\), text: ${RUST_STRING}`);
  if (path === undefined || offset === undefined || text === undefined) return { reason, place: null };
  // The offset counts bytes of the text in the message, which unlike the file may have lost its byte order mark.
  const bytes = new TextEncoder().encode(unescapeRust(text).trimEnd());
  const line = 1 + bytes.subarray(0, Number(offset)).filter((byte) => byte === 0x0a).length;
  return { reason, place: placeAt(`file://${unescapeRust(path)}`, line) };
}

/** Describes a variant of the parser's `SyntaxError` enumeration, such as `Expected("}", "<eof>")`. */
function describeKind(kind: string): string {
  const [name = ""] = /^\w*/.exec(kind)!;
  const [first, second] = [...kind.matchAll(new RegExp(RUST_STRING, "g"))].map(([, text]) => unescapeRust(text!));
  if (name === "Expected" && second !== undefined) return `Expected '${first}', got '${second}'`;
  if (name === "Unexpected" && second !== undefined) return `Unexpected token \`${first}\`. Expected ${second}`;
  if (name === "Eof") return "Unexpected end of the file";
  if (name === "TS1109") return "Expression expected";
  if (name === "TS1005") return "Expected a semicolon or another separator";
  const words = name.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
    .replace(/\bstr lit\b/, "string").replace(/\btpl\b/, "template").replace(/\bident\b/, "identifier");
  return first === undefined ? words : `${words} '${first}'`;
}

function unescapeRust(text: string): string {
  const named: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", 0: "\0" };
  return text.replace(
    /\\(?:u\{(10[0-9a-f]{4}|[0-9a-f]{1,5})\}|(.))/gs,
    (_, code?: string, letter: string = "") =>
      code === undefined ? named[letter] ?? letter : String.fromCodePoint(parseInt(code, 16)),
  );
}
