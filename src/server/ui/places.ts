// The URL's fragment says what each panel shows. A link changes the part of one panel, and keeps the others.
import { encodeQuery, type Query } from "./api.ts";

const PARTS = {
  keys: ["prefix", "key", "cursor"],
  leases: ["leases"],
  timers: ["kind", "name", "state", "from"],
  collections: ["collection", "search", "pages", "item"],
} as const;

export type Part = keyof typeof PARTS;
export type Place<Name extends Part> = Readonly<Record<typeof PARTS[Name][number], string | null>>;

function fragment(): URLSearchParams {
  return new URLSearchParams(location.hash.slice(1));
}

export function placeOf<Name extends Part>(part: Name): Place<Name> {
  const given = fragment();
  return Object.fromEntries(PARTS[part].map((name) => [name, given.get(name)])) as Place<Name>;
}

/** Returns the present fragment, in which `place` replaces the whole part that its names belong to. */
export function fragmentWith(place: Query): string {
  const part: readonly string[] = Object.values(PARTS).find((names) => names.some((name) => name in place))!;
  const others = [...fragment()].filter(([name]) => !part.includes(name));
  return `#${encodeQuery({ ...Object.fromEntries(others), ...place })}`;
}
