// Reads YAML by rewriting it as JSON with the same line numbers, so that both formats give the same keys and warnings.
import { JsonScanner } from "../json_scanner.ts";
import type { Collector } from "./collector.ts";
import { type DocumentOptions, PROFILE_KEY, selectDocuments, withKeyFilters } from "./documents.ts";
import { type NestedOptions, readNestedJson } from "./nested_json.ts";
import { aliasOf, COLLECTION_NAME, isPlain, markedLine, parseYaml, unmarked, type YamlNode } from "./yaml_parser.ts";

/** The size of a file, and roughly that of all its aliases' values together. */
export const MAX_YAML_UNITS = 4_000_000;
/** The least that an alias counts towards `MAX_YAML_UNITS`, because expanding even a short value takes time. */
const MIN_ALIAS_COST = 100;
const JSON_WORD = /^(true|false|-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?)$/;

type Members = Map<string, { readonly line: number; readonly value: YamlNode }>;

export function readYaml(text: string, keys: Collector, options: DocumentOptions & NestedOptions): void {
  const documents = [...new YamlFile(text.split(/\r\n|\r|\n/), keys).toJson(options)];
  for (const [{ json, line }, isWanted] of withKeyFilters(documents, options)) {
    const scanner = new JsonScanner([json].values(), keys.source);
    scanner.line = line;
    readNestedJson(scanner, keys, { ...options, isWanted });
  }
}

class YamlFile {
  #json = "";
  /** The line where `#json` ends. */
  #line = 1;
  #expandedUnits = 0;
  readonly #written = new Set<YamlNode>();

  constructor(private readonly lines: readonly string[], private readonly keys: Collector) {}

  /** Yields an object for each selected document, with the line on which that text begins. */
  *toJson(options: DocumentOptions): Generator<{ json: string; line: number }, void> {
    try {
      const documents = parseYaml(this.lines.join("\n"), this.keys).filter((document) => document !== null);
      // Check all documents, because a tab would hide the profile of one.
      for (const name of documents.filter(isMap).flatMap(Object.keys)) this.#checkIndentation(markedLine(name));
      const profiles = documents.map((document) => profilesOf(document));
      const selected = selectDocuments(profiles, this.keys, options, "merged only if no values conflict");
      for (const [index, document] of documents.entries()) {
        if (!selected[index]) continue;
        if (!isMap(document)) this.keys.refuse(0, `document ${index + 1} is a list or text: use lines of NAME: VALUE`);
        const line = this.#line;
        this.#json = "";
        this.#write(document, "");
        yield { json: this.#json, line };
      }
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.keys.refuse(this.#json ? this.#line : 0, "it is nested too deeply, or an alias contains itself: flatten it");
    }
  }

  /**
   * Appends the node as JSON, followed by `separator`. A comma after the last element is fine, because the scanner
   * allows it.
   */
  #write(written: YamlNode, separator: string): void {
    const node = this.#resolve(written);
    if (node instanceof Object) this.#written.add(node);
    if (node === null || typeof node === "string") this.#json += scalarJson(node);
    else if (Array.isArray(node)) {
      this.#json += "[";
      for (const element of node) this.#write(element, ",");
      this.#json += "]";
    } else {
      this.#json += "{";
      for (const [name, { line, value }] of this.#members(node, new Map())) {
        this.#json += `${"\n".repeat(Math.max(line - this.#line, 0))}${JSON.stringify(name)}:`;
        this.#line = Math.max(line, this.#line);
        this.#write(value, ",");
      }
      this.#json += "}";
    }
    this.#json += separator;
  }

  /** Adds the members that `all` lacks: first the map's own, then those that it merges with `<<`. */
  #members(map: Record<string, YamlNode>, all: Members): Members {
    const lines = new Map<string, number>();
    let merged: YamlNode = [];
    for (const [marked, value] of Object.entries(map)) {
      const name = unmarked(marked);
      const line = markedLine(marked) || this.#line;
      this.#checkIndentation(line);
      if (COLLECTION_NAME.test(marked)) this.keys.refuse(line, "a name is a map or list, as in {{ x }}: quote it");
      if (lines.has(name)) this.keys.refuse(line, `${name} is also on line ${lines.get(name)}: keep one of them`);
      lines.set(name, line);
      if (name === "<<" && isPlain(marked)) merged = this.#resolve(value);
      else if (!all.has(name)) all.set(name, { line, value });
    }
    for (const written of [merged].flat()) {
      const other = this.#resolve(written);
      if (!isMap(other)) this.keys.refuse(lines.get("<<")!, "<< can only merge maps: give it the alias of one");
      this.#members(other, all);
    }
    return all;
  }

  /** The parser takes a line that begins with a tab for one that is not indented. */
  #checkIndentation(line: number): void {
    if (/^ {0,200}[^\S ]/.test(this.lines[line - 1] ?? "")) {
      this.keys.refuse(line, "this line is indented with a tab or an invisible character: use spaces");
    }
  }

  #resolve(node: YamlNode): YamlNode {
    const alias = aliasOf(node);
    if (alias === null) return node;
    // Measure the target without the aliases inside it. Those are counted when they are resolved.
    const json = JSON.stringify(alias.target, (_, inner) => aliasOf(inner) ? null : inner);
    // The parser also yields an empty map or list if an anchor has no value, or has text or brackets on a later line.
    // Refuse those.
    if ((json === "{}" || json === "[]") && !this.#written.has(alias.target)) {
      this.keys.refuse(alias.line, "the anchor of this alias has no value on its line: write the value here");
    }
    this.#expandedUnits += Math.max(json.length, MIN_ALIAS_COST);
    if (this.#expandedUnits > MAX_YAML_UNITS) {
      this.keys.refuse(this.#line, `the aliases expand beyond ${MAX_YAML_UNITS} characters: use fewer of them`);
    }
    return alias.target;
  }
}

/** Returns the values of the profile keys in a node, whose names may be nested or joined with dots. */
function profilesOf(node: YamlNode, key = ""): string[] {
  if (isMap(node) && /^(spring|$)/i.test(key)) {
    return Object.entries(node).flatMap(([name, value]) => profilesOf(value, (key && `${key}.`) + unmarked(name)));
  }
  if (!PROFILE_KEY.test(key)) return [];
  return [aliasOf(node)?.target ?? node].flat().filter((value) => typeof value === "string").map(unmarked);
}

function isMap(node: YamlNode): node is Record<string, YamlNode> {
  return typeof node === "object" && node !== null && !Array.isArray(node);
}

function scalarJson(marked: string | null): string {
  const text = unmarked(marked ?? "");
  if (marked === null || (isPlain(marked) && ["", "~", "null", "Null", "NULL"].includes(text))) return "null";
  return isPlain(marked) && JSON_WORD.test(text) ? text : JSON.stringify(text);
}
