// Reads a .env file. There is no standard, so it refuses what shells, Docker Compose and the dotenv libraries read differently.
// The parsers of the runtime and of @std guess instead, and skip the lines that they cannot read.
import type { Collector } from "./collector.ts";

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", '"': '"', "\\": "\\", $: "$" };
const QUOTE_IT = "put the value in single quotes to keep it as it is";

/** Errors name no value, because these files hold secrets. */
export function readEnvFile(file: string, keys: Collector): void {
  const lines = file.split(/\r\n|\r|\n/);
  for (let index = 0; index < lines.length; index++) {
    const [line, text] = [index + 1, lines[index]!.trimStart()];
    if (text === "" || text.startsWith("#")) continue;
    const [start, name] = /^(?:export[ \t]+)?([\p{L}\p{N}_./-]+)[ \t]*=/u.exec(text) ??
      keys.refuse(line, "this line is not NAME=VALUE: correct it, or make it a comment with #");
    const refuse = (problem: string): never => keys.refuse(line, `the value of ${name} ${problem}`);
    const written = text.slice(start.length);
    const [quote] = written.trimStart();
    if (quote !== '"' && quote !== "'") {
      keys.add(line, name!, unquoted(written, refuse));
      continue;
    }
    const parts = [written.trimStart().slice(1)];
    let end: number;
    while ((end = closingQuote(parts.at(-1)!, quote)) === -1) {
      parts.push(lines[++index] ?? refuse(`has no closing ${quote}: add it`));
    }
    const last = parts.pop()!;
    if (!/^(\s*$|\s+#)/.test(last.slice(end + 1))) {
      refuse(`goes on after the ${quote} on line ${index + 1}: close each quote, and write \\" within double quotes`);
    }
    const content = [...parts, last.slice(0, end)].join("\n");
    keys.add(line, name!, quote === "'" ? content : doubleQuoted(content, refuse));
  }
}

type Refuse = (problem: string) => never;

function closingQuote(text: string, quote: string): number {
  for (let at = 0; at < text.length; at++) {
    if (text[at] === quote) return at;
    if (text[at] === "\\" && quote === '"') at++;
  }
  return -1;
}

function unquoted(written: string, refuse: Refuse): string {
  const value = written.split(/[ \t]#/, 1)[0]!.trim();
  if (/^[`“”„‘’«]/.test(value)) refuse(`begins with ${value[0]}: use straight quotes (' or ")`);
  if (value.includes("#")) refuse(`has a #, which some programs take for a comment: ${QUOTE_IT}`);
  if (/\s\\$/.test(value)) refuse(`continues on the next line in a shell only: ${QUOTE_IT}`);
  refuseVariables(value, refuse);
  return value;
}

function doubleQuoted(content: string, refuse: Refuse): string {
  if (/^[A-Za-z]:\\[^\\]/.test(content)) refuse(`is a Windows path, whose \\ would be an escape: ${QUOTE_IT}`);
  refuseVariables(content.replace(/\\[^]/g, " "), refuse);
  return content.replace(
    /\\([^])/g,
    (_, character: string) => ESCAPES[character] ?? refuse(`has a \\ that is no escape: ${QUOTE_IT}`),
  );
}

function refuseVariables(value: string, refuse: Refuse): void {
  if (/\$[\w{($]/.test(value)) refuse(`has a $, which some programs expand: write out the result, or ${QUOTE_IT}`);
}
