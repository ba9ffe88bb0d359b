// Reads an application's JSON configuration. The names on the way to a value, joined by slashes, are its key.
import { excerpt } from "../../../system/config/json_document.ts";
import type { JsonScanner } from "../json_scanner.ts";
import { keyError } from "../../../node/state/limits.ts";
import type { Collector } from "./collector.ts";

/** `onMember` gets the names at the top, with the first character of their values. */
export function readNestedJson(
  scanner: JsonScanner,
  keys: Collector,
  onMember?: (name: string, first: string) => void,
): void {
  if (scanner.peek() !== "{") {
    keys.refuse(scanner.line, `the document is ${excerpt(scanner.value())}: use a JSON object`);
  }
  const readObject = (path: string): boolean => {
    let hasMembers = false;
    // Refuse two objects with the same name: JSON parsers keep only the last one, whereas this reader would merge them.
    const objects = new Map<string, number>();
    for (const [name, line] of scanner.members()) {
      const key = path + name;
      const first = scanner.peek();
      hasMembers = true;
      if (path === "") onMember?.(name, first);
      if (first === '"') keys.add(line, key, scanner.value() as string);
      else if (first === "{") {
        // Limiting the key's length also limits the depth of the recursion.
        const tooLong = keyError(`${key}/`);
        if (tooLong !== null) keys.refuse(line, `${excerpt(key)} cannot begin a key: ${tooLong}`);
        if (objects.has(name)) keys.refuse(line, `${key} is also on line ${objects.get(name)}: merge the two`);
        objects.set(name, line);
        if (!readObject(`${key}/`)) keys.omit(line, key, "it is an empty object");
      } else {
        const json = scanner.json();
        if (json === "null") keys.omit(line, key, "it is null");
        else keys.add(line, key, json);
        if (first === "[") keys.warn(line, `${key} is a list, and becomes one value in JSON`);
      }
    }
    return hasMembers;
  };
  readObject("");
}
