// Selects among the documents of a YAML or .properties file, which Spring Boot uses for its profiles.
import { excerpt } from "../../system/config/json_document.ts";
import type { Collector } from "./collector.ts";

export interface DocumentOptions {
  /** The numbers or profiles of the documents to read, separated by commas. */
  readonly document?: string | undefined;
}

/** Limits a document to some profiles. Spring Boot used `spring.profiles` before version 2.4. */
export const PROFILE_KEY = /^spring[./](profiles|config[./]activate[./]on[-_]?profile)(\[\d*\])?$/i;
const MAX_LISTED = 20;

/**
 * Yields each document with a filter, through which the caller must pass all its keys before it takes the next one.
 * With `--document`, the last document that has a property wins, as in Spring. Profile keys are then left out, because
 * they would apply one document's condition to all keys under the prefix.
 */
export function* withKeyFilters<T>(
  documents: readonly T[],
  options: DocumentOptions,
): Generator<readonly [document: T, isWanted: (key: string) => boolean], void> {
  if (options.document === undefined) return yield* documents.map((document) => [document, () => true] as const);
  const owners = new Map<string, T>();
  for (const document of documents.toReversed()) {
    yield [document, (key) => {
      // For Spring, nested and dotted names are the same, and a list such as a[0], a[1] is replaced as a whole.
      const property = key.replaceAll("/", ".").replace(/\[\d+\].*/, "");
      if (!owners.has(property)) owners.set(property, document);
      return owners.get(property) === document && !PROFILE_KEY.test(key);
    }];
  }
}

/**
 * Returns whether to read each document. `conditions` has the values of each document's profile keys. `merging` tells
 * the user what the format does with several documents if none is selected.
 */
export function selectDocuments(
  conditions: string[][],
  keys: Collector,
  { document }: DocumentOptions,
  merging: string,
): boolean[] {
  const profiles = conditions.map((values) => values.flatMap(splitNames).filter((name) => name !== ""));
  const hasProfiles = profiles.some((names) => names.length > 0);
  const contents = hasProfiles ? describe(profiles) : `it has ${profiles.length}, numbered from 1`;
  if (document === undefined) {
    if (profiles.length > 1) keys.conflictAdvice = "import one --document, or name several so that later values win";
    const advice = hasProfiles
      ? `. They are Spring profiles (${contents}): select one with --document. ` +
        "Spring Cloud Consul reads shared keys from config/APP/, and a profile from config/APP,PROFILE/"
      : ": to select some, add --document with their numbers";
    if (profiles.length > 1) keys.warn(0, `its ${profiles.length} documents are ${merging}${advice}`);
    return profiles.map(() => true);
  }
  const wanted = splitNames(document);
  const isNumber = (name: string) => /^\d+$/.test(name);
  const matches = (name: string, at: number) => isNumber(name) ? Number(name) === at + 1 : profiles[at]!.includes(name);
  if (!wanted.every(isNumber) && /[!&|()]/.test(profiles.join())) {
    keys.refuse(0, `--document cannot evaluate profile expressions (${contents}): select by number`);
  }
  const missing = wanted.find((name) => !profiles.some((_, at) => matches(name, at)));
  if (missing !== undefined) keys.refuse(0, `it has no document ${excerpt(missing)} (${contents}): check --document`);
  return profiles.map((_, at) => wanted.some((name) => matches(name, at)));
}

function splitNames(text: string): string[] {
  return text.split(",").map((name) => name.trim());
}

/** Example: `1: shared, 2: "dev"`. */
function describe(profiles: string[][]): string {
  const listed = profiles.slice(0, MAX_LISTED).map((names) => names.length > 0 ? excerpt(names.join()) : "shared");
  return listed.map((text, at) => `${at + 1}: ${text}`).join(", ") + (profiles.length > MAX_LISTED ? ", ..." : "");
}
