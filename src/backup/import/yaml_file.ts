// Reads YAML by rewriting it as JSON with the same line numbers, so that both formats give the same keys and warnings.
import { JsonScanner } from "../../system/config/json_scanner.ts";
import type { Collector } from "./collector.ts";
import { type DocumentOptions, PROFILE_KEY, selectDocuments, withKeyFilters } from "./documents.ts";
import { type NestedOptions, readNestedJson } from "./nested_json.ts";
import { parseYaml, type YamlMap, type YamlMember, type YamlNode, type YamlScalar } from "./yaml_parser.ts";

const JSON_WORD = /^(true|false|-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?)$/;
const NULL_WORDS = ["", "~", "null", "Null", "NULL"];

export function readYaml(text: string, keys: Collector, options: DocumentOptions & NestedOptions): void {
  const documents = [...new YamlFile(text.replace(/\r\n?/g, "\n"), keys).toJson(options)];
  for (const [{ json, line }, isWanted] of withKeyFilters(documents, options)) {
    const scanner = new JsonScanner([json].values(), keys.source);
    scanner.line = line;
    readNestedJson(scanner, keys, { ...options, isWanted });
  }
}

class YamlFile {
  readonly #lines: readonly string[];
  #json = "";
  /** The line where `#json` ends. */
  #line = 1;

  constructor(private readonly text: string, private readonly keys: Collector) {
    this.#lines = text.split("\n");
  }

  /** Yields an object for each selected document, with the line on which that text begins. */
  *toJson(options: DocumentOptions): Generator<{ json: string; line: number }, void> {
    try {
      const documents = parseYaml(this.text, this.keys).filter((document) => !isNull(document));
      // Check all documents, because wrong indentation would hide the profile of one.
      for (const { line } of documents.flatMap((node) => node.kind === "map" ? node.members : [])) {
        this.#checkIndentation(line);
      }
      const profiles = documents.map((document) => profilesOf(document));
      const selected = selectDocuments(profiles, this.keys, options, "merged only if no values conflict");
      for (const [index, document] of documents.entries()) {
        if (!selected[index]) continue;
        if (document.kind !== "map") {
          this.keys.refuse(0, `document ${index + 1} is a list or text: use lines of NAME: VALUE`);
        }
        const line = this.#line;
        this.#json = "";
        this.#write(document, "");
        yield { json: this.#json, line };
      }
    } catch (error) {
      // The parser limits the depth of the text, but aliases can nest further.
      if (!(error instanceof RangeError)) throw error;
      this.keys.refuse(this.#json ? this.#line : 0, "it is nested too deeply: flatten it");
    }
  }

  /**
   * Appends the node as JSON, followed by `separator`. A comma after the last element is fine, because the scanner
   * allows it.
   */
  #write(node: YamlNode, separator: string): void {
    if (node.kind === "scalar") this.#json += scalarJson(node);
    else if (node.kind === "list") {
      this.#json += "[";
      for (const element of node.elements) this.#write(element, ",");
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
  #members(map: YamlMap, all: Map<string, YamlMember>): Map<string, YamlMember> {
    const lines = new Map<string, number>();
    let merged: readonly YamlNode[] = [];
    for (const member of map.members) {
      const { line, name: { text: name, isPlain }, value } = member;
      this.#checkIndentation(line);
      if (lines.has(name)) this.keys.refuse(line, `${name} is also on line ${lines.get(name)}: keep one of them`);
      lines.set(name, line);
      if (name === "<<" && isPlain) merged = asList(value);
      else if (!all.has(name)) all.set(name, member);
    }
    for (const other of merged) {
      if (other.kind !== "map") this.keys.refuse(lines.get("<<")!, "<< can only merge maps: give it the alias of one");
      this.#members(other, all);
    }
    return all;
  }

  /** To YAML, a no-break space from a web page is part of the name, so the line would move up a level. */
  #checkIndentation(line: number): void {
    if (/^ {0,200}[^\S \t]/.test(this.#lines[line - 1]!)) {
      this.keys.refuse(line, "this line is indented with an invisible character: use spaces");
    }
  }
}

/** Returns the values of the profile keys in a node, whose names may be nested or joined with dots. */
function profilesOf(node: YamlNode, key = ""): string[] {
  if (node.kind === "map" && /^(spring|$)/i.test(key)) {
    return node.members.flatMap(({ name, value }) => profilesOf(value, (key && `${key}.`) + name.text));
  }
  if (!PROFILE_KEY.test(key)) return [];
  return asList(node).flatMap((value) => value.kind === "scalar" ? [value.text] : []);
}

function asList(node: YamlNode): readonly YamlNode[] {
  return node.kind === "list" ? node.elements : [node];
}

function isNull(node: YamlNode): boolean {
  return node.kind === "scalar" && node.isPlain && NULL_WORDS.includes(node.text);
}

function scalarJson(scalar: YamlScalar): string {
  if (isNull(scalar)) return "null";
  return scalar.isPlain && JSON_WORD.test(scalar.text) ? scalar.text : JSON.stringify(scalar.text);
}
