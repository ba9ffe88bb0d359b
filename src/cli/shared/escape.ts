// Makes text safe for a terminal, and adds colours if wanted.

/**
 * Escapes everything that could control a terminal: control characters (C0, DEL, C1), line separators, bidirectional controls and lone
 * surrogates. The result is a single line.
 */
export function escapeForTerminal(text: string): string {
  return text.replace(/[\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]/gu, (character) => {
    const escaped = JSON.stringify(character).slice(1, -1);
    return escaped === character ? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}` : escaped;
  });
}

/** Functions that add a colour, or return the text unchanged if colours are off. */
export interface Colours {
  green(text: string): string;
  red(text: string): string;
  dim(text: string): string;
}

/** Returns colours for a terminal, unless the environment variable `NO_COLOR` is set. */
export function colours(isTerminal: boolean, noColor: string | undefined): Colours {
  const style = (code: number) => (text: string) => isTerminal && !noColor ? `\x1b[${code}m${text}\x1b[0m` : text;
  return { green: style(32), red: style(31), dim: style(2) };
}
