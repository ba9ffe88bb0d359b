// The only file that uses js-yaml. It builds a tree from the parser's events, because the values that `load` returns
// have neither line numbers nor the spelling of `1.10` and `007`.
//
// The specifier is written out, because an npm package among the `imports` of deno.json makes `deno task` undo `nohup`,
// and a project that links this checkout ignores its `scopes`.
// deno-lint-ignore-file no-import-prefix
import type * as Yaml from "npm:js-yaml@5.7.1";
import type { Collector } from "./collector.ts";

// Deno installs no npm package by itself in a project that has a package.json. All other formats must still work there.
const library: typeof Yaml | Error = await import("npm:js-yaml@5.7.1").catch((error: Error) => error);

/** The size of a file, and roughly that of all its aliases' values together. */
export const MAX_YAML_UNITS = 4_000_000;
/** What a node counts towards `MAX_YAML_UNITS` beside its text. */
const NODE_COST = 4;
/** The least that an alias counts, because expanding even a short value takes time. */
const MIN_ALIAS_COST = 100;
const TAGS = { scalar: "!!str", list: "!!seq", map: "!!map" } as const;

/** An alias is the same object as its anchor's node. Merge keys are not applied. */
export type YamlNode = YamlScalar | YamlList | YamlMap;

export interface YamlScalar {
  readonly kind: "scalar";
  readonly text: string;
  /** Whether it has neither quotes nor a tag, so that `null`, `5` and `<<` have their special meaning. */
  readonly isPlain: boolean;
}

interface YamlList {
  readonly kind: "list";
  readonly elements: readonly YamlNode[];
}

export interface YamlMap {
  readonly kind: "map";
  readonly members: readonly YamlMember[];
}

export interface YamlMember {
  readonly line: number;
  readonly name: YamlScalar;
  readonly value: YamlNode;
}

/** Returns the documents. The lines of `text` must end in `\n`. */
export function parseYaml(text: string, keys: Collector): YamlNode[] {
  if (library instanceof Error) {
    const [reason] = library.message.split("\n", 1);
    const advice = 'in a Deno project, add "nodeModulesDir": "auto" to deno.json';
    keys.refuse(0, `the YAML parser cannot be loaded (${reason}): ${advice}`);
  }
  try {
    return new TreeBuilder(library, text, keys).documents();
  } catch (error) {
    if (!(error instanceof library.YAMLException)) throw error;
    // The whole message would quote the file, which may hold secrets.
    const [problem] = error.reason.split(/: | "/, 1);
    const advice = problem === "deficient indentation"
      ? "inside brackets or quotes, indent each line further than their name, even one with only a closing bracket"
      : "indent with spaces, and put text with special characters in single quotes";
    keys.refuse((error.mark?.line ?? -1) + 1, `${problem}: ${advice}`);
  }
}

interface Anchor {
  /** `null` until the node's end has been read. */
  node: YamlNode | null;
  /** The node's size with its aliases expanded. */
  units: number;
}

class TreeBuilder {
  readonly #events: readonly Yaml.Event[];
  #next = 0;
  readonly #anchors = new Map<string, Anchor>();
  /** The size of all nodes so far with their aliases expanded, and the part of it that comes from aliases. */
  #units = 0;
  #aliasUnits = 0;
  /** The furthest position of an event so far, and its line. */
  #position = 0;
  #line = 1;

  constructor(
    private readonly yaml: typeof Yaml,
    private readonly text: string,
    private readonly keys: Collector,
  ) {
    this.#events = yaml.parseEvents(text, {});
  }

  documents(): YamlNode[] {
    const documents: YamlNode[] = [];
    while (this.#events[this.#next++]?.type === this.yaml.EVENT_ID.DOCUMENT) {
      this.#anchors.clear();
      documents.push(...this.#children(() => this.#node()));
    }
    return documents;
  }

  /** Reads up to the end of the current document, list or map. */
  #children<T>(read: () => T): T[] {
    const children: T[] = [];
    while (this.#events[this.#next]!.type !== this.yaml.EVENT_ID.POP) children.push(read());
    this.#next++;
    return children;
  }

  #node(): YamlNode {
    const event = this.#events[this.#next++] as
      | Yaml.AliasEvent
      | Yaml.MappingEvent
      | Yaml.ScalarEvent
      | Yaml.SequenceEvent;
    const anchorName = this.text.slice(event.anchorStart, event.anchorEnd);
    this.#advanceTo(event.anchorStart);
    if (event.type === this.yaml.EVENT_ID.ALIAS) return this.#resolve(anchorName);
    const anchor: Anchor = { node: null, units: 0 };
    if (anchorName !== "") this.#anchors.set(anchorName, anchor);
    const unitsBefore = this.#units;
    anchor.node = this.#content(event);
    this.#units += NODE_COST;
    anchor.units = this.#units - unitsBefore;
    return anchor.node;
  }

  #content(event: Yaml.MappingEvent | Yaml.ScalarEvent | Yaml.SequenceEvent): YamlNode {
    const { EVENT_ID, getScalarValue, SCALAR_STYLE } = this.yaml;
    const kind = event.type === EVENT_ID.SCALAR ? "scalar" : event.type === EVENT_ID.SEQUENCE ? "list" : "map";
    const tag = this.text.slice(event.tagStart, event.tagEnd);
    this.#advanceTo(event.tagStart);
    if (!["", "!", TAGS[kind]].includes(tag)) {
      this.keys.refuse(this.#line, "this tag is not supported: remove it, or put text that begins with ! in quotes");
    }
    if (event.type === EVENT_ID.SCALAR) {
      this.#advanceTo(event.valueStart);
      const quoted = event.style === SCALAR_STYLE.DOUBLE_QUOTED
        ? this.text.slice(event.valueStart, event.valueEnd)
        : "";
      // The parser would drop the empty line, which the standard keeps.
      if (/\\\n[ \t]*\n/.test(quoted.replaceAll("\\\\", ""))) {
        this.keys.refuse(
          this.#line,
          "this quoted text has an empty line after a \\: write it as \\n, or use a | block",
        );
      }
      const text = getScalarValue(this.text, event);
      this.#units += text.length;
      return { kind: "scalar", text, isPlain: event.style === SCALAR_STYLE.PLAIN && tag === "" };
    }
    this.#advanceTo(event.start);
    return kind === "list"
      ? { kind, elements: this.#children(() => this.#node()) }
      : { kind: "map", members: this.#children(() => this.#member()) };
  }

  #member(): YamlMember {
    const name = this.#node();
    const line = this.#line;
    if (name.kind !== "scalar") this.keys.refuse(line, "a name is a map or list, as in {{ x }}: quote it");
    return { line, name, value: this.#node() };
  }

  /** Counts what the alias will expand to, so that a small file with a huge expansion is refused at once. */
  #resolve(name: string): YamlNode {
    const anchor = this.#anchors.get(name) ??
      this.keys.refuse(this.#line, "this alias has no anchor before it: put text that begins with * in quotes");
    if (anchor.node === null) this.keys.refuse(this.#line, "an alias contains itself: write its value out");
    const units = Math.max(anchor.units, MIN_ALIAS_COST);
    this.#units += units;
    this.#aliasUnits += units;
    if (this.#aliasUnits > MAX_YAML_UNITS) {
      this.keys.refuse(this.#line, `the aliases expand beyond ${MAX_YAML_UNITS} characters: use fewer of them`);
    }
    return anchor.node;
  }

  /** The position of an absent anchor, tag or value is -1. */
  #advanceTo(position: number): void {
    while (this.#position < position) if (this.text[this.#position++] === "\n") this.#line++;
  }
}
