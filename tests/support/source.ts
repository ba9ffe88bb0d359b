// A small TypeScript tokenizer, for source checks that must ignore comments and string contents.

/** An identifier, a quoted string or a punctuation character, with its 1-based line number. */
export interface Token {
  readonly text: string;
  readonly line: number;
}

/** Tokens after which a slash starts a regular expression instead of a division. */
const BEFORE_REGEX = /^(?:[(,=:[!&|?{};+\-*%~^<>]|return|typeof|case|in|of|void|delete|throw)$/;

/** Captures space or a comment, a name, a string, or a regular expression. Named groups would be much slower. */
const PATTERN = new RegExp(
  [
    /(\s+|\/\/[^\n]*|\/\*[^]*?\*\/)/,
    /([A-Za-z_$#][\w$]*|\d[\w.]*)/,
    /("(?:[^"\\\n]|\\[^])*"|'(?:[^'\\\n]|\\[^])*')/,
    /(\/(?![*\/])(?:[^\/\\\n[]|\\.|\[(?:[^\]\\\n]|\\.)*\])+\/[a-z]*)/,
    /[^]/,
  ].map((part) => part.source).join("|"),
  "gy",
);

/** Drops comments, and tokenizes the `${}` expressions of template literals. */
export function tokensOf(source: string): Token[] {
  const tokens: Token[] = [];
  /** The brace depth inside each open template literal. */
  const templates: number[] = [];
  let line = 1;
  let at = 0;

  function push(text: string): void {
    tokens.push({ text, line });
  }

  function take(text: string): void {
    at += text.length;
    if (text.includes("\n")) line += text.split("\n").length - 1;
  }

  /** Reads a template up to its end or its next `${`. */
  function template(): void {
    const [text] = /^(?:[^`\\$]|\\[^]|\$(?!\{))*/.exec(source.slice(at))!;
    take(text);
    if (source[at] === "`") {
      templates.pop();
      take("`");
    } else take("${");
  }

  while (at < source.length) {
    PATTERN.lastIndex = at;
    const [, space, name, text, regex] = PATTERN.exec(source)!;
    const character = source[at]!;
    if (space !== undefined) take(space);
    else if (name !== undefined || text !== undefined) {
      push(name ?? text!);
      take(name ?? text!);
    } else if (regex !== undefined && BEFORE_REGEX.test(tokens.at(-1)?.text ?? "(")) {
      push("/regex/");
      take(regex);
    } else if (character === "`") {
      push("`");
      take("`");
      templates.push(0);
      template();
    } else if (character === "}" && templates.at(-1) === 0) {
      take("}");
      template();
    } else {
      if (templates.length > 0 && character === "{") templates[templates.length - 1]!++;
      if (templates.length > 0 && character === "}") templates[templates.length - 1]!--;
      push(character);
      take(character);
    }
  }
  return tokens;
}

/** The specifiers that a file imports or exports from, each with its line. */
export function importsOf(tokens: readonly Token[]): Token[] {
  return tokens.flatMap(({ text, line }, i) => {
    const before = tokens[i - 1]?.text;
    const imports = before === "from" || before === "import" || (before === "(" && tokens[i - 2]?.text === "import");
    return imports && /^["']/.test(text) ? [{ text: text.slice(1, -1), line }] : [];
  });
}

/** Returns the specifiers that load with a file, which leaves out `import type` and `import()`. */
export function eagerImportsOf(source: string): string[] {
  const words = tokensOf(source).map(({ text }) => text);
  return words.flatMap((word, at) => {
    if (!word.startsWith('"') || !["from", "import"].includes(words[at - 1]!)) return [];
    const keyword = words.findLastIndex((earlier, index) => index < at && ["import", "export"].includes(earlier));
    return words[keyword + 1] === "type" ? [] : [word.slice(1, -1)];
  });
}

export const ROOT = new URL("../../", import.meta.url);

/** Returns the TypeScript files under a folder, by their paths from the root. The manual's examples are left out. */
export function sourceFiles(folder = "src"): Map<string, string> {
  const files = new Map<string, string>();
  for (const { name, isDirectory } of Deno.readDirSync(new URL(folder, ROOT))) {
    const path = `${folder}/${name}`;
    if (path === "src/docs") continue;
    if (isDirectory) { for (const [inner, text] of sourceFiles(path)) files.set(inner, text); }
    else if (name.endsWith(".ts")) files.set(path, Deno.readTextFileSync(new URL(path, ROOT)));
  }
  return files;
}
