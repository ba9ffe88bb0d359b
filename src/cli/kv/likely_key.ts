// Guesses the stored key of an item that a user has named as in the machine's code.
import type { CallOptions, PaxosClient } from "../../client/client.ts";
import { encodeKey } from "../../machine/define/key_encoding.ts";
import { isEncoded, itemAt } from "../../machine/define/repair.ts";
import { tryParse } from "../../common/json.ts";
import { keyError } from "../../store/limits.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";

/** Returns a sentence that names the key that was probably meant instead of this missing one, or `null`. */
export async function likelyKeyHint(client: PaxosClient, key: string, call: CallOptions): Promise<string | null> {
  const [collection, id] = itemAt(key);
  if (collection === "") return null;
  const literal = tryParse(id) ?? (isEncoded(id) ? null : id);
  const texts = id.replace(/^\[|[\]!]$/g, "").split(/, ?|[/!:]/).map((part) => part.replace(/^#[a-z]?|^'|'$/g, ""));
  const parts = texts.map((text) => /^-?\d+$/.test(text) ? Number(text) : text);
  let hint: string | null = null;
  for (const meant of new Set([literal, id, ...parts.length === 1 ? [...parts, ...texts] : [], parts, texts])) {
    const other = key.slice(0, key.length - id.length) + (ignoreErrors(() => encodeKey(meant)) ?? id);
    if (other === key || keyError(other) !== null) continue;
    const found = await client.kv.get(other, call);
    const item = `item ${JSON.stringify(meant)}`;
    if (found.outcome === "value" && found.entry) return `you may mean the existing ${item}, at ${quoted(other)}`;
    // The other readings are too speculative to name unless they exist.
    if (meant === literal) hint = `the ${item} would be at ${quoted(other)}`;
    if (found.outcome !== "value") break;
  }
  return hint;
}
