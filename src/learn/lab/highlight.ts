// Syntax highlighting for the excerpts. They are formatted TypeScript, in which no token but a comment spans lines.

export interface Token {
  /** `null` for plain text. */
  readonly kind: "comment" | "string" | "keyword" | "literal" | "call" | null;
  readonly text: string;
}

const KEYWORDS =
  "as|class|const|else|export|extends|for|from|function|get|if|import|let|new|of|override|protected|return|super|this|" +
  "throw|type|while";

const TOKEN = new RegExp(
  [
    String.raw`(?<comment>//.*|/\*.*|^\s*\*.*)`,
    String.raw`(?<string>"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\x60[^\x60]*\x60)`,
    // After a dot or before a colon, a keyword is the name of a property.
    String.raw`(?<keyword>(?<!\w\.)(?:${KEYWORDS})\b(?![:,]))`,
    String.raw`(?<literal>(?:null|undefined|true|false|\d[\d_.]*)\b)`,
    String.raw`(?<call>#?\w+(?=\())`,
    String.raw`#?\w+|.`,
  ].join("|"),
  "g",
);

/** Splits a line into tokens, which add up to the line. */
export function tokensOf(line: string): Token[] {
  return [...line.matchAll(TOKEN)].map(({ 0: text, groups }) => ({
    kind: Object.keys(groups!).find((kind) => groups![kind] !== undefined) as Token["kind"] ?? null,
    text,
  }));
}
