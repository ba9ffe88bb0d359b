// Reads and validates a backup, which may have been written or edited by hand.
import { fieldsOf, type JsonDocument, parseJson, refuse } from "../config/json_document.ts";
import { readText } from "../config/text_file.ts";
import { keyError } from "../node/state/limits.ts";
import { ConfigurationError } from "../platform/errors.ts";
import type { Backup } from "./backup.ts";

const FIELDS: readonly string[] = ["cluster", "instance", "value", "values"];
const USE_STRING = "values are strings, so put it in double quotes, or remove the key";

type Content = Pick<Backup, "value" | "values">;

export function readBackup(file: string): Content {
  return parseBackup(readText(file, "the backup", "Name a file that `paxos backup` wrote"), file);
}

/** Also accepts a flat JSON object, such as the output of `paxos get --all --json`. */
export function parseBackup(text: string, source: string): Content {
  const document = parseJson(text, source);
  const [repeated] = document.repeated;
  if (repeated !== undefined) {
    throw new ConfigurationError(`${document.locate(repeated)}: the key ${repeated} appears twice: keep one of them.`);
  }
  const fields = fieldsOf(document, "", document.value);
  if (typeof fields.values !== "object") return { value: null, values: parseValues(document, "", fields) };
  const { value = null, values } = fieldsOf(document, "", fields, FIELDS);
  if (value !== null && typeof value !== "string") return refuse(document, "value", value, USE_STRING);
  return { value, values: parseValues(document, "values.", fieldsOf(document, "values", values)) };
}

function parseValues(document: JsonDocument, path: string, values: Record<string, unknown>): Record<string, string> {
  for (const [key, value] of Object.entries(values)) {
    const problem = keyError(key) ?? (typeof value === "string" ? null : USE_STRING);
    if (problem !== null) refuse(document, path + key, value, problem);
  }
  return values as Record<string, string>;
}
