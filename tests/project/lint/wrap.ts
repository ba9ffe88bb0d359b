// Wraps comments, which `deno fmt` leaves as they are.

/** Matches a line that begins a new paragraph: a tag, a list item, a table row or a directive. */
const PARAGRAPH_START = /^(@\w|[-*|] |\d+\. |deno-\w+-ignore)/;
/** A word, or a span that must stay on one line. */
const WORD = /(?:`[^`]{1,60}`|\{@link [^}]*\}|\S)+/g;

/**
 * Refills each paragraph from its first line that exceeds `width`. The lines have no comment markers. Code blocks and
 * tables stay as they are, because only their author knows where they may break.
 */
export function wrapped(lines: readonly string[], width: number): string[] {
  const result: string[] = [];
  let isInCode = false;
  for (let at = 0; at < lines.length; at++) {
    let text = lines[at]!;
    if (text.startsWith("```")) isInCode = !isInCode;
    if (text.length <= width || isInCode || text.startsWith("|") || /\S {2}/.test(text)) {
      result.push(text);
      continue;
    }
    const [marker] = /^ *(?:[-*] |\d+\. )?/.exec(text)!;
    const indent = " ".repeat(marker.length);
    while (continuesParagraph(lines[at + 1], indent)) text += ` ${lines[++at]}`;
    const filled = fill(text.slice(marker.length), width - marker.length);
    result.push(...filled.map((line, index) => (index === 0 ? marker : indent) + line));
  }
  return result;
}

function continuesParagraph(line: string | undefined, indent: string): boolean {
  if (line === undefined || !line.startsWith(indent)) return false;
  const text = line.slice(indent.length);
  return /^\S/.test(text) && !text.startsWith("```") && !PARAGRAPH_START.test(text);
}

function fill(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const [word] of text.matchAll(WORD)) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= width) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}
