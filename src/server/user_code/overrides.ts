// Looks for mistakes in the methods with which a user's class overrides those of a node.
import { findInSources, formatPlace } from "./user_sources.ts";

type Class = { readonly prototype: object };

export function asyncWarnings(nodeClass: Class, path: string): string[] {
  return overridesOf(nodeClass, path).filter(({ source }) => /^async\b/.test(source)).map(({ name, place }) =>
    `${place}: ${name} is async, but the node never waits for it, so the code after an await runs too late. ` +
    "Remove async, and wait with this.out.setTimer(name, delayMs)."
  );
}

/** Returns a hint for each method that replaces code of the node without calling it. */
export function superHints(nodeClass: Class, path: string): string[] {
  return overridesOf(nodeClass, path)
    .filter(({ source, inherited }) => !/\bsuper\b/.test(withoutComments(source)) && hasStatements(inherited))
    .map(({ name, place }) => `${place}: ${name} does not call super.${name}(), so the inherited method never runs.`);
}

interface Override {
  readonly name: string;
  /** `FILE:LINE` */
  readonly place: string;
  readonly source: string;
  /** The source of the overridden method. */
  readonly inherited: string;
}

/** A function does not know its file, so a method counts as the user's if the user's files define that name. */
function overridesOf(nodeClass: Class, path: string): Override[] {
  const sources = new Map<string, string[]>();
  for (let layer = nodeClass.prototype; layer !== Object.prototype && layer; layer = Object.getPrototypeOf(layer)) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(layer))) {
      if (typeof value !== "function" || name === "constructor" || !/^\w+$/.test(name)) continue;
      sources.set(name, [...sources.get(name) ?? [], String(value)]);
    }
  }
  return [...sources].flatMap(([name, [source, inherited]]) => {
    if (source === undefined || inherited === undefined) return [];
    const definition = new RegExp(String.raw`(^|[{};])\s*((public|protected|override|async)\s+)*${name}\s*\(.*\{`);
    const place = findInSources(path, (line) => definition.test(line));
    return place === null ? [] : [{ name, place: formatPlace(place, path), source, inherited }];
  });
}

function withoutComments(source: string): string {
  return source.replace(/\/\/.*|\/\*[^]*?\*\//g, "");
}

/** A method that is empty or only returns a value is meant to be replaced. */
function hasStatements(source: string): boolean {
  return !/^[^{]*\{\s*(\}$|return\b)/.test(withoutComments(source));
}
