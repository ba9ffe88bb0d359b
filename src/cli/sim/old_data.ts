// Explains a failure that occurs only after a deploy. Its symptom is often far from its cause: a timer fails on an item
// that the deployed build wrote a month ago.
import { fromJson } from "../../common/json.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import type { Row } from "../../store/steps.ts";
import { CHECK_FAILED, type Diagnosis } from "./diagnosis.ts";
import type { TestedDefinition } from "./machine_definition.ts";

/** Timers and bookkeeping have names that begin with a dot. */
const ITEM_KEY = new RegExp(`^${MACHINE_PREFIX}([a-zA-Z][\\w-]*)/`);
const ONLY_IF_NEW = "Only if the field is new, and not renamed, can you make it optional instead";
const PASSES_ALONE = "Similar runs pass without --from";
const OTHER_CAUSE = "Look for an item, timer or call whose shape or meaning has changed, and convert it in a version";

/** Returns the values in saved states, by the stored name of their collection. */
function itemsByCollection(...states: readonly string[]): Map<string, unknown[]> {
  const items = new Map<string, unknown[]>();
  for (const [key, text] of states.flatMap((state) => fromJson<Row[]>(state))) {
    const name = ITEM_KEY.exec(key)?.[1];
    if (name !== undefined) items.getOrInsert(name, []).push(fromJson(text));
  }
  return items;
}

/** Shows a part of the version that this deploy adds or needs. */
export function versionExample(
  newest: TestedDefinition,
  deployed: TestedDefinition,
  part: "data" | "calls",
  text: string,
): string {
  const version = Math.max(newest.version, deployed.version + 1);
  return `versions: { ${version}: { ${part}: ${text}${part === "data" ? ", calls: {}" : ""} } }`;
}

/** `ownStates` are states that the new build has produced without a failure, and without the deployed build. */
export function oldDataAdvice(
  { why, migrated }: Diagnosis,
  ownStates: readonly string[],
  newest: TestedDefinition,
  deployed: TestedDefinition,
): string {
  const ownItems = itemsByCollection(...ownStates);
  const changes = [...itemsByCollection(migrated!)].map(([name, items]) => {
    const example = versionExample(newest, deployed, "data", `each("${name}", convert)`);
    return changedFields(name, items, ownItems.get(name) ?? [], example);
  });
  const cause = changes.find(Boolean);
  if (!cause) return `${why}. ${PASSES_ALONE}. ${OTHER_CAUSE}`;
  // The message of `check` is the only symptom of its failure. Other advice is about the symptom, and would mislead.
  return [...why.startsWith(CHECK_FAILED) ? [why] : [], PASSES_ALONE, cause].join(". ");
}

function changedFields(name: string, old: readonly unknown[], own: readonly unknown[], example: string): string | null {
  const missing = [...commonFields(own).difference(commonFields(old))].join(", ");
  if (missing === "") return null;
  const unused = [...commonFields(old).difference(new Set(own.flatMap(fieldsOf)))].join(", ");
  const lack = `Old items of ${name} lack ${missing}, which the new build always writes`;
  // A default for a renamed field would hide the old values.
  return unused === ""
    ? `${lack}. Add a version that fills it in: ${example}. ${ONLY_IF_NEW}, with a default where it is read`
    : `${lack}, and have ${unused} instead. Keep the old name, or add a version that converts them: ${example}`;
}

/** Returns the fields that all these values have. */
function commonFields(values: readonly unknown[]): Set<string> {
  const fields = values.map((value) => new Set(fieldsOf(value)));
  return fields.reduce((common, next) => common.intersection(next), fields[0] ?? new Set());
}

/** Includes the nested fields, as paths such as `address.city`. */
function fieldsOf(value: unknown): string[] {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return [];
  return Object.entries(value).flatMap(([name, part]) => [name, ...fieldsOf(part).map((path) => `${name}.${path}`)]);
}
