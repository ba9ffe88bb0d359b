/**
 * Matches a name with an escape, but none within a string that holds JSON. It looks back from the colon, because colons
 * are much rarer than escapes.
 */
const ESCAPED_NAME = /:(?<=(?<!\\)(?:\\\\)*\\.[^"\\]*"\s*:)/;

/**
 * Replaces `JSON.parse` wherever users choose the names of properties. V8 can take a name with an escape for another
 * one that it has seen, such as `a"` for `a\` (V8 issue 521080746). So such a text is parsed with plain names, and gets
 * its own back afterwards.
 */
export function fromJson<T = unknown>(text: string): T {
  const value = JSON.parse(text);
  if (!text.includes("\\") || !ESCAPED_NAME.test(text)) return value;
  const names: string[] = [];
  // With the escapes masked, every quote begins or ends a string.
  const plain = text.replace(/\\./g, "__").replace(/("[^"]*")(\s*:)?/g, (_, masked: string, colon, at: number) => {
    const string = text.slice(at, at + masked.length);
    return colon ? `"_${names.push(JSON.parse(string)) - 1}":` : string;
  });
  const root = { value: JSON.parse(plain) };
  // A reviver would overflow the stack on a deep value.
  const parents: Record<string, unknown>[] = [root];
  const renamed = (item: object) => Object.entries(item).map(([name, field]) => [names[Number(name.slice(1))], field]);
  for (const parent of parents) {
    for (const [name, item] of Object.entries(parent)) {
      if (item instanceof Object) {
        parents.push(parent[name] = Array.isArray(item) ? item : Object.fromEntries(renamed(item)));
      }
    }
  }
  return root.value;
}

/** No message or call has more levels than this. A short text is cheap to parse whatever it holds. */
const DEEP_TEXT = { levels: 1000, minUnits: 65_536 };

/** Parses a text from outside. Returns `null` if it is not JSON, or too deep to be worth parsing. */
export function tryParse(text: string): unknown {
  if (text.length >= DEEP_TEXT.minUnits && isDeeperThan(text, DEEP_TEXT.levels)) return null;
  try {
    return fromJson(text);
  } catch {
    return null;
  }
}

const [QUOTE, BACKSLASH, OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [...'"\\[]{}'].map((c) => c.charCodeAt(0));

/** Checks the nesting of a text before it is parsed, which takes about 100 bytes of memory for each level. */
export function isDeeperThan(text: string, levels: number): boolean {
  // Each level takes two characters.
  if (text.length <= 2 * levels) return false;
  for (let at = 0, depth = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit === QUOTE) at = endOfString(text, at);
    else if (unit === CLOSE_LIST || unit === CLOSE_OBJECT) depth--;
    else if ((unit === OPEN_LIST || unit === OPEN_OBJECT) && ++depth > levels) return true;
  }
  return false;
}

/** Returns whether the lists and objects of a text have more than about `parts` members together. */
export function hasMoreParts(text: string, parts: number): boolean {
  for (let at = 0, commas = 0; at < text.length; at++) {
    if (text[at] === '"') at = endOfString(text, at);
    else if (text[at] === "," && ++commas > parts) return true;
  }
  return false;
}

/** Returns the position of the closing quote, which is the first after an even number of backslashes. */
function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end !== -1; end = text.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(end - backslashes - 1) === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return end;
  }
  return text.length;
}

/** Few texts have a number with 16 digits or an exponent, and only those need a closer look. */
const LARGE_NUMBER = /(?:^|[\s[:,])-?\d(?:\d{15}|[\d.]*[eE])/;

/**
 * Returns whether parsing valid JSON would round a whole number, or turn a number into `Infinity`. A number passes if
 * it would be written with the same digits again, as any from `JSON.stringify` is.
 */
export function roundsNumber(text: string): boolean {
  if (!LARGE_NUMBER.test(text)) return false;
  const withoutStrings = text.replace(/\\./g, "").replace(/"[^"]*"/g, "");
  for (const [written] of withoutStrings.matchAll(/\d[\d.eE+-]*/g)) {
    const number = Number(written);
    if (number <= Number.MAX_SAFE_INTEGER) continue;
    if (number === Infinity) return true;
    const digits = number.toExponential().replace(/\.|e.*/g, "");
    if (/^\d+$/.test(written) && written !== digits.padEnd(written.length, "0")) return true;
  }
  return false;
}
