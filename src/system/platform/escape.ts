// Makes text safe for a terminal, and adds colours if wanted.

/** C0, DEL and C1, lone surrogates, line separators and bidirectional controls. */
const CONTROLS = /[\p{Cc}\p{Cs}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu;

/**
 * Stands for the start of a colour sequence until the text is written. It is random, so that no value can contain it.
 */
let colourMark: string | undefined;

/** Escapes everything that could control a terminal, as JSON does. The result is a single line. */
export function escapeForTerminal(text: string): string {
  return text.replace(CONTROLS, escapeCharacter);
}

/**
 * Keeps a key or value on one line. A pipe gets the direction marks, which are part of ordinary Arabic and Hebrew text.
 */
export function escapeLine(text: string, isTerminal: boolean): string {
  return isTerminal ? escapeForTerminal(text) : text.replace(/[^\u061c\u200e\u200f]+/g, escapeForTerminal);
}

/**
 * Returns what to send to a terminal: newlines, tabs and the colours of `colours` take effect, and other controls are
 * escaped. The output of `JSON.stringify` has those only inside strings, so it keeps its meaning.
 */
export function renderForTerminal(text: string): string {
  const escapeUnlessLayout = (character: string) => "\n\t".includes(character) ? character : escapeCharacter(character);
  const safe = text.replace(CONTROLS, escapeUnlessLayout);
  return colourMark === undefined ? safe : safe.replaceAll(colourMark, "\x1b[");
}

function escapeCharacter(character: string): string {
  const escaped = JSON.stringify(character).slice(1, -1);
  return escaped === character ? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}` : escaped;
}

/** Functions that add a colour, or return the text unchanged if colours are off. */
export interface Colours {
  green(text: string): string;
  red(text: string): string;
  dim(text: string): string;
}

/**
 * Returns colours for a terminal, unless the environment variable `NO_COLOR` is set. Print the results through
 * `Terminal`.
 */
export function colours(isTerminal: boolean, noColor: string | undefined): Colours {
  const mark = isTerminal && !noColor ? colourMark ??= crypto.randomUUID() : null;
  const style = (code: number) => (text: string) => mark === null ? text : `${mark}${code}m${text}${mark}0m`;
  return { green: style(32), red: style(31), dim: style(2) };
}
