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

/** Returns `null` if the text is not JSON. */
export function tryParse(text: string): unknown {
  try {
    return fromJson(text);
  } catch {
    return null;
  }
}
