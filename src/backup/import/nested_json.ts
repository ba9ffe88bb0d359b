// Reads an application's JSON configuration. The names on the way to a value, joined by slashes, are its key.
import { excerpt } from "../../system/config/json_document.ts";
import type { JsonScanner } from "../../system/config/json_scanner.ts";
import { keyError } from "../../store/limits.ts";
import type { Collector } from "./collector.ts";

export interface NestedOptions {
  /** Gives each element of a list its own key, and an empty list or object an empty value, as Traefik expects. */
  readonly numberedLists?: boolean;
  /** Whether to read a member that is no object. By default, all are read. */
  readonly isWanted?: (key: string) => boolean;
}

const LIST_ADVICE = "for Spring or Traefik, add --numbered-lists";

/** `onMember` gets the names at the top, with the first character of their values. */
export function readNestedJson(
  scanner: JsonScanner,
  keys: Collector,
  options: NestedOptions,
  onMember?: (name: string, first: string) => void,
): void {
  if (scanner.peek() !== "{") {
    keys.refuse(scanner.line, `the document is ${excerpt(scanner.value())}: use a JSON object`);
  }
  function readObject(path: string): boolean {
    let hasMembers = false;
    // Refuse two objects with the same name: JSON parsers keep only the last one, whereas this reader would merge them.
    const objects = new Map<string, number>();
    for (const [name, line] of scanner.members()) {
      const key = path + name;
      const first = scanner.peek();
      // An object of only nulls counts as empty, or Traefik would miss that `tls: {options: null}` turns TLS on.
      hasMembers ||= !(options.numberedLists && first === "n");
      if (path === "") onMember?.(name, first);
      if (first === "{") {
        if (objects.has(name)) keys.refuse(line, `${key} is also on line ${objects.get(name)}: merge the two`);
        objects.set(name, line);
      }
      if (first !== "{" && options.isWanted?.(key) === false) scanner.json();
      else readValue(line, key);
    }
    return hasMembers;
  }

  function readList(line: number, key: string): void {
    const path = folderOf(line, key);
    keys.addList(line, key);
    let length = 0;
    for (const elementLine of scanner.elements()) readValue(elementLine, path + length++);
    if (length === 0) keys.add(line, key, "");
    if (length > 10) keys.warn(line, `${key} has over 10 elements, and Traefik reads them in the order 0, 1, 10, 2`);
  }

  function readValue(line: number, key: string): void {
    const first = scanner.peek();
    if (first === '"') keys.add(line, key, scanner.value() as string);
    else if (first === "[" && options.numberedLists) readList(line, key);
    else if (first === "{") {
      if (readObject(folderOf(line, key))) return;
      if (options.numberedLists) keys.add(line, key, "");
      else keys.omit(line, key, "it is an empty object: for Traefik, add --numbered-lists");
    } else {
      const json = scanner.json();
      if (json === "null") keys.omit(line, key, "it is null");
      else keys.add(line, key, json);
      if (first === "[") keys.warn(line, `${key} is a list, and becomes one value in JSON: ${LIST_ADVICE}`);
    }
  }

  /** Limiting the key's length also limits the depth of the recursion. */
  function folderOf(line: number, key: string): string {
    const tooLong = keyError(`${key}/`);
    if (tooLong !== null) keys.refuse(line, `${excerpt(key)} cannot begin a key: ${tooLong}`);
    return `${key}/`;
  }
  readObject("");
}
