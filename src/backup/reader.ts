// Reads a backup, which may have been written or edited by hand. `writer.ts` describes the format.
import { excerpt } from "../system/config/json_document.ts";
import type { JsonScanner } from "../system/config/json_scanner.ts";
import { ConfigurationError } from "../system/platform/errors.ts";
import type { Draft } from "../common/draft.ts";
import { keyError, MAX_QUOTA_BYTES, MIN_QUOTA_BYTES } from "../store/limits.ts";
import { quota as quotaShape, steps } from "../protocol/wire/store_shapes.ts";
import { type Backup, type Item, type Origin, type ReadOptions, TEXT_ATTRIBUTES } from "./item.ts";
import { checksumOf } from "./writer.ts";
import { Spool } from "./spool.ts";
import { type ContentAttributes, pickContent } from "../store/rows/row.ts";

/**
 * A JSON member. `object` numbers the object that contains it, where 0 is the document. For a value that is not a
 * string, only `excerpt` is kept.
 */
type Member = readonly [name: string, object: number, line: number, value: string | null, excerpt?: string];

/** A member of the document that has a meaning in a backup. */
interface Field {
  readonly line: number;
  readonly value: unknown;
  /** The number of a section, whose members are in the spool. */
  readonly object?: number;
}

export interface BackupOptions extends ReadOptions {
  /** Return a backup that does not match its checksum, instead of throwing. It must then not be loaded. */
  readonly acceptsMismatch?: boolean;
}

const SECTIONS = ["values", "binary", ...TEXT_ATTRIBUTES] as const;
const TEXT_FIELDS = ["cluster", "cluster_id", "prefix", "backup_machine", "backup_checksum"] as const;
export const FIELDS: readonly string[] = [...TEXT_FIELDS, "instance", "quota", "value", ...SECTIONS];
const NO_INSTANCE = "is ignored, because it is no integer: fencing tokens and ETags may repeat";
const NO_QUOTA = `is ignored, because it is no number of bytes from ${MIN_QUOTA_BYTES} to ${MAX_QUOTA_BYTES}`;
const NOTE = 'is ignored: to restore it as a key, move it into "values"';
const CHECKSUM = "backup_checksum";
const REPEATED = "appears twice, and only the last one counts";
const USE_STRING = "values are strings, so put it in double quotes, or remove the key";
const USE_IMPORT = "values are strings, so put it in double quotes, or use paxos kv import";

/**
 * Reads and checks the whole input. Also accepts a flat JSON object, such as the output of `paxos get --all --json`.
 * Notes and repeated keys only cause a warning, because people edit backups.
 */
export function readBackup(scanner: JsonScanner, options: BackupOptions): Backup {
  const members = new Spool<Member>();
  try {
    return readInto(members, scanner, options);
  } catch (error) {
    members[Symbol.dispose]();
    throw error;
  }
}

function readInto(
  members: Spool<Member>,
  scanner: JsonScanner,
  { warn, onProgress, acceptsMismatch }: BackupOptions,
): Backup {
  const { source } = scanner;
  const document = new BackupDocument(source, members);
  document.scan(scanner);
  const origin = document.checkFields(warn);
  let count = 0;
  for (const item of document.items(warn)) {
    const problem = pickContent(item) ? steps([{ op: "set", ...item }]) : null;
    if (problem !== null) document.refuseKey(item.key, problem.replace("[0].", "its "));
    count++;
    onProgress?.("checking", count, document.size);
  }
  const isIntact = document.hasChecksum ? origin.backup_checksum === checksumOf(origin, document.items()) : undefined;
  if (isIntact === false && !acceptsMismatch) throw new ConfigurationError(describeMismatch(source));
  const dispose = (): void => members[Symbol.dispose]();
  return { source, origin, isIntact, count, items: () => document.items(), [Symbol.dispose]: dispose };
}

export function describeMismatch(source: string): string {
  return `${source} does not match its checksum. Unless you have edited it, it is damaged, so use another copy. ` +
    `If you have edited it on purpose, delete the line with "${CHECKSUM}".`;
}

/** The members of a document. What they mean is known only at its end, because any of them may come last. */
class BackupDocument {
  /** The number of members, at both levels. */
  size = 0;
  readonly #fields = new Map<string, Field>();
  /** Whether an unknown member has the form of a checksum. */
  #hasMisnamedChecksum = false;
  #hasLines = false;

  constructor(private readonly source: string, private readonly members: Spool<Member>) {}

  scan(scanner: JsonScanner): void {
    const isObject = scanner.peek() === "{";
    const firstLine = scanner.line;
    if (!isObject) {
      const value = scanner.value();
      scanner.end();
      this.#refuse("the document", 0, excerpt(value), "use a JSON object");
    }
    let objects = 0;
    for (const [name, line] of scanner.members()) {
      let field: Field;
      if (SECTIONS.some((section) => section === name) && scanner.peek() === "{") {
        field = { line, value: {}, object: ++objects };
        for (const [key, line] of scanner.members()) this.#add(key, objects, line, scanner.value());
      } else field = { line, value: scanner.value() };
      this.#add(name, 0, line, field.value);
      if (FIELDS.includes(name)) this.#fields.set(name, field);
      else this.#hasMisnamedChecksum ||= typeof field.value === "string" && /^sha256:[\da-f]{64}$/.test(field.value);
    }
    this.#hasLines = scanner.line > firstLine;
    scanner.end();
  }

  #add(name: string, object: number, line: number, value: unknown): void {
    this.size++;
    this.members.add(
      typeof value === "string" ? [name, object, line, value] : [name, object, line, null, excerpt(value)],
    );
  }

  get #isFlat(): boolean {
    return typeof this.#fields.get("values")?.value !== "object";
  }

  /** Its name or its form is enough, so that damage to either does not leave a valid file without a checksum. */
  get hasChecksum(): boolean {
    return this.#fields.has(CHECKSUM) || (this.#hasMisnamedChecksum && !this.#isFlat);
  }

  checkFields(warn: (text: string) => void): Origin {
    if (this.#isFlat) return {};
    const origin: Draft<Origin> = {};
    for (const [name, { line, value, object }] of this.#fields) {
      const ignore = (problem: string) => warn(this.#warning(name, line, problem));
      const textField = TEXT_FIELDS.find((known) => known === name);
      if (name === "instance") {
        if (Number.isSafeInteger(value)) origin.instance = value as number;
        else ignore(NO_INSTANCE);
      } else if (name === "quota") {
        if (quotaShape(value) === null) origin.quota = value as number;
        else ignore(NO_QUOTA);
      } else if (textField !== undefined) {
        if (typeof value === "string") origin[textField] = value;
      } else if (name === "value") {
        if (value !== null && typeof value !== "string") this.#refuse(name, line, excerpt(value), USE_STRING);
      } else if (object === undefined) {
        // A section that is not an object is ignored in old files, which have no cluster ID and only `values`.
        // Otherwise it is damage.
        if (name !== "values" && !this.#fields.has("cluster_id")) ignore(NOTE);
        else this.#refuse(name, line, excerpt(value), "use a JSON object");
      }
    }
    return origin;
  }

  /** Joins the sections. Throws at an invalid member. */
  *items(warn?: (text: string) => void): Generator<Item, void> {
    const isFlat = this.#isFlat;
    // Such a backup has lost its `values`. The checksum reports that, where its fields would be blamed for their types.
    if (isFlat && this.hasChecksum) return;
    const objects = [0, ...isFlat ? [] : SECTIONS.map((name) => this.#fields.get(name)?.object)];
    const unnamed = isFlat ? null : this.#fields.get("value")?.value;
    // Start with the empty key, so that the unnamed value is yielded even if no member has the empty name.
    let key = "";
    let found: (Member | undefined)[] = [];
    const finish = (): Item | null => {
      const [top, text, binary, ...texts] = found;
      if (isFlat) return top === undefined ? null : { key, value: this.#textOf("", top) };
      if (top !== undefined && !FIELDS.includes(key)) warn?.(this.#warning(key, top[2], NOTE));
      const value = text ? this.#textOf("values.", text) : key === "" && typeof unnamed === "string" ? unnamed : null;
      if (binary && value !== null) this.refuseKey(key, "it is both text and binary");
      const attributes: Draft<ContentAttributes> = {};
      for (const [index, name] of TEXT_ATTRIBUTES.entries()) {
        if (texts[index]) attributes[name] = this.#textOf(`${name}.`, texts[index]);
      }
      if (binary) return { key, value: this.#textOf("binary.", binary), binary: true, ...attributes };
      return value === null ? null : { key, value, ...attributes };
    };
    for (const member of this.members) {
      if (member[0] !== key) {
        const item = finish();
        if (item !== null) yield item;
        [key, found] = [member[0], []];
      }
      const index = objects.indexOf(member[1]);
      if (index === -1) continue;
      if (found[index]) warn?.(this.#warning(index > 0 ? `${SECTIONS[index - 1]}.${key}` : key, member[2], REPEATED));
      found[index] = member;
    }
    const item = finish();
    if (item !== null) yield item;
  }

  #textOf(path: string, [key, , line, value, shown]: Member): string {
    const advice = path === "" ? USE_IMPORT : USE_STRING;
    const problem = keyError(key) ?? (value === null ? advice : null);
    return problem === null ? value! : this.#refuse(path + key, line, shown ?? excerpt(value), problem);
  }

  refuseKey(key: string, problem: string): never {
    throw new ConfigurationError(`${this.source}: the key ${key} is invalid: ${problem}.`);
  }

  #refuse(path: string, line: number, shown: string, why: string): never {
    throw new ConfigurationError(`${this.#locate(line)}: ${path} is ${shown}: ${why}.`);
  }

  #warning(path: string, line: number, problem: string): string {
    return `warning: ${this.#locate(line)}: ${path} ${problem}`;
  }

  /** Line numbers are useless for a generated one-line document. */
  #locate(line: number): string {
    return this.#hasLines ? `${this.source}:${line}` : this.source;
  }
}
